package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A Part has what one node has recorded of a job. It is a [Store], or a client of another node.
type Part interface {
	ReadHistory(context.Context, *nodev1.ReadHistoryRequest) (*nodev1.ReadHistoryResponse, error)
	ReadMoment(context.Context, *nodev1.ReadMomentRequest) (*nodev1.ReadMomentResponse, error)
	ListEvents(context.Context, *nodev1.ListEventsRequest) (*nodev1.ListEventsResponse, error)
	ListCheckpointRuns(context.Context, *nodev1.ListCheckpointRunsRequest) (*nodev1.ListCheckpointRunsResponse, error)
}

// A Whole is the history of a job on all nodes. Its methods are those of HistoryService. A node that does not answer
// leaves a gap and a warning.
type Whole struct {
	Own    *Store
	Others map[string]Part // by the names of the nodes
	Absent []string        // nodes that cannot be reached
	// HasOriginal reports whether the node from which a copy in Own has come still answers for it. Otherwise the copy
	// is a part. If the function is nil, no copy is.
	HasOriginal func(context.Context, Copy) bool
}

// Local returns the parts that this node has.
func (w Whole) Local() Whole { return Whole{Own: w.Own, HasOriginal: w.HasOriginal} }

// copies returns the copies that stand in for their originals, or none if the disk does not respond.
func (w Whole) copies(ctx context.Context) (parts []Part) {
	if w.HasOriginal == nil {
		return nil
	}
	all, _ := query(ctx, w.Own, func(v *view) []Copy {
		if v.dir == "" {
			return nil
		}
		return w.Own.Copies()
	})
	isThere := make([]bool, len(all))
	var calls sync.WaitGroup
	for i, c := range all {
		calls.Go(func() { isThere[i] = w.HasOriginal(ctx, c) })
	}
	calls.Wait()
	for i, c := range all {
		if !isThere[i] {
			parts = append(parts, c.Open())
		}
	}
	return parts
}

// ErrNoSample is part of the error of a request for a time of which a history has no sample.
var ErrNoSample = errors.New("the history has no sample")

// peerTime is how long another node may take to answer.
const peerTime = readTime + 2*time.Second

// gather asks all parts at the same time, and passes their answers to add. It returns an error only for an invalid
// request.
func gather[Q, A any](
	ctx context.Context, w Whole, q Q, method func(Part, context.Context, Q) (A, error), add func(A) error,
) (warnings []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, peerTime)
	defer cancel()
	names := slices.Sorted(maps.Keys(w.Others))
	answers, errs := make([]A, len(names)), make([]error, len(names))
	var calls sync.WaitGroup
	for i, name := range names {
		calls.Go(func() { answers[i], errs[i] = method(w.Others[name], ctx, q) })
	}
	var copied []A
	calls.Go(func() {
		for _, c := range w.copies(ctx) {
			if a, err := method(c, ctx, q); err == nil { // the store has the same error
				copied = append(copied, a)
			}
		}
	})
	own, err := method(w.Own, ctx, q)
	calls.Wait()
	if err != nil {
		return nil, err
	}

	for _, name := range w.Absent {
		warnings = append(warnings, fmt.Sprintf("node %s cannot be reached; until it is back, what it has "+
			"recorded is shown as far as other nodes have a copy", name))
	}
	for i, name := range names {
		if errs[i] == nil {
			errs[i] = add(answers[i])
		}
		if errs[i] != nil {
			text := fmt.Sprintf("what node %s has recorded is missing: %v", name, errs[i])
			warnings = append(warnings, validText(text))
		}
	}
	for _, a := range copied {
		err = errors.Join(err, add(a))
	}
	return warnings, errors.Join(err, add(own))
}

// ReadHistory returns figures over time.
func (w Whole) ReadHistory(ctx context.Context, q *nodev1.ReadHistoryRequest) (*nodev1.ReadHistoryResponse, error) {
	endsLast := q.To == nil
	q = proto.CloneOf(q)
	q.Own, q.To = true, cmp.Or(q.To, timestamp(w.Own.clock.Wall().UnixNano()))
	a, err := w.readPeriod(ctx, q)
	if err != nil || !endsLast || a.Live || nanos(a.Last, 0) <= nanos(q.From, 0) {
		return a, err
	}
	q.To = a.Last
	return w.readPeriod(ctx, q)
}

func (w Whole) readPeriod(ctx context.Context, q *nodev1.ReadHistoryRequest) (*nodev1.ReadHistoryResponse, error) {
	g, err := newGrid(q)
	if err != nil {
		return nil, err
	}
	var extent period
	var theirs []string
	isLive := false
	warnings, err := gather(ctx, w, q, Part.ReadHistory, func(a *nodev1.ReadHistoryResponse) error {
		extent = extent.hull(period{nanos(a.First, 0), nanos(a.Last, 0)})
		theirs, isLive = append(theirs, a.Warnings...), isLive || a.Live
		return g.addAnswer(a)
	})
	if err != nil {
		return nil, err
	}
	a := g.answer(extent)
	a.Warnings, a.Live = slices.Compact(slices.Concat(warnings, theirs, a.Warnings)), isLive
	return a, nil
}

// ReadMoment returns the overview and the plan of a time.
func (w Whole) ReadMoment(ctx context.Context, q *nodev1.ReadMomentRequest) (*nodev1.ReadMomentResponse, error) {
	a, warnings, err := w.readMoment(ctx, q)
	if err != nil || a.Overview != nil || q.Own {
		return a, err
	}
	when := "yet"
	if q.At != nil {
		when = "at " + formatTime(nanos(q.At, 0))
	}
	return nil, fmt.Errorf("%w %s", ErrNoSample, strings.Join(append([]string{when}, warnings...), "; "))
}

// readMoment returns the answer with the latest overview or, if none has one, with the latest program.
func (w Whole) readMoment(
	ctx context.Context, q *nodev1.ReadMomentRequest,
) (best *nodev1.ReadMomentResponse, warnings []string, err error) {
	q = proto.CloneOf(q)
	q.Own, best = true, &nodev1.ReadMomentResponse{}
	warnings, err = gather(ctx, w, q, Part.ReadMoment, func(a *nodev1.ReadMomentResponse) error {
		if cmp.Or(cmp.Compare(nanos(a.Overview.GetTime(), 0), nanos(best.Overview.GetTime(), 0)),
			cmp.Compare(nanos(a.Since, 0), nanos(best.Since, 0))) > 0 {
			best = a
		}
		return nil
	})
	return best, warnings, err
}

// ListEvents lists events.
func (w Whole) ListEvents(ctx context.Context, q *nodev1.ListEventsRequest) (*nodev1.ListEventsResponse, error) {
	q = proto.CloneOf(q)
	q.Own = true
	all, more := &nodev1.ListEventsResponse{}, false
	warnings, err := gather(ctx, w, q, Part.ListEvents, func(a *nodev1.ListEventsResponse) error {
		all.Events, all.Warnings = append(all.Events, a.Events...), append(all.Warnings, a.Warnings...)
		more = more || a.Next != ""
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all.Events, func(a, b *nodev1.JobEvent) int { return cursorOf(b).compare(cursorOf(a)) })
	all.Events = slices.CompactFunc(all.Events, func(a, b *nodev1.JobEvent) bool { // several nodes may have a copy
		return proto.Equal(a, b)
	})
	if n := min(len(all.Events), int(cmp.Or(q.Limit, defaultEvents))); n > 0 && (more || n < len(all.Events)) {
		all.Events, all.Next = all.Events[:n], cursorOf(all.Events[n-1]).String()
	}
	all.Warnings = append(warnings, all.Warnings...)
	return all, nil
}

// ListCheckpointRuns lists checkpoints.
func (w Whole) ListCheckpointRuns(
	ctx context.Context, q *nodev1.ListCheckpointRunsRequest,
) (*nodev1.ListCheckpointRunsResponse, error) {
	q = proto.CloneOf(q)
	q.Own = true
	all := &nodev1.ListCheckpointRunsResponse{}
	warnings, err := gather(ctx, w, q, Part.ListCheckpointRuns, func(a *nodev1.ListCheckpointRunsResponse) error {
		all.Runs, all.Warnings = append(all.Runs, a.Runs...), append(all.Warnings, a.Warnings...)
		all.More = all.More || a.More
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all.Runs, func(a, b *nodev1.CheckpointRun) int {
		return cmp.Compare(nanos(b.Started, 0), nanos(a.Started, 0))
	})
	all.Runs = slices.CompactFunc(all.Runs, func(a, b *nodev1.CheckpointRun) bool { return proto.Equal(a, b) })
	if limit := int(cmp.Or(q.Limit, defaultRuns)); len(all.Runs) > limit {
		all.Runs, all.More = all.Runs[:limit], true
	}
	all.Warnings = append(warnings, all.Warnings...)
	return all, nil
}
