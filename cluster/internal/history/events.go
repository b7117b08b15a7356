package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A readKey identifies the taps or reads of state that are recorded only once in foldTime.
type readKey struct {
	kind         nodev1.JobEvent_Kind
	caller, step string
}

const (
	foldTime = time.Minute
	maxReads = 1000
	// maxText limits the texts of an event other than its detail, in bytes.
	maxText = 400
)

// Record adds an event that happens now, and sets its node. It does not wait. The detail is stored without the values
// that it quotes.
func (s *Store) Record(e *nodev1.JobEvent) {
	e = proto.CloneOf(e)
	e.Node, e.Detail = s.Node, scrub(e.Detail)
	for _, text := range []*string{&e.Summary, &e.Step, &e.Action, &e.Caller} {
		*text = validText((*text)[:min(len(*text), maxText)])
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.queues[events].uniqueTime(s.clock.Wall().UnixNano())
	if e.Kind == nodev1.JobEvent_KIND_TAP || e.Kind == nodev1.JobEvent_KIND_STATE_READ {
		host, _, _ := strings.Cut(e.Caller, " ")
		k := readKey{e.Kind, withoutPort(host) + e.Caller[len(host):], e.Step}
		if last, ok := s.reads[k]; ok && now >= last && now-last < int64(foldTime) {
			return
		}
		if len(s.reads) >= maxReads {
			clear(s.reads)
		}
		s.reads[k] = now
	}
	e.Time = timestamp(now)
	s.addLocked(events, record{time: now, data: marshal(e)})
}

// withoutPort removes the port from an address. A client has another one for each connection.
func withoutPort(address string) string {
	if i := strings.LastIndex(address, ":"); i >= 0 && strings.Trim(address[i+1:], "0123456789,") == "" {
		return address[:i]
	}
	return address
}

// failure returns the event of an error that has ended something.
func failure(what string, err error) *nodev1.JobEvent {
	f := message.FailureOf(err)
	e := &nodev1.JobEvent{
		Kind: nodev1.JobEvent_KIND_FAILED, Summary: what + " has failed", Step: f.Step, Detail: f.Cause,
		Failure: status.Failure(&stats.Failure{Step: f.Step, Kind: f.Kind, Remedy: f.Remedy, At: f.At}),
	}
	if f.Step != "" {
		e.Summary += fmt.Sprintf(" in step %q", f.Step)
	}
	return e
}

// changes returns the events between two statuses of one leader.
func changes(before, now *nodev1.Status) (all []*nodev1.JobEvent) {
	add := func(kind nodev1.JobEvent_Kind, format string, args ...any) {
		all = append(all, &nodev1.JobEvent{Kind: kind, Summary: validText(fmt.Sprintf(format, args...))})
	}
	was, is := before.GetStats(), now.GetStats()
	if is.GetAttempt() > was.GetAttempt() && is.GetRestarted() >= max(1, was.GetAttempt()) {
		add(nodev1.JobEvent_KIND_RESTARTED, "attempt %d has begun", is.Attempt)
	}
	if text := describeRescale(before.Plan, now.Plan); text != "" {
		add(nodev1.JobEvent_KIND_RESCALED, "%s", text)
	}
	if a, b := before.Job.GetNodes(), now.Job.GetNodes(); !slices.Equal(a, b) {
		add(nodev1.JobEvent_KIND_MOVED, "nodes %s → %s", strings.Join(a, ", "), strings.Join(b, ", "))
	}
	if n := is.GetBalance().GetGroups() - was.GetBalance().GetGroups(); n > 0 {
		add(nodev1.JobEvent_KIND_MOVED, "%s moved to balance the tasks", report.Count(n, "key group"))
	}

	// The list also has the steps of earlier runs, from when the checkpoint is restored.
	since, known := before.Time.AsTime().Add(-time.Second), was.GetTuning().GetSteps()
	if n := len(known); n > 0 {
		since = known[n-1].At.AsTime()
	}
	if steps := is.GetTuning().GetSteps(); len(steps) > 0 && steps[len(steps)-1].At.AsTime().After(since) {
		tuner := status.Stats(&nodev1.Status{Stats: &nodev1.JobStats{Tuning: is.Tuning}}).Tuning
		for _, s := range tuner.Steps {
			if s.At.After(since) {
				add(nodev1.JobEvent_KIND_TUNED, "%v", s)
			}
		}
	}
	return all
}

// describeRescale describes the first vertex whose parallelism has changed, or returns "". Vertices are compared by
// their steps, because chains form and part with the parallelism.
func describeRescale(before, now *nodev1.Plan) string {
	was := map[int64]int64{}
	for _, v := range before.GetVertices() {
		for _, step := range v.Steps {
			was[step] = v.Parallelism
		}
	}
	for _, v := range now.GetVertices() {
		for _, step := range v.Steps {
			if n, ok := was[step]; ok && n != v.Parallelism {
				return fmt.Sprintf("parallelism %d → %d", n, v.Parallelism)
			}
		}
	}
	return ""
}

// describeBuild describes how a program differs from the one that ran before, or returns "".
func describeBuild(before *nodev1.ReadMomentResponse, build string, plan *nodev1.Plan) string {
	var parts []string
	if before.Build != "" && build != "" && before.Build != build {
		parts = append(parts, fmt.Sprintf("build %s → %s", before.Build, build))
	}
	names := func(p *nodev1.Plan) (all []string) {
		for _, s := range p.GetSteps() {
			all = append(all, s.Name)
		}
		return all
	}
	missing := func(what string, all, from []string) {
		all = slices.DeleteFunc(all, func(name string) bool { return slices.Contains(from, name) })
		if len(all) > 0 {
			parts = append(parts, what+": "+strings.Join(all, ", "))
		}
	}
	if before.Plan != nil {
		missing("new steps", names(plan), names(before.Plan))
		missing("removed steps", names(before.Plan), names(plan))
	}
	return strings.Join(parts, "; ")
}

// maxSizes is the number of steps whose size a checkpoint keeps.
const maxSizes = 20

func encodeRun(r stats.CheckpointRun, node string) *nodev1.CheckpointRun {
	m := &nodev1.CheckpointRun{
		Id: r.ID, Node: node, Savepoint: r.Savepoint, Outcome: nodev1.CheckpointRun_OUTCOME_COMMITTED,
		AlignNanos: int64(r.Align), PersistNanos: int64(r.Persist), CommitNanos: int64(r.Commit),
		Bytes: r.Bytes, Entries: r.Entries,
		Slowest: &nodev1.CheckpointRun_Part{
			Phase: r.Phase, Vertex: validText(r.Slowest.Vertex), Subtask: int64(r.Slowest.Subtask),
			Step: validText(r.Slowest.Step), TookNanos: int64(r.Slowest.Took),
		},
	}
	if r.Err != nil {
		m.Outcome, m.Failure = nodev1.CheckpointRun_OUTCOME_DURABLE, scrub(message.FailureOf(r.Err).Cause)
	}
	if !r.Durable {
		m.Outcome = nodev1.CheckpointRun_OUTCOME_FAILED
	}
	steps := slices.SortedFunc(maps.Keys(r.Sizes), func(a, b string) int {
		return cmp.Or(cmp.Compare(r.Sizes[b], r.Sizes[a]), cmp.Compare(a, b))
	})
	for _, step := range steps[:min(len(steps), maxSizes)] {
		m.Sizes = append(m.Sizes, &nodev1.CheckpointRun_Size{Step: validText(step), Bytes: r.Sizes[step]})
	}
	return m
}
