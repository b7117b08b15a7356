package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// firstDay is long ago, so the keys decide which periods are over.
var firstDay = time.Date(2019, 12, 20, 0, 0, 0, 0, time.UTC)

// putDays stores an object for each root and day from one to before another. Each has its key as its text.
func putDays(t *testing.T, b Bucket, layout string, from, to int, roots ...string) []string {
	contents := map[string]string{}
	for _, root := range roots {
		for day := from; day < to; day++ {
			key := root + firstDay.AddDate(0, 0, day).Format(layout) + "a"
			contents[key] = key
		}
	}
	putObjects(t, b, contents)
	return slices.Collect(maps.Keys(contents))
}

// smallByDate is ByDate with small limits, and a clock that may be ahead.
func smallByDate(layout string, ahead *time.Duration) dataflow.ReadOption[string] {
	return container.Option[string](packageName, "ByDate", func(s *container.Source) error {
		err := byDate(layout, time.Hour)(s)
		d := s.Store.(*listing).dating
		d.batch, d.auditPages, d.pageKeys, d.now = 12, 2, 10, func() time.Time { return time.Now().Add(*ahead) }
		return err
	})
}

// A driver does with a source what the engine does, one step at a time.
type driver struct {
	t      *testing.T
	bucket Bucket
	ahead  time.Duration
	log    bytes.Buffer

	source         dataflow.Source[string]
	state, durable map[string]operator.Committed
	read           []string // the keys that durable checkpoints have as read
	overdue        int64
	requests, keys atomic.Int64 // of listings, and in their answers
}

func newDriver(t *testing.T, b Bucket) *driver {
	d := &driver{t: t, durable: map[string]operator.Committed{}}
	d.bucket = behindGateway(t, b, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		answer := httptest.NewRecorder()
		store.ServeHTTP(answer, r)
		if r.URL.Query().Has("list-type") {
			d.requests.Add(1)
			d.keys.Add(int64(strings.Count(answer.Body.String(), "<Key>")))
		}
		maps.Copy(w.Header(), answer.Header())
		w.WriteHeader(answer.Code)
		_, _ = answer.Body.WriteTo(w)
	})
	return d
}

// start begins an attempt from the durable checkpoint. An empty layout leaves out ByDate.
func (d *driver) start(layout string, opts ...dataflow.ReadOption[string]) {
	if layout != "" {
		opts = append(opts, smallByDate(layout, &d.ahead))
	}
	d.source = sourceOf(d.t, d.bucket, "in", append(opts, Follow[string](time.Nanosecond))...)
	s, _ := operator.As[*container.Source](d.source)
	site := newTrial(d.t, Bucket{}).site()
	site.Interval, site.Log = time.Second, slog.New(slog.NewTextHandler(&d.log, nil))
	site.Count = func(_ string, n int64) { d.overdue += n }
	positions := slices.Collect(maps.Values(d.durable))
	if err := errors.Join(s.Resumes(positions), s.Start(d.t.Context(), site)); err != nil {
		d.t.Fatal(err)
	}
	s.Restored(positions)
	d.state = maps.Clone(d.durable)
}

// round lists once, and takes a checkpoint. That has only the new splits for which arrives returns true, as read.
func (d *driver) round(arrives func() bool) {
	s, _ := operator.As[*container.Source](d.source)
	splits, err := s.Splits(d.t.Context())
	if err != nil {
		d.t.Fatal(err)
	}
	for _, split := range splits {
		if _, ok := d.state[split.ID]; !ok {
			d.state[split.ID] = operator.Committed{Split: split}
		}
	}
	for _, id := range s.Forgotten() {
		delete(d.state, id)
	}
	clear(d.durable)
	for _, id := range slices.Sorted(maps.Keys(d.state)) {
		c := d.state[id]
		if !c.Done && !arrives() {
			continue
		}
		if key, _, ok := strings.Cut(strings.TrimPrefix(id, objectName(d.bucket, "")), "@"); ok && !c.Done {
			d.read = append(d.read, key)
		}
		c.Done = true
		d.state[id], d.durable[id] = c, c
	}
	if err := s.Committed(d.t.Context(), 1, slices.Collect(maps.Values(d.durable))); err != nil {
		d.t.Fatal(err)
	}
}

// settle takes enough rounds to catch up, audit and forget, and checks what was read. It returns the largest state.
func (d *driver) settle(when string, want []string) (most int) {
	d.t.Helper()
	for range 20 {
		d.round(func() bool { return true })
		most = max(most, len(d.state))
	}
	slices.Sort(d.read)
	if !slices.Equal(d.read, slices.Sorted(slices.Values(want))) {
		d.t.Fatalf("%s: got %d objects, want %d:\n%q", when, len(d.read), len(want), d.read)
	}
	return most
}

// putLater stores an object with a later time of change than all that are there.
func putLater(t *testing.T, b Bucket, key string) {
	for changed, newest := (time.Time{}), (time.Time{}); !changed.After(newest); {
		putObjects(t, b, map[string]string{key: key})
		all := minio.ListObjectsOptions{Recursive: true}
		for o := range library(t, b.Store).Client.ListObjects(t.Context(), b.Name, all) {
			if o.Key == key {
				changed = o.LastModified
			} else {
				newest = later(newest, o.LastModified)
			}
		}
	}
}

// TestByDate follows a trail through its life, and counts the requests.
func TestByDate(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		const day, layout = "2006/01/02/", "*/Trail/*/2006/01/02/"
		roots := []string{"in/1/Trail/east/", "in/1/Trail/west +ä/", "in/2/Trail/east/"}
		want := putDays(t, b, day, 0, 30, roots...)
		putDays(t, b, day, 0, 2, "in/1/Trail-Digest/east/", "in/1/Trail/east/failed/")
		d := newDriver(t, b)
		d.start(layout)
		if most := d.settle("at first", want); most > 50 || len(d.state) != 2*len(roots)+1 || d.overdue != 0 ||
			strings.Count(d.log.String(), "4 objects, such as in/1/Trail") != 1 {
			t.Errorf("the state has %d splits, and had %d; %d are overdue:\n%s", len(d.state), most, d.overdue, &d.log)
		}
		before := maps.Clone(d.state)
		d.requests.Store(0)
		d.keys.Store(0)
		d.settle("while quiet", want)
		// Each round lists the accounts, the regions of each, and two days of each region, which two other keys follow.
		if requests, keys := d.requests.Load(), d.keys.Load(); requests != 20*(1+2+3) || keys != 20*(2*3+2) ||
			!slices.Equal(slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(d.state))) {
			t.Errorf("20 quiet rounds take %d requests for %d keys, and leave %d splits", requests, keys, len(d.state))
		}

		want = append(want, putDays(t, b, day+"0", 28, 29, roots[0])...) // before a key that was read
		want = append(want, putDays(t, b, day, 30, 37, append(roots, "in/3/Trail/new/")...)...)
		d.start(layout)
		d.settle("after a week", want)

		putLater(t, b, roots[2]+"2019/12/31/late")
		for range 2 { // the second audit must not count it again
			d.ahead += auditPeriod + time.Minute
			d.settle("after an audit", want)
		}
		if d.overdue != 1 || !strings.Contains(d.log.String(), "key="+roots[2]+"2019/12/31/late") {
			t.Errorf("%d objects are overdue, want 1:\n%s", d.overdue, &d.log)
		}
	})
}

// TestByDateChanges adds the option to a flow's state, changes it and removes it. No object is read twice.
func TestByDateChanges(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		d := newDriver(t, b)
		var want []string
		for i, layout := range []string{"", "dt=2006-01-02/", "dt=2006-01", "", "dt=2006-01-02/"} {
			want = append(want, putDays(t, b, "2006-01-02/", 15*i, 15*i+15, "in/dt=")...)
			d.start(layout, MaxAge[string](time.Hour))
			d.settle(fmt.Sprintf("start %d", i), want)
		}
		if len(d.state) != 4 || d.overdue != 0 { // two days, and a note on each layout
			t.Errorf("the state has %q, and %d objects are overdue", slices.Collect(maps.Keys(d.state)), d.overdue)
		}

		putObjects(t, b, map[string]string{"in/_spark_metadata/0": "v1"})
		d.start("dt=2006-01-02/")
		_, err := d.source.Splits(t.Context())
		wantRemedy(t, err, "objects.AllFiles")
		d.start("dt=2006-01-02/", AllFiles[string]())
		d.settle("with the remedy", want)
	})
}

// TestByDateThroughCrashes has checkpoints that lack some of the new splits, and resumes from them.
func TestByDateThroughCrashes(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		want := putDays(t, b, "2006/01/02/15/", 0, 40, "in/")
		for seed := range uint64(2) {
			d, r := newDriver(t, b), rand.New(rand.NewPCG(seed, 2))
			for i := range 30 {
				if i == 0 || r.IntN(3) == 0 {
					d.start("2006/01/02/15/")
				}
				d.round(func() bool { return r.IntN(3) > 0 })
			}
			d.settle(fmt.Sprint("seed ", seed), want)
		}
	})
}

// TestByDateOnEngine fails once while the flow catches up, and waits until a checkpoint has let go of the old objects.
func TestByDateOnEngine(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		want, dir := putDays(t, b, "2006/01/02/", 0, 25, "in/"), t.TempDir()
		var out *dataflowtest.Collected[string]
		var hasFailed atomic.Bool
		flow := dataflow.Define("f", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			keys := Read(g, "in", b.At("in"), textLines, Follow[string](time.Millisecond),
				smallByDate("2006/01/02/", new(time.Duration)))
			out = dataflowtest.Collect(dataflow.Map(keys, "fail", func(key string) string {
				if key == "in/2020/01/12/a" && !hasFailed.Swap(true) {
					panic("planned")
				}
				return key
			}), "out")
		})
		g, err := flow.Build(flow.Params())
		if err != nil {
			t.Fatal(err)
		}
		j, err := actors.New(g, actors.Config{Dir: dir, Parallelism: 2, CheckpointInterval: 100 * time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithTimeout(t.Context(), 3*time.Minute)
		ended := make(chan error, 1)
		go func() { ended <- j.Run(ctx); stop() }()
		for splits := 0; ctx.Err() == nil && (splits != 3 || len(out.Values()) < len(want)); {
			time.Sleep(100 * time.Millisecond)
			if _, all, _ := snapshot.ReadManifests(dir); len(all) > 0 {
				splits = len(all[len(all)-1].Splits())
			}
		}
		err = ctx.Err()
		stop()
		cause := errors.Join(<-ended, j.Close())
		if got := out.Values(); err != nil || !hasFailed.Load() ||
			!slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
			t.Errorf("got %q, %v and %v", got, err, cause)
		}
	})
}
