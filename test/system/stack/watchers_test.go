//go:build system

package stack

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
	"github.com/flyball-stream/flyball/test/draw/watch"
)

// Each served table has watchers, which package watch draws and judges.

// A tableClient opens the streams of a table. It takes the nodes in turn, and alternates between the TableService and
// server-sent events.
type tableClient struct {
	w          *world
	job, table string
	opened     atomic.Int64
}

// The ways to a stream, which count as hits at its first commit.
const (
	byService, byEvents    = "watcher by the service", "watcher by events"
	atLeader, atOtherNodes = " at the leader", " at another node"
)

// silence is the time without a heartbeat after which a client gives a stream up.
const silence = 4 * actors.Heartbeat

// startWatchers lets clients watch the served tables of a job.
func (w *world) startWatchers(j *job) {
	j.flow.Watch(func(table string) watch.Source { return (&tableClient{w: w, job: j.name, table: table}).open })
}

// open is a [watch.Source].
func (c *tableClient) open(ctx context.Context, s watch.Scope) iter.Seq2[watch.Update, error] {
	return func(yield func(watch.Update, error) bool) {
		n := int(c.opened.Add(1))
		m, read, hit := c.w.machineAt(n/2), c.readService, byService
		if n%2 == 0 {
			read, hit = c.readEvents, byEvents
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		timeout := time.AfterFunc(silence, cancel)
		defer timeout.Stop()

		isMarked, isWanted := false, true
		err := read(ctx, "http://"+m.address(), s, func(updates ...watch.Update) bool {
			timeout.Stop()
			for _, u := range updates {
				if u.Commit != 0 && !isMarked {
					isMarked = true
					c.w.count(hit + c.roleOf(m))
				}
				isWanted = isWanted && yield(u, nil)
			}
			timeout.Reset(silence)
			return isWanted
		})
		if isWanted {
			yield(watch.Update{}, fmt.Errorf("%s: %w", m.name, cmp.Or(err, io.EOF)))
		}
	}
}

func (c *tableClient) roleOf(m *machine) string {
	if c.w.judge.job(c.job).GetJob().GetLead() == m.name {
		return atLeader
	}
	return atOtherNodes
}

// A taker gets the updates of a message, and reports whether it wants more.
type taker = func(...watch.Update) bool

// readService passes the messages of a node to take.
func (c *tableClient) readService(ctx context.Context, url string, s watch.Scope, take taker) error {
	q := &nodev1.WatchTableRequest{Name: c.job, Table: c.table, Key: s.Key()}
	stream, err := nodev1connect.NewTableWatchClient(c.w.client, url).WatchTable(ctx, q)
	if err != nil {
		return err
	}
	defer stream.Close()
	for stream.Receive() {
		var updates []watch.Update
		for _, m := range stream.Msg().Updates {
			u := watch.Update{Start: m.Start, Commit: m.Commit}
			for _, row := range m.Changes {
				u.Changes = append(u.Changes, watch.RowText{Key: row.Key, Row: []byte(row.Json), Deleted: row.Deleted})
			}
			updates = append(updates, u)
		}
		if !take(updates...) {
			break
		}
	}
	return stream.Err()
}

// readEvents is like readService.
func (c *tableClient) readEvents(ctx context.Context, url string, s watch.Scope, take taker) error {
	url += "/jobs/" + c.job + "/watch/" + c.table
	if key := s.Key(); key != nil {
		url += "/" + *key
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	a, err := c.w.client.Do(q)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	for lines := bufio.NewReader(a.Body); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return err
		}
		if a.StatusCode != http.StatusOK || line == "event: error\n" {
			rest, _ := io.ReadAll(lines) // any part will do
			return fmt.Errorf("%s: %q", a.Status, line+string(rest))
		}
		var updates []watch.Update
		if line == "event: heartbeat\n" {
			_, _ = lines.ReadString('\n') // its data; the next read repeats an error
		} else if data, ok := strings.CutPrefix(line, "data: "); ok {
			updates = make([]watch.Update, 1)
			if err := json.Unmarshal([]byte(data), &updates[0]); err != nil {
				c.w.fail("right copy", "job %s sends the event %q: %v", c.job, data, err)
			}
		}
		if !take(updates...) {
			return nil
		}
	}
}

// awaitWatchers waits until all clients of a calm job have its latest commit. The caller then drains the job, and
// calls the result, which judges all that they have seen.
func (w *world) awaitWatchers(j *job) (judge func()) {
	if !j.flow.IsWatched() {
		return func() {}
	}
	w.demand("latest copy", "the watchers of job "+j.name+" have its latest commit", j.flow.GatherWatchers)
	hasEnded := j.flow.ExpectEnd()
	return func() {
		if !w.thresholds.has(watch.CommitLimit) {
			hasEnded()
		}
		var hits watch.Hits
		err := w.call(func() (err error) {
			hits, err = j.flow.JudgeWatchers()
			return err
		})
		w.judge.demand(err == nil, "right copy", "job %s: %v", j.name, err)
		for hit, n := range hits {
			for range n {
				w.count(hit)
			}
		}
	}
}
