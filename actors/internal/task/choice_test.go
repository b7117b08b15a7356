package task

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// A simulation plays the leader and the tasks of its sources, without clocks and goroutines. Each random
// event is one message, one batch of a reader or one reader that closes. Splits may become stalled and
// deliver again.
type simulation struct {
	*rand.Rand
	leader   *lead.Splits
	tasks    []*simulatedTask
	toLeader []any
	unread   map[string][]operator.Timestamp // event times of the records, by split

	drift      time.Duration
	maxBatch   time.Duration // in event time
	hasStalls  bool
	hasUnknown bool // the first event time of some splits is unknown
}

type simulatedTask struct {
	source  *source
	mailbox []any
}

// replayable is a bounded source whose splits can be opened at any offset.
type replayable struct{ operator.Source }

func (replayable) Grows() bool      { return false }
func (replayable) Replayable() bool { return true }

func newSimulation(seed uint64) *simulation {
	s := &simulation{Rand: rand.New(rand.NewPCG(seed, 7)), unread: map[string][]operator.Timestamp{}}
	s.drift = time.Duration(20 + s.IntN(400))
	s.hasStalls = s.IntN(3) == 0
	s.start()
	for i := range 1 + s.IntN(2) {
		step := &plan.Step{Name: fmt.Sprint("source ", i), Source: &plan.SourceSpec{
			Source: replayable{}, EventTime: true, Drift: s.drift,
		}}
		s.addSource(step, 1+s.IntN(3))
		s.toLeader = append(s.toLeader, message.SplitsFound{Step: step.Name, Splits: s.newSplits(step.Name)})
	}
	return s
}

// addSource adds a source and its tasks.
func (s *simulation) addSource(step *plan.Step, tasks int) {
	var ids []message.TaskID
	for range tasks {
		id := message.TaskID{Number: len(s.tasks)}
		s.tasks = append(s.tasks, &simulatedTask{source: &source{
			taskID: id, spec: step.Source, supply: supply{unassigned: operator.MinTimestamp},
			drift: drift{limit: operator.MinTimestamp, reported: operator.MinTimestamp},
			time:  sourceTime{lastTime: operator.MinTimestamp},
		}})
		ids = append(ids, id)
	}
	s.leader.Add(step, "", ids, nil)
}

func (s *simulation) start() {
	s.leader = lead.NewSplits(func(task message.TaskID, msg any) {
		s.tasks[task.Number].mailbox = append(s.tasks[task.Number].mailbox, msg)
	})
}

// newSplits returns up to 150 splits that begin within a few drifts of each other. Their records follow at
// different distances.
func (s *simulation) newSplits(step string) (all []message.Split) {
	spread, isUnknown := 1+s.IntN(5*int(s.drift)), s.IntN(4) == 0
	s.hasUnknown = s.hasUnknown || isUnknown
	for i := range 1 + s.IntN(150) {
		at := operator.Timestamp(s.IntN(spread))
		id := fmt.Sprint(step, " split ", i)
		gap := 1 + s.IntN(int(s.drift)/2)
		s.maxBatch = max(s.maxBatch, time.Duration(gap))
		split := message.Split{Split: operator.Split{ID: id}, Watermark: at}
		if isUnknown && s.IntN(2) == 0 {
			split.Watermark = operator.MinTimestamp
		}
		all = append(all, split)
		for range 1 + s.IntN(20) {
			s.unread[id] = append(s.unread[id], at)
			at += operator.Timestamp(s.IntN(gap))
		}
	}
	return all
}

// step plays one random event.
func (s *simulation) step() error {
	event := s.IntN(8)
	if event == 0 {
		s.deliverToLeader()
		return nil
	}
	t := s.tasks[s.IntN(len(s.tasks))]
	switch event {
	case 1, 2:
		t.deliver()
	case 3:
		t.source.closing = max(0, t.source.closing-1)
	case 4:
		if m, ok := t.source.newReport(true); ok {
			s.toLeader = append(s.toLeader, m)
		}
		return nil
	default:
		if n := len(t.source.splits); n > 0 {
			s.read(t.source.splits[s.IntN(n)])
		}
	}
	return s.proceed(t)
}

// deliver passes the next message to a task.
func (t *simulatedTask) deliver() {
	if len(t.mailbox) == 0 {
		return
	}
	switch m := t.mailbox[0].(type) {
	case message.Assign:
		t.source.addSplits(m)
	case message.Limit:
		t.source.drift.limit, t.source.drift.isPauseReported = m.At, false
	}
	t.mailbox = t.mailbox[1:]
}

// deliverToLeader passes the next message to the leader.
func (s *simulation) deliverToLeader() {
	if len(s.toLeader) == 0 {
		return
	}
	s.leader.Receive(s.toLeader[0])
	s.toLeader = s.toLeader[1:]
}

// read lets the reader of a split deliver a batch, or stall.
func (s *simulation) read(split *openSplit) {
	if split.reader == nil || split.ready != nil {
		return
	}
	if s.hasStalls && s.IntN(3) == 0 {
		split.isStalled = true
		return
	}
	split.ready, split.isStalled, split.hasDelivered = &fetched{}, false, true
	split.reopenCost += int64(s.IntN(3))
}

// proceed plays the actions of a task until it waits for a message.
func (s *simulation) proceed(t *simulatedTask) error {
	for {
		a := t.source.choose()
		switch a.kind {
		case openReader:
			a.split.reader = &reader{openCost: int64(len(a.split.ID) % 2)} // some readers must first pay off
		case closeReader:
			a.split.reader, a.split.ready, a.split.isStalled = nil, nil, false
			t.source.closing++
		case requestSplits:
			t.source.supply.stage = requested
			s.toLeader = append(s.toLeader, message.SplitsRequested{Task: t.source.taskID, Splits: a.count})
		case emitBatch:
			if err := s.emit(t, a.split); err != nil {
				return err
			}
		default:
			if len(t.source.splits) == 0 && t.source.supply.unassigned == operator.MaxTimestamp {
				t.source.life = ended
			}
			if m, ok := t.source.newReport(false); ok {
				s.toLeader = append(s.toLeader, m)
			}
			return nil
		}
	}
}

// emit emits the next record of a split. It returns an error if the record is too far ahead of others.
func (s *simulation) emit(t *simulatedTask, split *openSplit) error {
	id := split.ID
	at := s.unread[id][0]
	lowest := at
	for _, times := range s.unread {
		if len(times) > 0 {
			lowest = min(lowest, times[0])
		}
	}
	limit := s.drift + 4*s.maxBatch // readers that have not paid off go on meanwhile
	if ahead := time.Duration(at - lowest); !s.hasStalls && !s.hasUnknown && ahead > limit {
		return fmt.Errorf("%s was read at %d, %d ahead of another split, want at most %d", id, at, ahead, limit)
	}
	if readers := t.source.survey().readers + t.source.closing; readers > MaxReaders {
		return fmt.Errorf("%d readers are open, want at most %d", readers, MaxReaders)
	}

	split.time.observe([]operator.Timestamp{at})
	split.ready, s.unread[id] = nil, s.unread[id][1:]
	if len(s.unread[id]) == 0 {
		t.source.finishSplit(split)
	}
	return nil
}

func (s *simulation) hasEnded() bool {
	for _, t := range s.tasks {
		if t.source.life != ended {
			return false
		}
	}
	return true
}

// TestAllSplitsAreRead reads sources with few and with many splits in random orders of events. All splits
// must be read to their end, and none far ahead of the others.
func TestAllSplitsAreRead(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	seeds := uint64(long.Cases(10, 50, 500))
	for seed := range seeds {
		s := newSimulation(seed)
		for steps := 0; !s.hasEnded(); steps++ {
			if err := s.step(); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if steps > 2_000_000 {
				for _, task := range s.tasks {
					t.Logf("task %d: %+v", task.source.taskID, task.source.survey())
				}
				t.Fatalf("seed %d: the sources do not end", seed)
			}
		}
		for id, left := range s.unread {
			if len(left) > 0 {
				t.Fatalf("seed %d: %d records of %s were not read", seed, len(left), id)
			}
		}
	}
}

// TestSourcesReportOnlyLargeSteps reads a source with the default drift in two tasks: an hour of event time
// in batches of a second. The tasks must report each quarter of the drift to the leader, and not each batch.
func TestSourcesReportOnlyLargeSteps(t *testing.T) {
	f := dataflow.Define("quiet", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) {
		at := dataflow.EventTime(func(n int64) time.Time { return time.Unix(n, 0) }, 0)
		dataflow.Filter(gen.Sequence(g, "in", 1, at), "all", func(int64) bool { return true })
	})
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	spec := *g.Step("in").Source
	spec.Source = replayable{}

	const batches = 3600
	s := &simulation{
		Rand: rand.New(rand.NewPCG(1, 7)), unread: map[string][]operator.Timestamp{},
		drift: spec.Drift, maxBatch: time.Second,
	}
	s.start()
	s.addSource(&plan.Step{Name: "in", Source: &spec}, 2)
	found := message.SplitsFound{Step: "in"}
	for _, id := range []string{"a", "b"} {
		found.Splits = append(found.Splits, message.Split{Split: operator.Split{ID: id}})
		for i := range batches {
			s.unread[id] = append(s.unread[id], operator.Timestamp(time.Duration(i)*time.Second))
		}
	}
	s.toLeader = append(s.toLeader, found)

	reports := 0
	for !s.hasEnded() {
		for len(s.toLeader) > 0 {
			if _, ok := s.toLeader[0].(message.EventTimeReached); ok {
				reports++
			}
			s.deliverToLeader()
		}
		for _, task := range s.tasks {
			for len(task.mailbox) > 0 {
				task.deliver()
			}
			for _, split := range task.source.splits {
				s.read(split)
			}
			if err := s.proceed(task); err != nil {
				t.Fatal(err)
			}
		}
	}
	if limit := 2 * 10; reports > limit {
		t.Errorf("the leader received %d reports of %d batches, want at most %d", reports, 2*batches, limit)
	}
}
