//go:build system

package inspect

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// follow opens taps, and returns what each shows within some seconds.
func (r *run) follow(seconds int, taps ...message.Tap) []actors.Sample {
	all := make([]actors.Sample, len(taps))
	for range seconds + 1 {
		for i, q := range taps {
			s, err := r.Tap(r.t.Context(), q, all[i].Cursor)
			must(r.t, err)
			a := &all[i]
			a.Cursor, a.Records, a.Notes = s.Cursor, append(a.Records, s.Records...), append(a.Notes, s.Notes...)
			a.Passed, a.Selected, a.Examined = a.Passed+s.Passed, a.Selected+s.Selected, a.Examined+s.Examined
		}
		pass(time.Second)
	}
	return all
}

func TestTapSelects(t *testing.T) {
	const rate, rare, duration = 2000, 1000, 5
	virtual.Test(t, func(t *testing.T) {
		r := start(t, actors.Config{Parallelism: 2, Hosts: 2, Fabric: fabric.Connect}, func(g *dataflow.Graph) {
			all := gen.Records(g, "source", -1, func(i int64) event { return newEvent(int(i)) },
				gen.Splits[event](1), gen.Rate[event](rate), dataflow.EventTime(timeOf, 0))
			k := dataflow.KeyBy(all, "by key", func(e event) int { return e.N % rare })
			dataflowtest.Collect(dataflow.Rolling(k, "count", agg.Count[event]()), "out")
		})
		pass(time.Second)
		s := r.follow(duration, message.Tap{Step: "out"}, message.Tap{Step: "by key", Key: "7", HasKey: true},
			message.Tap{Step: "count", Key: "7", HasKey: true}, message.Tap{Step: "source", Text: `500,"TAG"`})

		if n := len(s[0].Records); n < 100*(duration-1) || n > 100*(duration+1)+10 || s[0].Passed < rate*(duration-1) {
			t.Errorf("a tap of a sink shows %d of %d records in %d seconds", n, s[0].Passed, duration)
		}
		for i, a := range s[1:] {
			if len(a.Records) < rate*(duration-1)/rare || len(a.Notes) > 0 || i < 2 &&
				int(a.Selected) != len(a.Records) {
				t.Fatalf("tap %d shows %+v", i+1, a)
			}
			first := int(a.Records[0].At.Time().Unix())
			for j, got := range a.Records {
				n := first + j*rare // no record is left out
				want := fmt.Sprintf(`{"N":%d,"Tag":"e%04d"}`, n, n)
				if i == 1 {
					want = fmt.Sprintf(`{"Key":7,"Value":%d}`, n/rare+1)
				}
				if got.JSON != want || got.At != at(n) || n%rare != []int{7, 7, 500}[i] || got.HasKey != (i < 2) {
					t.Errorf("tap %d shows %+v, want %s", i+1, got, want)
				}
			}
		}
	})
}

// A counted value counts how often it is rendered.
type counted int

var renderings atomic.Int64

func (counted) String() string {
	renderings.Add(1)
	return "counted"
}

func TestTapCloses(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, actors.Config{}, func(g *dataflow.Graph) {
			gen.Records(g, "source", -1, func(int64) counted { return 0 }, gen.Rate[counted](50))
		})
		rendersIn := func(d time.Duration) int64 {
			before := renderings.Load()
			pass(d)
			return renderings.Load() - before
		}
		q := message.Tap{Step: "source"}
		if n := rendersIn(time.Second); n > 0 {
			t.Errorf("%d records were rendered without a tap", n)
		}
		s, err := r.Tap(t.Context(), q, "")
		must(t, err)
		if leased, after := rendersIn(11*time.Second), rendersIn(5*time.Second); leased < 400 || after > 0 {
			t.Errorf("%d records were rendered within the lease, and %d after it", leased, after)
		}
		if s, err = r.Tap(t.Context(), q, s.Cursor); err != nil || len(s.Notes) != 1 {
			t.Errorf("a tap that had closed returns %+v, %v", s, err)
		}

		for range 100 {
			_, err := r.Tap(t.Context(), q, "")
			must(t, err)
		}
		if n := rendersIn(time.Second); n > 8*60 {
			t.Errorf("%d records were rendered in a second, as if all taps were open", n)
		}
	})
}

// A payment has a secret.
type payment struct {
	N    int
	Card string `flyball:"secret"`
	Rate float64
}

// addDrops adds a step that drops records for each reason. Each hundredth event is late.
func addDrops(g *dataflow.Graph, dir string) {
	late := func(i int64) event {
		if i%100 == 99 && i < events {
			return newEvent(int(i) - 90)
		}
		return newEvent(int(i))
	}
	options := []dataflow.ReadOption[event]{gen.Splits[event](1), gen.Rate[event](100), dataflow.EventTime(timeOf, 0)}
	all := gen.Records(g, "source", -1, late, options...)
	gen.Records(g, "strict", -1, late, append(options, dataflow.MaxBehind[event](seconds(5), nil))...)

	k := dataflow.KeyBy(all, "by key", keyOf)
	dataflow.Aggregate(dataflow.Window(k, window.Tumbling(seconds(10))), "tumbling", tags)
	sessions := dataflow.Window(dataflow.KeyBy(all, "by tag", tagOf), window.Session(seconds(2)))
	dataflow.Aggregate(sessions, "session", tags)
	dataflowtest.Collect(dataflow.Late(sessions, "late"), "kept")
	dataflow.Sort(k, "sort")
	dataflow.Within(k, "within", k, 0, time.Second, both)

	payments := dataflow.Map(all, "payments", func(e event) payment { return payment{N: e.N, Card: "4111"} })
	_, failures := dataflow.TryMap(payments, "try", func(p payment) (int, error) {
		if p.N%10 == 0 && p.N < 1000 {
			return 0, errors.New("a multiple of ten")
		}
		return 0, nil
	})
	dataflowtest.Collect(failures, "failures")
	file.WriteJSON(dataflow.FilterMap(payments, "rates", func(p payment) (payment, bool) {
		p.Rate /= p.Rate // JSON has no NaN
		return p, p.N == 5
	}), "json", filepath.Join(dir, "out.json"), dataflow.OnRefused(dataflow.Drop))
	file.ReadJSON(g, "lines", filepath.Join(dir, "in.json"), dataflow.OnError[event](dataflow.Drop))
	file.ReadJSON(g, "cards", filepath.Join(dir, "in.json"), dataflow.OnError[payment](dataflow.Drop))
}

func TestDroppedRecordsAreKept(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, "in.json"), []byte("{}\n{\"N\":\xff4111\n{}\n"), 0o600))
		r := start(t, actors.Config{Parallelism: 2, Hosts: 2, Fabric: fabric.Connect, Linger: time.Millisecond},
			func(g *dataflow.Graph) { addDrops(g, dir) })
		pass(15 * time.Second)

		const last = `{"N":1109,"Tag":"e1109"}`
		for step, want := range map[string]struct {
			kind            message.DropKind
			n               int
			json, key, text string
			isDiverted      bool
		}{
			"tumbling": {message.Late, 12, last, "5", "behind the watermark 1970-01-01T00:19:", false},
			"session":  {message.Late, 12, last, "e1109", "behind the watermark", true},
			"sort":     {message.Late, 12, last, "5", "behind the watermark", false},
			"within":   {message.Late, 20, last, "5", "behind the watermark", false},
			"strict":   {message.Late, 12, last, "", "more than 5s behind a record of 1970-01-01T00:19:58Z", false},
			"try":      {message.Refused, 20, `{"N":990,"Card":"***","Rate":0}`, "", "a multiple of ten", true},
			"json":     {message.Refused, 1, `{"N":5,"Card":"***","Rate":"NaN"}`, "", "NaN", false},
			"lines":    {message.Unreadable, 1, `"{\"N\":\\xff4111"`, "", "in.json, line 2", false},
			"cards":    {message.Unreadable, 1, `"***"`, "", "in.json, line 2", false},
		} {
			all, notes, err := r.Dropped(t.Context(), step)
			if err != nil || notes != nil || len(all) != want.n {
				t.Errorf("step %s: got %d records, %v, %v; want %d", step, len(all), notes, err, want.n)
				continue
			}
			if got := all[0]; got.Kind != want.kind || got.JSON != want.json || got.Key != want.key ||
				!strings.Contains(got.Origin+got.Reason, want.text) || got.IsDiverted != want.isDiverted {
				t.Errorf("step %s: got %+v, want %+v", step, got, want)
			}
		}
		all, _, err := r.Dropped(t.Context(), "")
		if err != nil || len(all) != 91 ||
			!slices.IsSortedFunc(all, func(a, b message.Dropped) int { return int(b.Time - a.Time) }) {
			t.Errorf("all steps: got %d records, %v; want 91, the latest first", len(all), err)
		}
	})
}
