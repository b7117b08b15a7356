package cluster_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A returner runs a flow whose source and sink need different consents, and follows the remedies of its errors.
type returner struct {
	t      *testing.T
	store  *blobtest.Memory
	cable  *cable
	config cluster.Config
	out    string
	isIdle bool // no record passes

	job  *cluster.Job
	stop func() error
	site operator.Site // of the latest attempt
}

func newReturner(t *testing.T, isStandby bool) *returner {
	r := &returner{t: t, store: blobtest.NewMemory(), out: t.TempDir()}
	r.config = new(cable).config()
	r.config.Standby, r.config.Interval = isStandby, time.Hour
	return r
}

// acknowledging is a source that refuses a return, as a queue's does.
type acknowledging struct {
	operator.Source
	site *operator.Site
}

func (a acknowledging) Unwrap() any { return a.Source }

func (a acknowledging) Start(ctx context.Context, site operator.Site) error {
	*a.site = site
	return a.Check(ctx, operator.Trial{Restored: site.Restored, Kept: site.Kept, Consent: site.Consent})
}

func (a acknowledging) Check(_ context.Context, t operator.Trial) error {
	if t.IsRepeated || t.Recovery().Rewound() == 0 {
		return nil
	}
	return t.Consent.Require(operator.Consent{Gaps: true}, t.Restored, "input is acknowledged", "")
}

func (r *returner) define(g *dataflow.Graph, _ struct{}) {
	numbers := gen.Sequence(g, "numbers", -1, gen.Rate[int64](50), gen.Splits[int64](1),
		func(in *dataflow.Reading[int64]) error {
			in.Step.Source.Source = acknowledging{in.Step.Source.Source, &r.site}
			return nil
		})
	numbers = dataflow.Filter(numbers, "pass", func(int64) bool { return !r.isIdle })
	file.WriteJSON(numbers, "out", r.out+"/")
	both := agg.Of2(agg.Count[int64](), agg.Sum(func(n int64) int64 { return n }),
		func(count, sum int64) total { return total{count, sum} })
	dataflow.Serve(dataflow.Fold(dataflow.KeyBy(numbers, "all", func(int64) int64 { return 0 }), "sum", both), "totals")
}

// start starts a process on a new disk, unless the configuration names one, and waits until it runs or is refused.
func (r *returner) start() error {
	r.cable = &cable{Store: r.store, cost: operator.Cheap}
	config := r.config
	config.Blobs = r.cable.config().Blobs
	ctx, cancel := context.WithCancel(r.t.Context())
	job, err := cluster.Start(ctx, dataflow.Define("returns", dataflow.ExactlyOnce, r.define), nil, config)
	if err != nil {
		cancel()
		return err
	}
	r.job, r.stop = job, func() error { cancel(); return job.Wait() }
	r.t.Cleanup(func() { cancel(); _ = job.Wait() })
	within(r.t, time.Minute, "the start", func() bool {
		s := job.Status()
		err = s.Err
		if len(s.Findings) > 0 && s.Findings[0].Grave {
			err = fmt.Errorf("%+v", s.Findings[0])
		}
		return err != nil || s.Ready && (s.Leads || !config.Standby)
	})
	if err != nil {
		_ = r.stop()
	}
	return err
}

func (r *returner) mustStart() {
	r.t.Helper()
	if err := r.start(); err != nil {
		r.t.Fatal(err)
	}
}

// run lets the process work, and ends it as a crash would. It returns the count that the process has shown.
func (r *returner) run(d time.Duration) int64 {
	time.Sleep(d)
	shown := awaitCount(r.t, r.job, 1, 0)
	r.cable.isCut.Store(true)
	time.Sleep(time.Second)
	_ = r.stop()
	return shown
}

var (
	offeredReturn = regexp.MustCompile(`(?:with|checkpoints \[[\d ]*?(\d+)\] with) -from (\d+|N)((?: -allow-\w+)*)`)
	offeredDelete = regexp.MustCompile(`delete mem://store/(\S+)`)
)

// follow applies the remedy of a refusal literally. All command lines that it offers must be the same.
func (r *returner) follow(refusal error) {
	r.t.Helper()
	text, c := fmt.Sprint(refusal), &r.config
	offers := offeredReturn.FindAllStringSubmatch(text, -1)
	switch object := offeredDelete.FindStringSubmatch(text); {
	case slices.ContainsFunc(offers, func(o []string) bool { return o[0] != offers[0][0] }):
		r.t.Fatalf("the remedies differ: %s", text)
	case len(offers) > 0:
		o := offers[0]
		c.From, _ = strconv.ParseUint(o[1]+strings.TrimPrefix(o[2], "N"), 10, 64)
		c.AllowRepeats, c.AllowGaps = strings.Contains(o[3], "-allow-repeats"), strings.Contains(o[3], "-allow-gaps")
	case object != nil:
		_ = r.store.Delete(r.t.Context(), []string{strings.TrimRight(object[1], "}")})
	default:
		r.t.Fatalf("got %s, want a refusal with a remedy", text)
	}
}

// checkOutput checks that the files have all numbers below a count.
func (r *returner) checkOutput(count int64) {
	r.t.Helper()
	names, _ := filepath.Glob(filepath.Join(r.out, "out-*"))
	has := map[string]bool{}
	for _, name := range names {
		b, _ := os.ReadFile(name)
		for line := range strings.FieldsSeq(string(b)) {
			has[line] = true
		}
	}
	for n := range count {
		if !has[fmt.Sprint(n)] {
			r.t.Fatalf("the files %v lack %d of %d", names, n, count)
		}
	}
}

func (r *returner) damage(dir string, index int, isRotten bool) {
	names := objectsIn(r.store, dir)
	name := names[(index+len(names))%len(names)]
	if size := len(r.store.Objects()[name]); isRotten {
		_ = r.store.Put(r.t.Context(), name, bytes.NewReader(make([]byte, size)), int64(size))
	} else {
		_ = r.store.Delete(r.t.Context(), []string{name})
	}
}

// TestRemediesForDamage follows the errors about a damaged store. The first offers a return, and the second names all
// that the connectors need for it. With Standby the flags then stay.
func TestRemediesForDamage(t *testing.T) {
	long.Gate(t)
	for name, damage := range map[string]func(*returner){
		"rotten log":       func(r *returner) { r.damage("log/", -2, true) },
		"rotten head":      func(r *returner) { r.damage("checkpoints/", -1, true) },
		"missing pack":     func(r *returner) { r.damage("packs/", -1, false) },
		"rotten pack":      func(r *returner) { r.damage("packs/", -1, true) },
		"rotten savepoint": func(r *returner) { r.damage("savepoints/", 0, true) },
	} {
		for _, isStandby := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ",standby=", isStandby), func(t *testing.T) {
				virtual.Test(t, func(t *testing.T) { recoverFrom(t, damage, isStandby) })
			})
		}
	}
}

// fill gives the store a savepoint, later checkpoints and a log.
func (r *returner) fill() {
	r.mustStart()
	time.Sleep(300 * time.Millisecond)
	if _, err := r.job.Savepoint(r.t.Context(), "good"); err != nil {
		r.t.Fatal(err)
	}
	r.run(300 * time.Millisecond)
	r.mustStart()
	r.run(time.Second)
}

func recoverFrom(t *testing.T, damage func(*returner), isStandby bool) {
	r := newReturner(t, isStandby)
	r.fill()
	damage(r)

	refusals := 0
	for err := r.start(); err != nil; err = r.start() {
		t.Log(err)
		if refusals == 2 {
			t.Fatal("the remedies do not help")
		}
		r.follow(err)
		refusals++
	}
	if refusals == 0 {
		t.Fatal("the damage went unnoticed")
	}
	shown := r.run(4 * time.Second)

	if !isStandby {
		r.config.From, r.config.AllowRepeats, r.config.AllowGaps = 0, false, false
	}
	r.mustStart()
	if got := awaitCount(t, r.job, 1, 0); got < shown || r.site.Consent != (operator.Consent{}) {
		t.Errorf("the next start has %d after %d, and the consent %+v", got, shown, r.site.Consent)
	}
	shown = awaitCount(t, r.job, 1, shown)
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	r.checkOutput(shown)
}

// TestOtherRemediesForDamage follows the advice that needs no consent.
func TestOtherRemediesForDamage(t *testing.T) {
	long.Gate(t)
	for _, isStandby := range []bool{false, true} {
		virtual.Test(t, func(t *testing.T) {
			r, dir := newReturner(t, isStandby), t.TempDir()
			r.config.State = dir
			r.fill()
			r.mustStart()
			refuse := func(advice string) {
				t.Helper()
				if err := r.start(); !strings.Contains(fmt.Sprint(err), advice) {
					t.Fatalf("standby %t: got %v, want a refusal with %q", isStandby, err, advice)
				}
			}
			work := func() {
				r.mustStart()
				time.Sleep(300 * time.Millisecond)
			}
			stop := func() {
				if err := r.stop(); err != nil {
					t.Fatal(err)
				}
			}
			stop()

			head := slices.Max(objectsIn(r.store, "checkpoints/"))
			whole := r.store.Objects()[head]
			r.damage("checkpoints/", -1, true)
			r.config.State = ""
			refuse("restore that entry")
			_ = r.store.Put(t.Context(), head, bytes.NewReader(whole), int64(len(whole)))
			r.config.State = t.TempDir()
			work()
			stop()

			dir, r.config.State = r.config.State, ""
			r.damage("checkpoints/", -1, true)
			refuse("delete it, and run with a state directory")
			r.damage("checkpoints/", -1, false)
			r.config.State = dir
			work()
			stop()

			_ = r.store.Delete(t.Context(), objectsIn(r.store, "checkpoints/"))
			r.config.State = ""
			refuse("run with the flow's state directory")
			r.config.State = dir
			work()
			shown := awaitCount(t, r.job, 1, 0)
			stop()
			r.checkOutput(shown)
		})
	}
}

// TestSpentLabelIsNamed returns to a savepoint twice.
func TestSpentLabelIsNamed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := newReturner(t, true)
		r.mustStart()
		time.Sleep(time.Second)
		savepoint, err := r.job.Savepoint(t.Context(), "good")
		time.Sleep(time.Second)
		if err != nil || r.stop() != nil {
			t.Fatal(err)
		}
		r.config.From = savepoint
		r.follow(r.start())
		r.mustStart()
		r.run(2 * time.Second)

		r.damage("log/", -2, true)
		if err := r.start(); !strings.Contains(fmt.Sprint(err), "a new -from-label") {
			t.Fatalf("got %v, want the advice of a new label", err)
		}
		r.config.FromLabel = "again"
		r.mustStart()
		if r.site.Restored != savepoint {
			t.Errorf("resumed from %d, want %d", r.site.Restored, savepoint)
		}
	})
}

// TestIdleReturnIsSpent kills a leader that has had no input since its return.
func TestIdleReturnIsSpent(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := newReturner(t, true)
		r.mustStart()
		time.Sleep(time.Second)
		savepoint, err := r.job.Savepoint(t.Context(), "good")
		if err != nil || r.stop() != nil {
			t.Fatal(err)
		}
		r.isIdle = true
		r.config.From, r.config.AllowRepeats, r.config.AllowGaps = savepoint, true, true
		for _, want := range []operator.Consent{{Repeats: true, Gaps: true}, {}} {
			r.mustStart()
			if r.site.Consent != want {
				t.Errorf("got the consent %+v, want %+v", r.site.Consent, want)
			}
			r.run(time.Second)
		}
	})
}

func TestAllowGapsNeedsFrom(t *testing.T) {
	_, err := cluster.Start(t.Context(), sums, nil, cluster.Config{AllowGaps: true})
	if !strings.Contains(fmt.Sprint(err), "with -from") {
		t.Errorf("got %v, want a refusal that asks for -from", err)
	}
}
