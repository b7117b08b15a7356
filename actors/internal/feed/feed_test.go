package feed

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/internal/outlet"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

const tasks, keys, commits = 3, 12, 150

// A model is a job whose tasks learn of commits at different times, and whose network delays each message. Key k
// belongs to task k % tasks, and a key or a row is one byte.
type model struct {
	ctx    context.Context
	tables []map[byte]byte // by commit
	tasks  [tasks]*modelTask

	mu sync.Mutex // guards r and the tasks
	r  *rand.Rand
}

type modelTask struct {
	operator.Server
	*model
	outlet    *outlet.Outlet
	number    int
	committed uint64
}

func (m *model) intN(n int) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.r.IntN(n)
}

// pause waits for a time that is mostly short, and sometimes spans several commits.
func (m *model) pause() {
	env.Wait(m.ctx, time.Duration(m.intN(1+40*(m.intN(5)/4)))*time.Millisecond)
}

func (m *model) Attempt(string) (Attempt, bool) {
	return Attempt{Context: m.ctx, KeyGroups: tasks, Tasks: []Task{{Number: 0}, {Number: 1}, {Number: 2}}}, true
}

func (*model) Count(string, string) {}

func (*model) Limits() memory.WatchLimits {
	return memory.WatchLimits{Clients: 100, Backlog: 1 << 20, Pages: 1 << 20, Commit: 1 << 20}
}

func (m *model) Ask(ctx context.Context, _ string, request any) (any, error) {
	m.pause()
	defer m.pause()
	switch q := request.(type) {
	case message.Subscribe:
		return m.tasks[q.Task].outlet.Subscribe(q), nil
	case message.ReadCommits:
		return m.tasks[q.Task].outlet.Read(ctx, q), nil
	}
	q := request.(message.ReadPage)
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.tasks[q.Task]
	page := message.Page{IsAnswered: t.outlet.Want(q.Feed, q.Interest), Checkpoint: t.committed}
	key := byte(int(q.From)*tasks + t.number) // a page has one key
	if q.Key != nil {
		key = q.Key.Data[0]
	} else if key+tasks < keys {
		page.Next = q.From + 1
	}
	if row, ok := m.tables[t.committed][key]; ok {
		page.Rows = []operator.ServedRow{{Key: []byte{key}, Row: []byte{row}}}
	}
	return page, nil
}

func servedKey(k byte) operator.ServedKey {
	return operator.ServedKey{Data: []byte{k}, Hash: uint64(k%tasks)*(1<<64/tasks) + 1<<40}
}

func (t *modelTask) Changes(int) ([]operator.ServedRow, bool, error) {
	var own []operator.ServedKey
	for k := t.number; k < keys; k += tasks {
		own = append(own, servedKey(byte(k)))
	}
	rows, err := t.ChangesOf(own)
	return rows, true, err
}

func (t *modelTask) ChangesOf(keys []operator.ServedKey) (rows []operator.ServedRow, _ error) {
	for _, k := range keys {
		if row := t.tables[t.committed+1][k.Data[0]]; row != t.tables[t.committed][k.Data[0]] {
			rows = append(rows, operator.ServedRow{Key: k.Data, Row: []byte{row}, IsDeleted: row == 0})
		}
	}
	return rows, nil
}

// run makes a commit every 10 ms, and often falls behind.
func (t *modelTask) run() {
	for began := time.Now(); t.committed < commits; t.pause() {
		env.Wait(t.ctx, time.Until(began.Add(time.Duration(t.committed+1)*10*time.Millisecond)))
		t.mu.Lock()
		_ = t.outlet.Commit(t.committed+1, t) // the model has no errors
		t.committed++
		t.mu.Unlock()
	}
}

type byteText struct{ operator.RowText }

func (byteText) FormatKey(key []byte) (string, error) { return fmt.Sprint(key[0]), nil }
func (byteText) JSON(row []byte) ([]byte, error)      { return fmt.Append(nil, row[0]), nil }

func newModel(ctx context.Context, seed uint64) *model {
	m := &model{ctx: ctx, r: rand.New(rand.NewPCG(seed, 1)), tables: []map[byte]byte{{}}}
	for c := range commits {
		table := maps.Clone(m.tables[c])
		for range m.r.IntN(4) {
			key := byte(m.r.IntN(keys))
			table[key] = byte(c + 1)
			if m.r.IntN(2) == 0 {
				delete(table, key)
			}
		}
		m.tables = append(m.tables, table)
	}
	for i := range m.tasks {
		m.tasks[i] = &modelTask{model: m, outlet: outlet.New(env.NewClock()), number: i}
		m.tasks[i].outlet.Offer(outlet.Offer{IsOpen: true, Groups: []int{i}})
	}
	return m
}

// rowsAt returns the rows that a request selects at a commit.
func (m *model) rowsAt(commit uint64, q Request) map[byte]byte {
	rows := maps.Clone(m.tables[commit])
	maps.DeleteFunc(rows, func(k, _ byte) bool { return q.Key != nil && k != q.Key.Data[0] })
	return rows
}

// follow checks a stream until it has had some commits, and returns how many it has had.
func (m *model) follow(t *testing.T, h *Hub, q Request, most int) (seen int) {
	w, err := h.Watch(m.ctx, q)
	if err != nil {
		t.Error(err)
		return 0
	}
	defer w.Close()
	var rows map[byte]byte
	var latest uint64 // 0 before the mark
	for seen < most {
		updates, err := w.Next(m.ctx)
		if len(updates) == 0 { // the commits are over
			if err != nil || !maps.Equal(rows, m.rowsAt(commits, q)) {
				t.Errorf("the stream is silent with the rows %v, error %v", rows, err)
			}
			return seen
		}
		for _, u := range updates {
			if u.Start {
				rows, latest = map[byte]byte{}, 0
			}
			applyTo(rows, u.Changes)
			if u.Commit == 0 {
				continue
			}
			isSkipping := latest != 0 && !maps.Equal(m.rowsAt(latest, q), m.rowsAt(u.Commit-1, q))
			if want := m.rowsAt(u.Commit, q); !maps.Equal(rows, want) || u.Commit <= latest || isSkipping {
				t.Errorf("commit %d after %d has the rows %v, want %v", u.Commit, latest, rows, want)
			}
			latest, seen = u.Commit, seen+1
		}
	}
	return seen
}

func applyTo(rows map[byte]byte, changes *Changes) {
	if changes == nil {
		return
	}
	for _, c := range changes.All {
		rows[c.Key[0]] = c.Row[0]
		if c.IsDeleted {
			delete(rows, c.Key[0])
		}
	}
}

// TestFeedAgainstModel lets watchers come and go, so that the interest changes while the feed is behind the tasks.
func TestFeedAgainstModel(t *testing.T) {
	seen := 0
	for seed := uint64(0); seed < 300 && !t.Failed(); seed++ {
		virtual.Test(t, func(t *testing.T) {
			m := newModel(t.Context(), seed)
			h := NewHub(m, env.NewClock(), slog.New(slog.DiscardHandler))
			step := &plan.Step{Name: "table", Served: byteText{}}
			var all sync.WaitGroup
			for _, task := range m.tasks {
				all.Go(task.run)
			}
			counts := make([]int, 2+seed%2)
			for client := range counts {
				all.Go(func() {
					for began := time.Now(); time.Since(began) < commits*10*time.Millisecond; m.pause() {
						q := Request{Step: step, Ended: func() error { return nil }}
						if client == 1 {
							q.Key = new(servedKey(byte(m.intN(keys))))
						}
						counts[client] += m.follow(t, h, q, 1+m.intN(4))
					}
				})
			}
			all.Wait()
			for _, n := range counts {
				seen += n
			}
			h.mu.Lock()
			if len(h.feeds)+len(h.watchers)+h.backlog+h.listing != 0 || t.Failed() {
				t.Errorf("seed %d leaves %d feeds, %d watchers, %d listings and %d bytes", seed, len(h.feeds),
					len(h.watchers), h.listing, h.backlog)
			}
			h.mu.Unlock()
			env.Wait(t.Context(), time.Second) // for the pacer
		})
	}
	if seen < 3000 {
		t.Errorf("watchers have seen %d commits", seen)
	}
}

// A task may still have the changes that an earlier topic wanted, and lack those between the two topics.
func TestTopicIgnoresOlderInterest(t *testing.T) {
	f := newFeed(NewHub(&model{}, env.NewClock(), nil), &plan.Step{})
	defer f.cancel()
	earlier := f.topicOf(nil)
	f.endTopic(earlier, errClosed)
	later := f.topicOf(nil)
	rows := []operator.ServedRow{{Key: []byte{1}}}
	for version, want := range map[uint64]int{earlier.version: 0, later.version: 1} {
		if got := f.divide(1, []message.Commit{{Checkpoint: 1, Version: version, Whole: rows}}); len(got) != want {
			t.Errorf("changes of version %d reach %d topics, want %d", version, len(got), want)
		}
	}
}

// The backlog is over its limit because of one large change, which is no fault of the watchers of other keys.
func TestLargeChangeCutsOffNoOthers(t *testing.T) {
	h := NewHub(&model{}, env.NewClock(), slog.New(slog.DiscardHandler))
	f := newFeed(h, &plan.Step{})
	defer f.cancel()
	limits := h.job.Limits()
	add := func(key byte, bytes int, isIdle bool) *Watcher {
		w := &Watcher{Request: Request{Step: f.step}, hub: h, topic: f.topicOf(new(servedKey(key))), isIdle: isIdle}
		h.watchers[w], w.topic.watchers[w] = true, true
		h.backlog += w.topic.add(1, []*Changes{{size: bytes}}, 0)
		return w
	}
	waiting, writing, stalled := add(1, 2*limits.Backlog, true), add(2, 100, false), add(3, limits.Backlog/2, false)
	h.enforce(limits)
	if waiting.err != nil || writing.err != nil || stalled.err == nil {
		t.Errorf("got the errors %v, %v and %v; want only the last", waiting.err, writing.err, stalled.err)
	}
}
