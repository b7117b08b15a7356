package http

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A DeadLetter is a record that a receiver has refused, or whose [Target] is not valid.
type DeadLetter struct {
	// ID is the idempotency key of the record's request. It is the same if the letter comes again after a failure.
	ID     string
	Method string
	Target string // escaped path and query from [Route], or empty
	Record json.RawMessage
	Status int    // of the answer, or 0 if no request was sent
	Reason string // with the beginning of the answer
}

// DeadLetters writes each refused record to a directory and goes on. Its file is named ID.json, and has a [DeadLetter]
// in one line. On a cluster the directory is on the node that leads the flow; see [DeadLetterFunc].
func DeadLetters(dir string) PostOption {
	return postOption(func(p *poster) {
		if dir == "" || dir == "-" {
			p.mistake = fmt.Errorf(remedy.Say("option DeadLetters")+": %q; want a directory", dir)
		}
		path := p.pathOf(dir)
		p.keep = func(_ context.Context, l DeadLetter) error {
			line, err := json.Marshal(l)
			if err == nil {
				err = durable.MakeDir(path)
			}
			if err != nil {
				return err
			}
			return durable.WriteFile(filepath.Join(path, l.ID+".json"), append(line, '\n'), 0o600)
		}
	})
}

// DeadLetterFunc passes each refused record to keep and goes on. Keep must return nil only when the letter is safe. It
// is repeated after an error, while its key waits, unless that is marked by [operator.Permanent]. Several goroutines
// call it at the same time.
func DeadLetterFunc(keep func(context.Context, DeadLetter) error) PostOption {
	return postOption(func(p *poster) {
		p.keep = keep
		if keep == nil {
			p.mistake = errors.New("option DeadLetterFunc: the function is nil")
		}
	})
}

// refuse hands a record to the dead letters, or else to the flow's policy.
func (c *client) refuse(ctx context.Context, m *message, record []byte, cause refusal) error {
	if c.keep == nil {
		return c.site.Refuse(c.recordOf(record), fmt.Errorf("%w"+
			remedy.Say("; the option http.DeadLetters would keep it"), cause))
	}
	_, target, _ := strings.Cut(string(m.target), " ")
	l := DeadLetter{m.id, m.target.method(), target, record, cause.status, cause.Error()}
	err := c.outage.Retry(ctx, func() error {
		return operator.Call(func() error { return c.keep(ctx, l) })
	}, func(err error) string {
		if isFinal(err) {
			return ""
		}
		text, _ := operator.Redact(err)
		return "the store of dead letters (" + text + ")"
	})
	if err != nil {
		return fmt.Errorf("keep a dead letter: %w", err)
	}
	c.site.Count("refused", 1)
	c.firstLetter.Do(func() { c.site.Log.Warn("refused records become dead letters", "id", l.ID, "status", l.Status) })
	return nil
}

// isFinal reports whether the error of a user's function ends the attempt.
func isFinal(err error) bool {
	return operator.IsPermanent(err) || errors.As(err, new(*operator.Panic))
}
