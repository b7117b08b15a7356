package lead

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// walk plays a Leader and four simulated tasks, one random step at a time. Messages are encoded as between processes.
// They keep their order only between the same sender and receiver.
type walk struct {
	*testing.T
	*rand.Rand
	leader *Leader
	now    time.Time
	self   []any    // messages of the Leader to itself
	funcs  []func() // goroutines of the Leader that have not run
	tasks  []*fake
	end    *Outcome
	calm   bool // no more failures

	durable  []uint64
	notified uint64 // the latest checkpoint that the sources know of
	aborted  map[uint64]bool
	saved    chan Saved
	asked    int // savepoints
	listings listings
}

// A fake is a simulated task. Two tasks read, and the other two receive the barriers of both.
type fake struct {
	id       message.TaskID
	in, out  [][]byte // messages from and to the Leader
	barriers map[uint64]int
	commits  map[uint64]bool // checkpoints with uncommitted output
	splits   []snapshot.SplitOffset
	injected []uint64 // checkpoints whose barriers wait, as they do for the end of a micro-batch
}

// Save makes a checkpoint durable, or fails.
func (w *walk) Save(m *snapshot.Manifest, _ bool) (uint64, error) { return 0, w.save(m) }

func (w *walk) save(m *snapshot.Manifest) error {
	if !w.calm && w.IntN(10) == 0 {
		return errors.New("no space")
	}
	if len(m.Tasks) != len(w.tasks) || len(w.durable) > 0 && m.ID <= w.durable[len(w.durable)-1] {
		w.Fatalf("checkpoint %d after %v has %d parts", m.ID, w.durable, len(m.Tasks))
	}
	for i, p := range m.Tasks {
		if p.Vertex != fmt.Sprint("task ", i, " at ", m.ID) {
			w.Fatalf("part %d of checkpoint %d is %q", i, m.ID, p.Vertex)
		}
	}
	w.checkListings(m)
	w.durable = append(w.durable, m.ID)
	return nil
}

func (w *walk) Collect(context.Context) error               { return nil }
func (w *walk) Pending(uint64, time.Time, []message.TaskID) {}
func (w *walk) Committed(stats.PartTime)                    {}
func (w *walk) Holding([]stats.Hold)                        {}
func (w *walk) Publishing()                                 {}
func (w *walk) Scheduled(governor.Proposal)                 {}
func (w *walk) Failed(id uint64, _ error)                   { w.aborted[id] = true }

// NotifySources records the latest checkpoint that the sources know of.
func (w *walk) NotifySources(_ context.Context, id uint64) error {
	w.notified = max(w.notified, id)
	return nil
}

// Durable checks that the reported checkpoint is the latest durable one.
func (w *walk) Durable(c stats.Checkpoint) {
	if w.durable[len(w.durable)-1] != c.ID || w.aborted[c.ID] {
		w.Fatalf("checkpoint %d is reported as durable; durable are %v; aborted: %v", c.ID, w.durable, w.aborted[c.ID])
	}
}

func newWalk(t *testing.T, seed uint64) *walk {
	w := &walk{
		T: t, Rand: rand.New(rand.NewPCG(seed, 1)), now: time.Unix(1000, 0), aborted: map[uint64]bool{},
		saved: make(chan Saved, 100), listings: listings{atBarrier: map[uint64]int{}},
	}
	for i := range 4 {
		w.tasks = append(w.tasks, &fake{
			id:       message.TaskID{Number: i, Vertex: i / 2, Subtask: i % 2},
			barriers: map[uint64]int{}, commits: map[uint64]bool{},
		})
	}
	g := &plan.Graph{Flow: "walk", Steps: []*plan.Step{
		{Name: "in", Source: &plan.SourceSpec{Source: bounded{}}}, {Name: "out"},
	}}
	p := &plan.Plan{Graph: g, Vertices: []*plan.Vertex{
		{ID: 0, Name: "in", Parallelism: 2, Steps: []int{0}}, {ID: 1, Name: "out", Parallelism: 2, Steps: []int{1}},
	}}
	w.leader = New(Config{
		Plan: p, Deploy: message.Deploy{Hosts: []string{"a"}, Assignment: plan.Assign(p, 1)},
		Checkpoints: CheckpointConfig{
			Interval: 10 * time.Second, Timeout: 30 * time.Second, Tolerate: 1 << 20, Next: 1,
		},
		Messenger: w,
		End: func(o Outcome) {
			if w.end != nil {
				w.Fatal("the attempt ends twice")
			}
			w.end = &o
		},
		Go: func(f func()) { w.funcs = append(w.funcs, f) }, Context: t.Context(),
		Store: w, Observer: w, Clock: env.NewClock(), Log: slog.New(slog.DiscardHandler),
		Fault: func(string) {},
	})
	return w
}

// SendTask delivers a message to a task later.
func (w *walk) SendTask(_ *message.Deploy, task message.TaskID, msg any) {
	if m, ok := msg.(message.Inject); ok {
		w.listings.atBarrier[m.Checkpoint] = len(w.listings.ids)
	}
	t := w.tasks[task.Number]
	t.in = append(t.in, w.encode(msg))
}

// SendHost checks that a message to a host can be encoded.
func (w *walk) SendHost(_ string, msg any) { w.encode(msg) }

// SendLeader delivers a message of the Leader to itself later.
func (w *walk) SendLeader(_ *message.Deploy, msg any) { w.self = append(w.self, msg) }

func (w *walk) encode(msg any) []byte {
	b, err := message.Encode(message.Letter{Body: msg})
	if err != nil {
		w.Fatal(err)
	}
	return b
}

func (w *walk) decode(b []byte) any {
	l, err := message.Decode(b)
	if err != nil {
		w.Fatal(err)
	}
	return l.Body
}

// send sends a message from a task to the Leader.
func (w *walk) send(t *fake, msg any) { t.out = append(t.out, w.encode(msg)) }

// step lets time pass, delivers a message, runs a goroutine, finds splits, or lets a task act.
func (w *walk) step() {
	t := w.tasks[w.IntN(len(w.tasks))]
	switch n := w.IntN(14); {
	case n == 0:
		w.now = w.now.Add(time.Duration(w.IntN(3000)) * time.Millisecond)
		w.leader.Receive(Tick{Now: w.now})
	case n <= 2 && len(w.self) > 0:
		msg := w.self[0]
		w.self = w.self[1:]
		w.leader.Receive(msg)
	case n <= 4 && len(w.funcs) > 0:
		i := w.IntN(len(w.funcs))
		f := w.funcs[i]
		w.funcs = slices.Delete(w.funcs, i, i+1)
		f()
	case n <= 7 && len(t.in) > 0:
		msg := w.decode(t.in[0])
		t.in = t.in[1:]
		w.receive(t, msg)
	case n <= 10 && len(t.out) > 0:
		msg := w.decode(t.out[0])
		t.out = t.out[1:]
		w.leader.Receive(msg)
	case n == 11 && w.IntN(50) == 0 && w.asked < 5:
		w.asked++
		w.leader.Receive(Savepoint{"s", w.saved})
	case n == 12:
		w.sendBarriers(t)
	case n == 13 && w.IntN(10) == 0:
		w.list()
	case n == 13 && t.id.Vertex == 0:
		w.send(t, message.SplitsRequested{Task: t.id, Splits: 2})
	}
}

// receive handles a message from the Leader in a task.
func (w *walk) receive(t *fake, msg any) {
	switch m := msg.(type) {
	case message.Inject:
		w.checkCommitted(m.Checkpoint)
		t.injected = append(t.injected, m.Checkpoint)
		if w.calm || w.IntN(2) == 0 {
			w.sendBarriers(t)
		}
	case message.Assign:
		for _, split := range m.Splits {
			t.splits = append(t.splits, split.Offsets("in"))
		}
	case message.Durable:
		if !slices.Contains(w.durable, m.Checkpoint) || w.aborted[m.Checkpoint] {
			w.Fatalf("task %v learns that checkpoint %d is durable; durable are %v", t.id, m.Checkpoint, w.durable)
		}
		if t.commits[m.Checkpoint] {
			delete(t.commits, m.Checkpoint)
			w.send(t, message.Committed{Task: t.id, Checkpoint: m.Checkpoint})
		}
	case message.Aborted:
		if !w.aborted[m.Checkpoint] {
			w.Fatalf("task %v learns that checkpoint %d has failed", t.id, m.Checkpoint)
		}
	}
}

// sendBarriers starts the checkpoints that wait in a task.
func (w *walk) sendBarriers(t *fake) {
	for _, id := range t.injected {
		w.capture(t, id)
		for _, o := range w.tasks[2:] {
			o.barriers[id]++
			if o.barriers[id] == 2 {
				w.capture(o, id)
			}
		}
	}
	t.injected = nil
}

// checkCommitted checks that the output of all checkpoints before id has been committed.
func (w *walk) checkCommitted(id uint64) {
	for _, t := range w.tasks {
		for n := range t.commits {
			if n < id && !w.aborted[n] {
				w.Fatalf("checkpoint %d starts before task %v has committed %d", id, t.id, n)
			}
		}
	}
}

// capture makes a task's part of a checkpoint durable, or fails, or never answers.
func (w *walk) capture(t *fake, id uint64) {
	switch n := w.IntN(40); {
	case !w.calm && n == 0:
		w.send(t, message.Declined{Task: t.id, Checkpoint: id, Err: errors.New("no space")})
	case !w.calm && n == 1:
	default:
		part := snapshot.TaskSnapshot{Vertex: fmt.Sprint("task ", t.id.Number, " at ", id), Splits: t.splits}
		if w.IntN(2) == 0 {
			part.Commits, t.commits[id] = []snapshot.PendingCommit{{Step: "out", Token: []byte{1}}}, true
		}
		w.send(t, message.Acked{Task: t.id, Checkpoint: id, Part: part})
	}
}

// TestLeaderWithRandomTasks checks that a checkpoint becomes durable only with the parts of all tasks and with whole
// listings, and starts only when the one before is committed or has failed. A stop ends with a final checkpoint, of
// which the sources learn, and after which all requests for savepoints are answered.
func TestLeaderWithRandomTasks(t *testing.T) {
	seeds := uint64(long.Cases(100, 1000, 10_000))
	durable, overtaking := 0, 0
	for seed := range seeds {
		w := newWalk(t, seed)
		for range w.IntN(2000) {
			w.step()
		}
		w.calm = true
		w.leader.Receive(Stop{})
		for steps := 0; w.end == nil; steps++ {
			w.step()
			if steps > 100_000 {
				t.Fatalf("seed %d: the attempt does not end; checkpoint %d is under way",
					seed, w.leader.coordinator.current())
			}
		}
		if w.end.Err != nil || len(w.saved) != w.asked {
			t.Fatalf("seed %d: it ends with %+v; %d of %d savepoints have an answer",
				seed, w.end, len(w.saved), w.asked)
		}
		if last := w.durable[len(w.durable)-1]; w.notified != last {
			t.Fatalf("seed %d: at the end the sources know of checkpoint %d and not of %d", seed, w.notified, last)
		}
		durable += len(w.durable)
		overtaking += w.listings.overtaking
	}
	if overtaking == 0 {
		t.Error("no split has overtaken a barrier")
	}
	if durable < int(seeds) {
		t.Errorf("%d checkpoints were durable with %d seeds", durable, seeds)
	}
}
