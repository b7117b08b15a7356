package history

import (
	"bytes"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

const second = int64(time.Second)

// midnight is where the samples of tests begin.
var midnight = time.Date(1999, 11, 1, 0, 0, 0, 0, time.UTC).UnixNano()

// A feed gives a store samples with one figure, at any times.
type feed struct{ *Recorder }

func newFeed(c Config) feed { return feed{NewRecorder(Open(c), &actors.Events{})} }

func (f feed) sample(at int64, verdict string, value float64) {
	o := &nodev1.Overview{Time: timestamp(at + second), Sentence: fmt.Sprint(verdict, " ", value)}
	p := &point{stretches: []stretch{{period{at, at + second}, label{verdict: verdict}, marshal(o)}}}
	p.set("read", "", value)
	p.min, p.max = p.mean, p.mean
	f.add(p)
}

// settle waits until the store has written all that it can.
func (f feed) settle() {
	f.store.mu.Lock()
	writer := f.store.writer
	f.store.mu.Unlock()
	if writer != nil {
		<-writer
	}
}

// kill ends the feed without the points that it is summing up.
func (f feed) kill() {
	f.settle()
	f.store.Close()
}

func (f feed) finish() {
	for i := range f.rollups {
		f.store.add(f.rollups[i].stream, f.rollups[i].flush()...)
	}
	f.kill()
}

func read(t *testing.T, p Part, from, to int64, points uint32) *nodev1.ReadHistoryResponse {
	t.Helper()
	a, err := p.ReadHistory(t.Context(), &nodev1.ReadHistoryRequest{
		From: timestamp(from), To: timestamp(to), Points: points,
	})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// An oracle has the value of each second that has a sample.
type oracle map[int64]float64

// check compares an answer with the samples. Its steps must be no finer than what the history keeps of that time.
func (o oracle) check(t *testing.T, a *nodev1.ReadHistoryResponse) {
	t.Helper()
	start, inGap := nanos(a.Start, 0), map[int64]bool{}
	for _, g := range a.Gaps {
		for at := nanos(g.From, 0); at < nanos(g.To, 0); at += second {
			inGap[at] = true
		}
	}
	for i, samples := range a.Samples {
		var values []float64
		sum, from := 0.0, start+int64(i)*a.StepNanos
		for at := from; at < from+a.StepNanos; at += second {
			v, ok := o[at]
			if ok {
				values, sum = append(values, v), sum+v
			}
			if want := !ok && at >= nanos(a.First, 0) && at < nanos(a.Last, 0); inGap[at] != want {
				t.Fatalf("%s: in a gap: got %v, want %v", formatTime(at), inGap[at], want)
			}
		}
		if int(samples) != len(values) {
			t.Fatalf("%s, step %v: got %d samples, want %d", formatTime(from), time.Duration(a.StepNanos), samples,
				len(values))
		}
		if len(a.Series) == 0 && len(values) == 0 {
			continue
		}
		s := a.Series[0]
		got := []float64{float64(s.Min[i]), float64(s.Mean[i]), float64(s.Max[i])}
		want := []float64{math.NaN(), math.NaN(), math.NaN()}
		if len(values) > 0 {
			want = []float64{slices.Min(values), sum / float64(len(values)), slices.Max(values)}
		}
		isNear := func(a, b float64) bool { return math.Abs(a-b) < 0.01 || math.IsNaN(a) && math.IsNaN(b) }
		if !slices.EqualFunc(got, want, isNear) {
			t.Fatalf("%s, step %v: got %v, want %v", formatTime(from), time.Duration(a.StepNanos), got, want)
		}
	}
}

// TestSamples records for days, with stops, kills and pauses. Each stream must have all samples that it is to keep.
func TestSamples(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.TestOrLive(t, func(t *testing.T) {
		r, dir, o, now := rand.New(rand.NewPCG(1, 2)), t.TempDir(), oracle{}, midnight
		for range 24 {
			f := newFeed(Config{Dir: dir})
			for range 1 + r.IntN(1500) {
				o[now] = float64(r.IntN(1000))
				f.sample(now, "keeps up", o[now])
				now += second
				if r.IntN(400) == 0 {
					now += r.Int64N(30) * second
				}
			}
			f.settle()
			for _, p := range []Part{Whole{Own: f.store}, Open(Config{Dir: dir, ReadOnly: true})} {
				o.check(t, read(t, p, now-14*60*second, now, 900))
				o.check(t, read(t, p, now-5*3600*second, now, 1800))
			}
			if r.IntN(2) == 0 {
				f.kill()
			} else {
				f.finish()
			}
			now += []int64{0, 3, 400, 3 * 3600, 20 * 3600}[r.IntN(5)] * second
		}

		a := read(t, Open(Config{Dir: dir, ReadOnly: true}), midnight, now, 2000)
		o.check(t, a)
		if nanos(a.First, 0) != midnight || len(a.Warnings) > 0 || a.StepNanos < 300*second {
			t.Errorf("got a history from %v in steps of %d ns with %q", a.First.AsTime(), a.StepNanos, a.Warnings)
		}
	})
}

// TestOldTimesInFineSteps zooms into a time of which only coarse points are left.
func TestOldTimesInFineSteps(t *testing.T) {
	t.Parallel()
	f := newFeed(Config{Dir: t.TempDir()})
	for i := range int64(20) {
		f.sample(midnight+i*second, []string{"keeps up", "behind"}[i/13], float64(i))
	}
	f.sample(midnight+3600*second, "keeps up", 0)
	f.finish()

	a := read(t, f.store, midnight+5*second, midnight+25*second, 4)
	if got := fmt.Sprint(a.Samples, a.Series[0].Mean); got != "[5 5 5 0] [4.5 14.5 14.5 NaN]" {
		t.Errorf("got samples and means %s", got)
	}
	if len(a.Verdicts) != 2 || nanos(a.Verdicts[1].From, 0) != midnight+13*second {
		t.Errorf("got the verdicts %v, want behind from second 13 on", a.Verdicts)
	}
	for at, want := range map[int64]string{11: "keeps up 12", 14: "behind 19", 21: ""} {
		q := &nodev1.ReadMomentRequest{At: timestamp(midnight + at*second)}
		m, err := Whole{Own: f.store}.ReadMoment(t.Context(), q)
		if got := m.GetOverview().GetSentence(); got != want || (err != nil) != (want == "") {
			t.Errorf("second %d: got %q, %v, want %q", at, got, err, want)
		}
	}
}

// TestFlickeringVerdict must bound the verdicts of an answer, and still show where the job was mostly behind.
func TestFlickeringVerdict(t *testing.T) {
	t.Parallel()
	f := newFeed(Config{})
	for i := range int64(900) {
		f.sample(midnight+i*second, map[bool]string{true: "behind", false: "keeps up"}[(i%4 == 0) != (i >= 600)], 1)
	}
	a := read(t, f.store, midnight, midnight+900*second, 900)
	if len(a.Verdicts) < 400 {
		t.Errorf("got %d verdicts in steps of a second, want each", len(a.Verdicts))
	}
	a = read(t, f.store, midnight, midnight+900*second, 3)
	if n := len(a.Verdicts); n > 2*maxStretches+minSpans || a.Verdicts[0].Verdict != "keeps up" || len(a.Gaps) > 0 {
		t.Errorf("got %d verdicts from %v on, and the gaps %v", n, a.Verdicts[0], a.Gaps)
	}
}

func onlyFile(t *testing.T, dir, pattern string) string {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, pattern))
	if len(files) != 1 {
		t.Fatalf("got the files %v, want one", files)
	}
	return files[0]
}

// TestTornEnd cuts a segment at each byte, as a power cut may, also with zeros behind. The next process must keep the
// whole frames and append to them.
func TestTornEnd(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	source := t.TempDir()
	f, ends := newFeed(Config{Dir: source}), []int{}
	for i := range int64(3) {
		f.sample(midnight+i*second, "keeps up", float64(i+1))
		f.settle()
		b, _ := os.ReadFile(onlyFile(t, source, "1s-*"))
		ends = append(ends, len(b))
	}
	name := onlyFile(t, source, "1s-*")
	whole, _ := os.ReadFile(name)

	for cut := range len(whole) {
		dir, o := t.TempDir(), oracle{midnight + 5*second: 9}
		torn := append(bytes.Clone(whole[:cut]), make([]byte, cut%2*100)...)
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(name)), torn, 0o666); err != nil {
			t.Fatal(err)
		}
		for i, end := range ends {
			if bytes.HasPrefix(torn, whole[:end]) {
				o[midnight+int64(i)*second] = float64(i + 1)
			}
		}
		f := newFeed(Config{Dir: dir})
		f.sample(midnight+5*second, "keeps up", 9)
		f.finish()
		o.check(t, read(t, Open(Config{Dir: dir, ReadOnly: true}), midnight, midnight+10*second, 10))
	}
}

// TestDamage flips a bit in an old segment. Its rest is a gap, and the answer says why.
func TestDamage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	f := newFeed(Config{Dir: dir})
	for i := range int64(310) {
		f.sample(midnight+i*second, "keeps up", 1)
	}
	f.finish()
	name := onlyFile(t, dir, "1s-*-1.frames")
	b, _ := os.ReadFile(name)
	b[len(b)/2] ^= 4
	if err := os.WriteFile(name, b, 0o666); err != nil {
		t.Fatal(err)
	}
	a := read(t, Open(Config{Dir: dir, ReadOnly: true}), midnight, midnight+310*second, 310)
	if len(a.Gaps) != 1 || nanos(a.Gaps[0].To, 0) != midnight+300*second || len(a.Warnings) != 1 ||
		!strings.Contains(a.Warnings[0], name+" is damaged") {
		t.Errorf("got the gaps %v and the warnings %q", a.Gaps, a.Warnings)
	}
}

// TestClockSetBack must keep the samples from before, and go on with new ones.
func TestClockSetBack(t *testing.T) {
	t.Parallel()
	dir, o := t.TempDir(), oracle{}
	for _, start := range []int64{7200, 0, 7230} {
		f := newFeed(Config{Dir: dir})
		for i := range int64(30) {
			at := midnight + (start+i)*second
			o[at] = float64(start + i)
			f.sample(at, "keeps up", o[at])
		}
		f.settle()
		o.check(t, read(t, f.store, midnight+start*second, midnight+(start+30)*second, 30))
		f.finish()
	}
	o.check(t, read(t, Open(Config{Dir: dir, ReadOnly: true}), midnight+7200*second, midnight+7260*second, 6))

	now := time.Unix(0, midnight)
	for last, want := range map[int64]int64{-2: 2, -3600: 1, 3600: 1, 0: 0} {
		if got := nextPeriod(midnight+last*second, now); got.length() != want*second || got.to != midnight {
			t.Errorf("after a sample at %d s: got %v, want %d s", last, got, want)
		}
	}
}

// TestBound writes far more than a stream may keep, and then lets a month pass.
func TestBound(t *testing.T) {
	t.Parallel()
	total := int64(0)
	for _, l := range layouts {
		total += l.bytes
	}
	if total != 64<<20 {
		t.Errorf("the streams have %d bytes, and the manual says 64 MiB", total)
	}

	dir := t.TempDir()
	f, size := newFeed(Config{Dir: dir}), func() (sum int64) {
		files, _ := os.ReadDir(dir)
		for _, file := range files {
			info, _ := file.Info()
			sum += info.Size()
		}
		return sum
	}
	for i := range int64(1000) {
		f.store.add(events, record{time: midnight + i*second, data: make([]byte, 10_000)})
		f.settle()
	}
	if got, limit := size(), layouts[events].bytes; got > limit || got < limit*3/4 {
		t.Errorf("got %d bytes, want a little less than %d", got, limit)
	}
	f.store.add(events, record{time: midnight + int64(32*day), data: []byte("x")})
	f.finish()
	if size() != headerBytes+1 {
		t.Errorf("got %d bytes after a month, want one frame", size())
	}
}

// TestFailingDisk lets the disk fail, fill up or hang for a while. The store must answer meanwhile, warn once, and
// lose nothing.
func TestFailingDisk(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"fails", "is full", "hangs"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			virtual.Test(t, func(t *testing.T) { testFailingDisk(t, fault) })
		})
	}
}

func testFailingDisk(t *testing.T, fault string) {
	var (
		isBroken atomic.Bool
		log      bytes.Buffer
	)
	dir, o, mended := t.TempDir(), oracle{}, make(chan struct{})
	f := newFeed(Config{
		Dir: dir, Log: slog.New(slog.NewTextHandler(&log, nil)),
		FreeBytes: func(string) int64 {
			if isBroken.Load() && fault == "is full" {
				return Reserve - 1
			}
			return Reserve
		},
		beforeIO: func() error {
			if isBroken.Load() && fault == "hangs" {
				<-mended
			} else if isBroken.Load() && fault == "fails" {
				return syscall.EIO
			}
			return nil
		},
	})
	start := time.Now().UnixNano()
	run := func(n int) {
		for range n {
			now := time.Now()
			o[now.UnixNano()] = float64(len(o))
			f.sample(now.UnixNano(), "keeps up", o[now.UnixNano()])
			if time.Since(now) > 0 {
				t.Fatal("a sample has waited for the disk")
			}
			env.Wait(t.Context(), time.Second)
		}
	}

	run(20)
	isBroken.Store(true)
	run(60)
	for i := range 5 {
		asked := time.Now()
		a := read(t, f.store, start+20*second, start+80*second, 60)
		o.check(t, a)
		if len(a.Warnings) == 0 || i > 1 && time.Since(asked) > 0 {
			t.Errorf("query %d took %v and has the warnings %q", i, time.Since(asked), a.Warnings)
		}
	}
	isBroken.Store(false)
	close(mended)
	run(20)
	f.kill()

	a := read(t, Open(Config{Dir: dir, ReadOnly: true}), start, time.Now().UnixNano(), 300)
	o.check(t, a)
	want := map[bool]int{true: 0, false: 1}[fault == "hangs"]
	if got := strings.Count(log.String(), "\n"); got != want || len(a.Warnings) > 0 {
		t.Errorf("got the warnings %q and the log\n%s", a.Warnings, &log)
	}
}

// TestCloseOnHangingDisk must return, with a bounded queue.
func TestCloseOnHangingDisk(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		mended := make(chan struct{})
		s := Open(Config{Dir: t.TempDir(), beforeIO: func() error { <-mended; return nil }})
		for i := range int64(1000) {
			s.add(events, record{time: midnight + i*second, data: make([]byte, 10_000)})
		}
		began := time.Now()
		s.Close()
		if time.Since(began) > closeTime || s.queues[events].bytes > queueBytes {
			t.Errorf("Close took %v, and left %d bytes", time.Since(began), s.queues[events].bytes)
		}
		close(mended)
		synctest.Wait()
		if files, _ := os.ReadDir(s.Dir); len(files) > 0 {
			t.Errorf("a closed store has written %v", files)
		}
	})
}

// TestDeletedDirectory deletes the history while it is written, and then the state directory, which must stay deleted.
func TestDeletedDirectory(t *testing.T) {
	t.Parallel()
	state := filepath.Join(t.TempDir(), "state")
	dir := filepath.Join(state, "history")
	if err := os.Mkdir(state, 0o777); err != nil {
		t.Fatal(err)
	}
	f := newFeed(Config{Dir: dir})
	for i, deleted := range []string{dir, state} {
		f.sample(midnight+int64(i)*second, "keeps up", 1)
		f.settle()
		onlyFile(t, dir, "1s-*")
		if err := os.RemoveAll(deleted); err != nil {
			t.Fatal(err)
		}
	}
	f.sample(midnight+2*second, "keeps up", 1)
	f.finish()
	if _, err := os.Stat(state); err == nil {
		t.Error("the history has made the state directory again")
	}
}
