package history

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors/stats"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A silent node does not answer.
type silent struct{ Part }

func (silent) ReadHistory(ctx context.Context, _ *nodev1.ReadHistoryRequest) (*nodev1.ReadHistoryResponse, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// TestLeaders lets nodes take turns. The whole must be as if one had recorded all.
func TestLeaders(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		nodes, o, now := []feed{newFeed(Config{Node: "a"}), newFeed(Config{Node: "b"})}, oracle{}, midnight
		for turn, pause := range []int64{0, 7, 0, 45, 0} {
			for range 53 {
				o[now] = float64(len(o) % 17)
				nodes[turn%2].sample(now, "keeps up", o[now])
				now += second
			}
			now += pause * second
		}
		w := Whole{Own: nodes[1].store, Others: map[string]Part{"a": nodes[0].store}}
		for _, points := range []uint32{400, 100, 20, 2} {
			a := read(t, w, midnight, now, points)
			o.check(t, a)
			if len(a.Verdicts) != 3 || len(a.Warnings) > 0 {
				t.Errorf("got the verdicts %v and the warnings %q, want one between two gaps", a.Verdicts, a.Warnings)
			}
		}

		a, err := w.ReadHistory(t.Context(), &nodev1.ReadHistoryRequest{LastNanos: 10 * second})
		if err != nil || nanos(a.Start, 0) != now-10*second || a.Live {
			t.Errorf("a job that does not run: got %v, %v, want its last 10 seconds", a, err)
		}

		w.Others["a"], w.Absent = silent{}, []string{"c"}
		a = read(t, w, midnight, now, 400)
		if len(a.Gaps) != 1 || !strings.Contains(fmt.Sprint(a.Warnings), "node a") || len(a.Warnings) != 2 {
			t.Errorf("without nodes a and c: got the gaps %v and the warnings %q", a.Gaps, a.Warnings)
		}
	})
}

// TestPages lists events and checkpoints of two nodes in pages. Many have the same time.
func TestPages(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		nodes := []feed{newFeed(Config{Node: "a", Dir: t.TempDir()}), newFeed(Config{Node: "b"})}
		defer nodes[0].finish()
		w := Whole{Own: nodes[0].store, Others: map[string]Part{"b": nodes[1].store}}
		var want, events, runs []uint64
		for i := range uint64(40) {
			want = append(want, i)
			nodes[i%3%2].store.Record(&nodev1.JobEvent{Kind: nodev1.JobEvent_KIND_ACTION, Checkpoint: i})
			nodes[i/20].recordCheckpoint(stats.CheckpointRun{ID: i, Started: time.Now(), Durable: true})
			<-time.After(time.Duration(i % 4 / 3 * uint64(time.Second)))
		}

		for q := (&nodev1.ListEventsRequest{Limit: 3}); ; {
			a, _ := w.ListEvents(t.Context(), q)
			for _, e := range a.Events {
				events = append(events, e.Checkpoint)
			}
			q.Cursor = a.Next
			if a.Next == "" {
				break
			}
		}
		for q, more := (&nodev1.ListCheckpointRunsRequest{Limit: 3}), true; more; {
			a, _ := w.ListCheckpointRuns(t.Context(), q)
			for _, r := range a.Runs {
				runs, q.Before = append(runs, r.Id), r.Started
			}
			more = a.More
		}
		slices.Sort(events)
		slices.Reverse(runs)
		if !slices.Equal(events, want) || !slices.Equal(runs, want) {
			t.Errorf("got the events %v and the checkpoints %v, want each once", events, runs)
		}
	})
}

// TestRepeatedReads must not let a page that polls push failures out of the history.
func TestRepeatedReads(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		s := Open(Config{})
		for i := range 90 {
			for _, host := range []string{"127.0.0.1", "[::1]"} {
				s.Record(&nodev1.JobEvent{Kind: nodev1.JobEvent_KIND_STATE_READ, Caller: fmt.Sprint(host, ":", 4000+i)})
			}
			<-time.After(time.Second)
		}
		if a, _ := s.ListEvents(t.Context(), &nodev1.ListEventsRequest{}); len(a.Events) != 4 {
			t.Errorf("got %d events, want one for each caller and minute", len(a.Events))
		}
	})
}

func TestRequests(t *testing.T) {
	t.Parallel()
	f := newFeed(Config{})
	f.sample(midnight, "keeps up", 1)
	w := Whole{Own: f.store}
	far := &timestamppb.Timestamp{Seconds: math.MaxInt64}
	for _, c := range []struct {
		q     *nodev1.ReadHistoryRequest
		valid bool
	}{
		{&nodev1.ReadHistoryRequest{Points: 2001}, false},
		{&nodev1.ReadHistoryRequest{LastNanos: -1}, false},
		{&nodev1.ReadHistoryRequest{LastNanos: math.MinInt64}, false},
		{&nodev1.ReadHistoryRequest{From: far}, false},
		{&nodev1.ReadHistoryRequest{LastNanos: math.MaxInt64, Points: 1}, true},
		{&nodev1.ReadHistoryRequest{From: &timestamppb.Timestamp{Seconds: math.MinInt64}, To: far}, true},
	} {
		a, err := w.ReadHistory(t.Context(), c.q)
		if c.valid && (err != nil || len(a.Series) != 1) || !c.valid && !errors.Is(err, ErrRequest) {
			t.Errorf("%v: got %v, %v", c.q, a, err)
		}
	}
	for _, q := range []*nodev1.ListEventsRequest{{Limit: 1001}, {Cursor: "x"}} {
		if _, err := w.ListEvents(t.Context(), q); !errors.Is(err, ErrRequest) {
			t.Errorf("%v: got %v, want a refusal", q, err)
		}
	}
}
