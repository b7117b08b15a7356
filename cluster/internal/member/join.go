package member

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// Limits of the time between two attempts to join missing nodes.
const (
	minJoinInterval = 100 * time.Millisecond
	maxJoinInterval = 5 * time.Second
)

// keepConnected joins missing nodes until the list is closed. The time between attempts doubles until the next change
// of the list. It also reads the keys again and saves the known nodes.
func (l *List) keepConnected() {
	defer l.saveNodes()
	pauses := remote.Backoff{First: minJoinInterval, Max: maxJoinInterval}
	for l.ctx.Err() == nil {
		changed := l.Changed()
		l.reloadKeys()
		l.join(l.view.missing(l.config.Join))
		l.saveNodes()
		l.forgetAddresses()

		ctx, cancel := context.WithTimeout(l.ctx, pauses.Next())
		select {
		case <-changed:
			pauses.Reset()
		case <-ctx.Done():
		}
		cancel()
	}
}

// forgetAddresses deletes what is kept by address for nodes that the list no longer remembers.
func (l *List) forgetAddresses() {
	known := map[string]bool{}
	for _, a := range l.view.missing(l.config.Join) {
		known[a] = true
	}
	for _, n := range l.view.nodes() {
		known[n.Address] = true
	}
	l.transport.retain(known)
	l.problemsMu.Lock()
	defer l.problemsMu.Unlock()
	maps.DeleteFunc(l.problems, func(a string, _ problem) bool { return !known[a] })
}

// join exchanges the lists of nodes with the nodes at the given addresses, all at the same time.
func (l *List) join(addresses []string) {
	problems := make([]problem, len(addresses))
	env.ForEach(addresses, func(i int, a string) {
		problems[i] = l.joinNode(a)
		if problems[i].text == "" {
			l.joinedOnce.Do(func() { close(l.joined) })
		}
	})
	l.logProblems(addresses, problems)
	l.joinedOnce.Do(func() { close(l.joined) })
}

// A problem is why a node cannot be joined. The zero value means none.
type problem struct {
	text  string
	cause error // nil if the error is memberlist's own
}

// joinNode exchanges the lists of nodes with the node at an address.
func (l *List) joinNode(address string) problem {
	ip := l.transport.register(address)
	l.transport.swapRefusal(address, nil)
	_, err := l.members.Join([]string{ip})
	if err == nil {
		return problem{}
	}
	_, text, found := strings.Cut(err.Error(), ip+": ") // the text before the cause is the same for all nodes
	if !found {
		text = err.Error()
	}
	p := problem{strings.TrimSpace(text), l.transport.swapRefusal(address, nil)}
	if p.cause == nil && strings.Contains(text, "crypt") {
		p.text = "it has other gossip keys; give all nodes the same: " + p.text
	}
	return p
}

// logProblems stores the problems of the last attempt and logs the new ones.
func (l *List) logProblems(addresses []string, problems []problem) {
	l.problemsMu.Lock()
	defer l.problemsMu.Unlock()
	for i, a := range addresses {
		p := problems[i]
		if withoutDigits(p.text) == withoutDigits(l.problems[a].text) || l.ctx.Err() != nil {
			continue
		}
		l.problems[a] = p
		if p.text != "" {
			l.config.Log.Info("cannot join a node", "address", a, "error", p.text)
		}
	}
}

var digits = regexp.MustCompile(`\p{Nd}+`)

// withoutDigits removes digits from an error, such as times and ports, which may differ each time.
func withoutDigits(text string) string { return digits.ReplaceAllString(text, "") }

// nodesFile returns the path of the file with the known nodes.
func (l *List) nodesFile() string { return filepath.Join(l.config.Dir, "peers.json") }

// loadNodes adds the nodes of the file as missing ones. After an error the list only takes longer to find them.
func (l *List) loadNodes() {
	if l.config.Dir == "" {
		return
	}
	b, err := os.ReadFile(l.nodesFile())
	if err == nil {
		err = l.view.restore(b, l.config.isForeign)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		l.config.Log.Warn("cannot read the file with the known nodes", "error", err)
	}
}

// saveNodes writes the known nodes to the file if they have changed.
func (l *List) saveNodes() {
	b, err := l.view.save()
	if l.config.Dir == "" || err != nil || bytes.Equal(b, l.saved) {
		return
	}
	next := l.nodesFile() + ".new"
	err = os.WriteFile(next, b, 0o666)
	if err == nil {
		err = os.Rename(next, l.nodesFile())
	}
	if err != nil {
		l.config.Log.Warn("cannot write the file with the known nodes", "error", err)
		return
	}
	l.saved = b
}
