package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	historyv1 "github.com/flyball-stream/flyball/proto/history/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// ErrRequest is part of the error of an invalid request.
var ErrRequest = errors.New("invalid request")

// ask is [query] for the answers of a Store.
func ask[A any](ctx context.Context, s *Store, answer func(*view) A) (A, []string) {
	return query(ctx, s, func(v *view) A {
		if s.ReadOnly {
			v.judgeOther(s.clock.Wall())
		}
		return answer(v)
	})
}

// ReadHistory returns the figures that the store has. Without an end the period ends now.
func (s *Store) ReadHistory(ctx context.Context, q *nodev1.ReadHistoryRequest) (*nodev1.ReadHistoryResponse, error) {
	q = proto.CloneOf(q)
	q.To = cmp.Or(q.To, timestamp(s.clock.Wall().UnixNano()))
	if _, err := newGrid(q); err != nil {
		return nil, err
	}
	a, warnings := ask(ctx, s, func(v *view) *nodev1.ReadHistoryResponse {
		g, _ := newGrid(q)
		extent := v.extent() // first: a sample that is written meanwhile must not look like a gap
		v.points(g.period.intersect(period{always.from, extent.to}), g.step, g.add)
		a := g.answer(extent)
		a.Live = v.isLive
		return a
	})
	a.Warnings = append(a.Warnings, warnings...)
	return a, nil
}

// ReadMoment returns what the store has of a time. That may be a program without an overview, or nothing.
func (s *Store) ReadMoment(ctx context.Context, q *nodev1.ReadMomentRequest) (*nodev1.ReadMomentResponse, error) {
	a, _ := ask(ctx, s, func(v *view) *nodev1.ReadMomentResponse {
		end := v.end()
		at := nanos(q.At, end)
		if at == end || v.isLive && at > end && at-end < int64(maxPause) {
			at = end - 1
		}
		a := &nodev1.ReadMomentResponse{}
		v.points(period{at, at + 1}, int64(time.Second), func(p *point) {
			if o := new(nodev1.Overview); proto.Unmarshal(p.stretches[0].overview, o) == nil {
				a.Overview = o
			}
		})
		if q.At == nil { // a process may have ended before its first sample
			at = always.to - 1
		} else if a.Overview != nil { // it describes the end of its sample
			at = max(at, nanos(a.Overview.Time, at))
		}
		if all := v.latestFirst(programs, period{always.from, at + 1}); len(all) > 0 {
			if p := new(historyv1.Program); proto.Unmarshal(all[0].data, p) == nil {
				a.Job, a.Flow, a.Plan, a.Build, a.Since = p.Job, p.Flow, p.Plan, p.Build, timestamp(all[0].time)
			}
		}
		return a
	})
	return a, nil
}

const (
	defaultEvents, defaultRuns = 200, 100
	maxListed                  = 1000
)

func checkLimit(limit, unset uint32) (int, error) {
	if limit > maxListed {
		return 0, fmt.Errorf("%w: a limit of %d: want at most %d", ErrRequest, limit, maxListed)
	}
	return int(cmp.Or(limit, unset)), nil
}

// A cursor is the place of an event among those of all nodes.
type cursor struct {
	time int64
	node string
}

func cursorOf(e *nodev1.JobEvent) cursor { return cursor{nanos(e.Time, 0), e.Node} }

func (c cursor) compare(d cursor) int {
	return cmp.Or(cmp.Compare(c.time, d.time), cmp.Compare(c.node, d.node))
}

func (c cursor) String() string { return fmt.Sprintf("%d/%s", c.time, c.node) }

func parseCursor(s string) (cursor, error) {
	if s == "" {
		return cursor{time: always.to}, nil
	}
	number, node, ok := strings.Cut(s, "/")
	t, err := strconv.ParseInt(number, 10, 64)
	if err != nil || !ok {
		return cursor{}, fmt.Errorf("%w: the cursor is not the field next of an earlier answer", ErrRequest)
	}
	return cursor{t, node}, nil
}

// ListEvents lists the events that the store has.
func (s *Store) ListEvents(ctx context.Context, q *nodev1.ListEventsRequest) (*nodev1.ListEventsResponse, error) {
	limit, err := checkLimit(q.Limit, defaultEvents)
	before, invalid := parseCursor(q.Cursor)
	if err = cmp.Or(err, invalid); err != nil {
		return nil, err
	}
	a, warnings := ask(ctx, s, func(v *view) *nodev1.ListEventsResponse {
		a := &nodev1.ListEventsResponse{}
		for _, r := range v.latestFirst(events, period{nanos(q.From, 0), nanos(q.To, always.to)}) {
			e := &nodev1.JobEvent{}
			if r.time > before.time || proto.Unmarshal(r.data, e) != nil || cursorOf(e).compare(before) >= 0 ||
				len(q.Kinds) > 0 && !slices.Contains(q.Kinds, e.Kind) {
				continue
			}
			if len(a.Events) == limit {
				a.Next = cursorOf(a.Events[limit-1]).String()
				break
			}
			a.Events = append(a.Events, e)
		}
		return a
	})
	a.Warnings = warnings
	return a, nil
}

// ListCheckpointRuns lists the checkpoints that the store has.
func (s *Store) ListCheckpointRuns(
	ctx context.Context, q *nodev1.ListCheckpointRunsRequest,
) (*nodev1.ListCheckpointRunsResponse, error) {
	limit, err := checkLimit(q.Limit, defaultRuns)
	if err != nil {
		return nil, err
	}
	a, warnings := ask(ctx, s, func(v *view) *nodev1.ListCheckpointRunsResponse {
		a := &nodev1.ListCheckpointRunsResponse{}
		for _, r := range v.latestFirst(checkpoints, period{0, nanos(q.Before, always.to)}) {
			run := &nodev1.CheckpointRun{}
			if proto.Unmarshal(r.data, run) != nil || q.Failed && run.Outcome != nodev1.CheckpointRun_OUTCOME_FAILED {
				continue
			}
			if a.More = len(a.Runs) == limit; a.More {
				break
			}
			run.Started = timestamp(r.time) // unique, so that pages can begin at it
			a.Runs = append(a.Runs, run)
		}
		return a
	})
	a.Warnings = warnings
	return a, nil
}
