package lead

import (
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Splits assigns the splits of all sources to the tasks that read them, and keeps these tasks close together in event
// time. It also tells idle tasks how far the others are. Its only effects are the messages that it sends to tasks.
type Splits struct {
	send      func(task message.TaskID, msg any)
	sources   []*source
	alignment alignment
	routes    map[string][]plan.Route // by the name of a source

	isFrozen bool                     // no splits are assigned, because other tasks will read the sources
	returned []message.SplitsReturned // splits to be assigned then

	isPreloading bool // see preload.go
}

// A source is a step that reads, or one host's part of it if each host has its own input.
type source struct {
	assigner
	step *plan.Step
	host string // that has the input; "" if any task can read any split

	gone                    []string           // splits to forget that a reader may be giving back
	resumes                 bool               // the next [message.Assign] ends the change of readers
	announced               bool               // the readers have received a [message.Assign]
	announcedStart          operator.Timestamp // start of the unassigned splits, as in the latest Assign
	waiting                 *member            // stands for the unassigned splits; nil if the source is not aligned
	listed, announcedListed operator.Timestamp // see [message.Assign]
	loading                 map[string]bool    // IDs of the splits that must catch up for a preload or a load
	isLoading               bool               // results wait for these splits
}

// NewSplits returns a Splits without sources. It calls send to send a message to a task.
func NewSplits(send func(task message.TaskID, msg any)) *Splits {
	return &Splits{send: send, routes: map[string][]plan.Route{}}
}

// Add adds a source, the tasks that read it, and the splits that a checkpoint has of it. Host is the host that has
// the input if each host has its own, otherwise "".
func (s *Splits) Add(step *plan.Step, host string, tasks []message.TaskID, restored []snapshot.SplitOffset) {
	spec, src := step.Source, &source{step: step, host: host, loading: map[string]bool{}}
	aligned := spec.EventTime && spec.Drift >= 0
	if aligned {
		src.waiting = s.alignment.add()
	}

	var readers []*reader
	for _, t := range tasks {
		readers = append(readers, s.newReader(src, t))
	}

	src.assigner = newAssigner(spec.ReadsAll(), spec.EventTime, readers)
	for _, o := range restored {
		src.assigner.add(message.SplitOf(o))
		src.await(message.SplitOf(o))
	}
	s.sources = append(s.sources, src)
}

// Receive handles a message of a task or host about splits.
func (s *Splits) Receive(msg any) {
	switch m := msg.(type) {
	case message.SplitsFound:
		s.handleFound(m)
	case message.SplitsGone:
		s.handleGone(m)
	case message.SplitsRequested:
		s.handleRequested(m)
	case message.EventTimeReached:
		s.handleReached(m)
	case message.WatermarkReached:
		s.handleWatermark(m)
	case message.CaughtUp:
		if src, _ := s.reader(m.Task); src != nil {
			delete(src.loading, m.Split)
		}
	}
}

// reader returns the source that a task reads, and the task as its reader. It returns nil for a task that has left.
func (s *Splits) reader(task message.TaskID) (*source, *reader) {
	for _, src := range s.sources {
		if r := src.readerOf(task); r != nil {
			return src, r
		}
	}
	return nil, nil
}

// handleFound adds splits that a host has found.
func (s *Splits) handleFound(m message.SplitsFound) {
	for _, src := range s.sources {
		if src.step.Name == m.Step && src.host == m.Host {
			if !src.announced {
				src.await(m.Splits...)
			}
			src.assigner.add(m.Splits...)
			src.listed = max(src.listed, m.Listed)
			s.assign(src)
		}
	}
}

// handleGone removes finished splits, so that later checkpoints do not contain them. The tasks remove the splits
// that they have finished themselves.
func (s *Splits) handleGone(m message.SplitsGone) {
	for _, src := range s.sources {
		if src.step.Name != m.Step || src.host != m.Host {
			continue
		}
		src.finished = message.Without(src.finished, m.Splits)
		if s.isFrozen {
			src.gone = append(src.gone, m.Splits...)
		}
		for _, r := range src.readers {
			s.send(r.task, m)
		}
	}
}

// handleRequested assigns splits to a task that has asked for them.
func (s *Splits) handleRequested(m message.SplitsRequested) {
	src, r := s.reader(m.Task)
	if r == nil {
		return
	}
	for range m.Splits {
		src.request(r)
	}
	s.assign(src)
}

// assign assigns the splits that are due, and tells all tasks of the source where the unassigned splits start. The
// watermark of no task may pass that time, because any of them may get the next split.
func (s *Splits) assign(src *source) {
	if s.isFrozen {
		return
	}
	assigned := map[*reader][]message.Split{}
	for r, split := src.assigner.assign(); r != nil; r, split = src.assigner.assign() {
		assigned[r] = append(assigned[r], split)
		r.watermark, r.isIdle = min(r.watermark, split.Watermark), r.isIdle && r.hasEnded
		if r.progress != nil {
			r.progress.at = min(r.progress.at, split.Watermark)
		}
	}

	start := src.unassignedStart()
	if src.announced && len(assigned) == 0 && start == src.announcedStart && src.listed == src.announcedListed {
		return
	}
	src.announced, src.announcedStart, src.announcedListed = true, start, src.listed
	for _, r := range src.readers {
		s.send(r.task, message.Assign{
			Splits: assigned[r], Unassigned: start, LastFinished: src.lastFinished, Resumes: src.resumes,
			Preloading: s.isPreloading, Loading: src.isLoading, Listed: src.listed,
		})
	}
	s.align(src)
}

// handleReached records the event time that a task has reached.
func (s *Splits) handleReached(m message.EventTimeReached) {
	src, r := s.reader(m.Task)
	if r == nil || r.progress == nil {
		return
	}
	r.paused = r.paused || m.AtLimit
	// The report counts only if the task had received all its splits. A split on its way may start earlier.
	if m.SplitsReceived == r.splits {
		r.progress.at = m.At
	}
	s.align(src)
}

// align raises the limits of paused tasks after a change in a source.
func (s *Splits) align(changed *source) {
	if changed.waiting != nil {
		// When every task of the source has ended or has nothing to read, no task will soon read the unassigned
		// splits. They must not hold other sources back then.
		changed.waiting.at = operator.MaxTimestamp
		for _, r := range changed.readers {
			if r.progress.at < operator.MaxTimestamp {
				changed.waiting.at = changed.announcedStart
			}
		}
	}

	for _, src := range s.sources {
		for _, r := range src.readers {
			unlimited := r.limit == operator.MaxTimestamp
			if r.progress == nil || !r.paused && !unlimited {
				continue
			}
			// The limit falls only if there was no other member to wait for, and now there is one again.
			limit := s.alignment.limit(r.progress, src.step.Source.Drift)
			if limit > r.limit || unlimited && limit < r.limit {
				r.limit, r.paused = limit, false
				s.send(r.task, message.Limit{At: limit})
			}
		}
	}
}

// markReserved stores in a manifest what services keep for its splits. A later flow may no longer have the source to
// ask.
func markReserved(m *snapshot.Manifest, g *plan.Graph) {
	for i := range m.Tasks {
		t := &m.Tasks[i]
		if len(t.Splits) == 0 {
			continue
		}
		r, ok := operator.As[operator.Reserver](g.Step(t.Splits[0].Step).Source.Source) // a task reads one source
		if !ok {
			continue
		}
		t.Splits = slices.Clone(t.Splits) // the task may still read its own slice
		for j, s := range t.Splits {
			t.Splits[j].Reserved = r.Reserved(message.SplitOf(s).Split)
		}
	}
}

// An alignment keeps its members, which read the sources of a flow, close together in event time. Each member reports
// its own time and may advance a little further than the slowest of the others. The slowest member is therefore never
// held back, even if its reported time is old.
type alignment struct{ members []*member }

// A member takes part in an alignment. It is a reader, or stands for the unassigned splits of a source.
type member struct {
	// at is the event time that the member has reached. [operator.MaxTimestamp] holds no other member back: the
	// member has ended, or has nothing to read.
	at operator.Timestamp
}

// add adds a member, which holds the others back until it reports its time.
func (a *alignment) add() *member {
	m := &member{at: operator.MinTimestamp}
	a.members = append(a.members, m)
	return m
}

// remove removes a member.
func (a *alignment) remove(m *member) {
	a.members = slices.DeleteFunc(a.members, func(x *member) bool { return x == m })
}

// limit returns the event time to which a member may advance: drift further than the slowest of the others.
func (a *alignment) limit(m *member, drift time.Duration) operator.Timestamp {
	slowest := operator.MaxTimestamp
	for _, other := range a.members {
		if other != m {
			slowest = min(slowest, other.at)
		}
	}
	return slowest.Add(drift)
}
