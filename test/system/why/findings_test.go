//go:build system

package why

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

type click struct {
	N  int
	At time.Time
}

// A feed has a split for each name, which brings a click each second. Change may alter a click, or leave it out.
type feed struct {
	names  []string
	change func(split string, c *click) bool
}

func (f feed) Grows() bool      { return true }
func (f feed) Endless() bool    { return true }
func (f feed) Replayable() bool { return true }

func (f feed) DescribeSplit(s operator.Split, _ []byte) (name, position string) {
	return "in/" + s.ID, ""
}

func (f feed) Splits(context.Context) (all []operator.Split, _ error) {
	for _, name := range f.names {
		all = append(all, operator.Split{ID: name})
	}
	return all, nil
}

func (f feed) Open(_ context.Context, s operator.Split, offset []byte) (dataflow.Reader[click], error) {
	n, _ := strconv.Atoi(string(offset))
	return &feedReader{f, s.ID, n}, nil
}

type feedReader struct {
	feed
	split string
	n     int
}

func (r *feedReader) Offset() []byte { return []byte(strconv.Itoa(r.n)) }
func (r *feedReader) Close() error   { return nil }

func (r *feedReader) Read(ctx context.Context, in *operator.Intake[click]) error {
	for {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return ctx.Err()
		}
		r.n++
		if c := (click{r.n, time.Now()}); r.change == nil || r.change(r.split, &c) {
			in.Append(c, operator.MinTimestamp)
			return nil
		}
	}
}

// A scene builds the flow of a run. Its problem is there unless the user has followed the remedy.
type scene struct {
	*dataflow.Graph
	isFixed bool
	over    <-chan struct{} // is closed when code that hangs must return
	out     *dataflowtest.Collected[int]
}

// hang does not return.
func (s scene) hang(c click) {
	if !s.isFixed && c.N == 3 {
		<-s.over
	}
}

// read adds a source. It gets the options once the problem is fixed.
func (s scene) read(name string, f feed, remedy ...dataflow.ReadOption[click]) dataflow.Stream[click] {
	opts := []dataflow.ReadOption[click]{dataflow.EventTime(func(c click) time.Time { return c.At }, time.Second)}
	if s.isFixed {
		opts = append(opts, remedy...)
	}
	return dataflow.Read(s.Graph, name, f, opts...)
}

func byParity(in dataflow.Stream[click]) dataflow.Keyed[int, click] {
	return dataflow.KeyBy(in, "by-parity", func(c click) int { return c.N % 2 })
}

func zerosOf[T any](all dataflow.Stream[T]) dataflow.Stream[int] {
	return dataflow.Map(all, "zeros", func(T) int { return 0 })
}

func write[T any](s scene, results dataflow.Stream[T]) {
	dataflow.Write(dataflow.Map(results, "zero", func(T) int { return 0 }), "out", s.out.Sink())
}

func (s scene) countEach(size time.Duration, in dataflow.Stream[click]) {
	write(s, dataflow.Aggregate(dataflow.Window(byParity(in), window.Tumbling(size)), "count", agg.Count[click]()))
}

var (
	east, west, both = []string{"east"}, []string{"west"}, []string{"east", "west"}
	idle             = dataflow.Idle[click](5 * time.Second)
)

func westEnds(split string, c *click) bool { return split != "west" || c.N < 4 }

// A looper sets a timer that sets itself again.
type looper struct{ scene }

func (looper) Process(c *dataflow.Context[int, int], v click) error {
	c.SetTimer(v.At)
	return nil
}

func (l looper) OnTimer(c *dataflow.Context[int, int], at time.Time) error {
	c.Emit(0)
	select {
	case <-l.over:
	case <-time.After(10 * time.Millisecond):
		if !l.isFixed {
			c.SetTimer(at.Add(time.Nanosecond))
		}
	}
	return nil
}

// A reminder sets one timer for tomorrow.
type reminder struct {
	scene
	at dataflow.Value[time.Time]
}

func (r *reminder) Process(c *dataflow.Context[int, click], v click) error {
	c.Emit(v)
	at, isSet, err := r.at.Lookup(c)
	if isSet && r.isFixed {
		c.DeleteProcessingTimer(at)
		c.SetTimer(at)
	}
	if err != nil || v.N != 1 {
		return err
	}
	c.SetProcessingTimer(v.At.Add(24 * time.Hour))
	return r.at.Set(c, v.At.Add(24*time.Hour))
}

func (*reminder) OnTimer(*dataflow.Context[int, click], time.Time) error           { return nil }
func (*reminder) OnProcessingTimer(*dataflow.Context[int, click], time.Time) error { return nil }

// countLatest counts the clicks that Latest releases.
func (s scene) countLatest(every time.Duration) {
	clicks := s.read("clicks", feed{east, nil})
	latest := dataflow.Latest(clicks, "latest", func(c click) int { return c.N }, dataflow.Every(every))
	s.countEach(time.Second, latest)
}

// A hungSink does not open.
type hungSink struct {
	dataflow.Sink[int]
	scene scene
}

func (s hungSink) Open(ctx context.Context, p operator.Place) (dataflow.Writer[int], error) {
	s.scene.hang(click{N: 3})
	return s.Sink.Open(ctx, p)
}

// A hoarder keeps a MiB for each click.
type hoarder struct{ text dataflow.Value[string] }

func (h *hoarder) Process(c *dataflow.Context[int, int], _ click) error {
	return h.text.Set(c, strings.Repeat("x", 1<<20))
}

var problems = []struct {
	name  string
	kind  stats.Kind // 0 for a healthy job
	says  []string   // in the title, the evidence or the remedy
	build func(s scene)
	fix   func(cfg *actors.Config)
}{
	{name: "silent split", kind: stats.SilentSplit,
		says:  []string{`"in/west" of "clicks" has had no record for 2`, `"count" waits for it with`, "dataflow.Idle"},
		build: func(s scene) { s.countEach(time.Second, s.read("clicks", feed{both, westEnds}, idle)) }},
	{name: "empty split", kind: stats.SilentSplit, says: []string{`"in/west"`, "no watermark yet"},
		build: func(s scene) {
			isEast := func(id string, _ *click) bool { return id == "east" }
			s.countEach(time.Second, s.read("clicks", feed{both, isEast}, idle))
		}},
	{name: "silent source behind a union", kind: stats.SilentSplit, says: []string{`split of "b" holds`},
		build: func(s scene) {
			a, b := s.read("a", feed{east, nil}), s.read("b", feed{west, westEnds}, idle)
			s.countEach(time.Second, dataflow.Union(a, "all", b))
		}},
	{name: "constant time", kind: stats.FrozenTime, says: []string{"dataflow.EventTime"}, build: func(s scene) {
		s.countEach(time.Second, s.read("clicks", feed{east, func(_ string, c *click) bool {
			if !s.isFixed {
				c.At = time.Unix(1, 0)
			}
			return true
		}}))
	}},
	{name: "seconds as milliseconds", kind: stats.FrozenTime, says: []string{"the unit"}, build: func(s scene) {
		s.countEach(time.Second, s.read("clicks", feed{east, func(_ string, c *click) bool {
			if !s.isFixed {
				c.At = time.UnixMilli(c.At.Unix())
			}
			return true
		}}))
	}},
	{name: "split without times", kind: stats.FrozenTime, says: []string{`"in/west"`}, build: func(s scene) {
		all := dataflow.Read(s.Graph, "clicks", feed{both, func(id string, c *click) bool {
			if id == "west" && !s.isFixed {
				c.N = 0
			}
			return true
		}})
		valid := dataflow.Filter(all, "valid", func(c click) bool { return c.N > 0 })
		s.countEach(time.Second, dataflow.Retime(valid, "times", func(c click) time.Time { return c.At }, 0))
	}},
	{name: "future", kind: stats.WatermarkAhead, says: []string{"is 2h30m ahead", `"in/east"`, "MaxAhead", "-lower-w"},
		build: func(s scene) {
			s.countEach(time.Second, s.read("clicks", feed{east, func(_ string, c *click) bool {
				if c.N == 3 {
					c.At = c.At.Add(150 * time.Minute)
				}
				return true
			}}, dataflow.MaxAhead[click](time.Minute)))
		}, fix: func(cfg *actors.Config) { cfg.LowerWatermarks = time.Now() }},
	{name: "all late", kind: stats.AllDropped, says: []string{`too late for "count"`, "-lower-watermarks"},
		build: func(s scene) {
			s.countEach(time.Second, s.read("clicks", feed{east, func(_ string, c *click) bool {
				if c.N != 3 { // a replay, with one click of today
					c.At = c.At.AddDate(-1, 0, 0)
				}
				return true
			}}))
		}, fix: func(cfg *actors.Config) { cfg.LowerWatermarks = time.Now().AddDate(-1, 0, 0) }},
	{name: "hung step", kind: stats.Hung, says: []string{`"score" is stuck`, "(chan receive) at findings_test.go:"},
		build: func(s scene) {
			score := func(c click) int { s.hang(c); return 0 }
			write(s, dataflow.Map(s.read("clicks", feed{east, nil}), "score", score))
		}},
	{name: "hung reader", kind: stats.Hung, says: []string{`a reader of "clicks"`, "why.scene.hang"},
		build: func(s scene) {
			write(s, dataflow.Read(s.Graph, "clicks", feed{east, nil}, dataflow.EventTime(func(c click) time.Time {
				s.hang(c)
				return c.At
			}, 0)))
		}},
	{name: "sink that does not open", kind: stats.Hung, says: []string{`the sink "out" is stuck`},
		build: func(s scene) {
			zeros := dataflow.Map(s.read("clicks", feed{east, nil}), "zero", func(click) int { return 0 })
			dataflow.Write(zeros, "out", hungSink{s.out.Sink(), s})
		}},
	{name: "hung call", kind: stats.HungCall, says: []string{`"ask" calls does not answer`, "why.scene.hang"},
		build: func(s scene) {
			answers, _ := dataflow.Call(s.read("clicks", feed{east, nil}), "ask",
				func(_ context.Context, c click) (int, error) { s.hang(c); return 0, nil })
			write(s, answers)
		}},
	{name: "timer loop", kind: stats.Hung, says: []string{`"loop" is stuck in its timers`}, build: func(s scene) {
		clicks := byParity(s.read("clicks", feed{east, nil}))
		write(s, dataflow.Process(clicks, "loop", func() *looper { return &looper{s} }))
	}},
	{name: "restarts", kind: stats.RecurringRestarts, says: []string{"within 15m", "The panic is at findings_test.go:"},
		build: func(s scene) {
			calls := 0
			write(s, dataflow.Map(s.read("clicks", feed{east, nil}), "score", func(click) int {
				if calls++; calls%5 == 0 && !s.isFixed {
					panic("out of luck")
				}
				return 0
			}))
		}},
	{name: "processing timer", kind: stats.HeldWatermark,
		says: []string{`"remind" holds`, "processing timer", "SetTimer"},
		build: func(s scene) {
			all := dataflow.KeyBy(s.read("clicks", feed{east, nil}), "all", func(click) int { return 0 })
			s.countEach(time.Second, dataflow.Process(all, "remind", func() *reminder {
				return &reminder{s, dataflow.NewValue[time.Time]("at")}
			}))
		}},
	{name: "late release", kind: stats.HeldWatermark, says: []string{`"latest" holds`, "dataflow.Every"},
		build: func(s scene) {
			every := time.Hour
			if s.isFixed {
				every = time.Second
			}
			s.countLatest(every)
		}},
	{name: "failing calls", kind: stats.AllDropped, says: []string{`all calls of "ask" fail`}, build: func(s scene) {
		answers, failed := dataflow.Call(s.read("clicks", feed{east, nil}), "ask",
			func(context.Context, click) (int, error) {
				if s.isFixed {
					return 0, nil
				}
				return 0, operator.Permanent(errors.New("no such account"))
			})
		write(s, dataflow.Union(answers, "both", zerosOf(failed)))
	}},
	{name: "dead letters", kind: stats.AllDropped, says: []string{`"clicks" leaves all its input out`, "Records"},
		build: func(s scene) {
			write(s, dataflow.Read(s.Graph, "clicks", feed{east, nil}, dataflow.OnError[click](dataflow.Drop),
				dataflow.EventTime(func(c click) time.Time { return map[bool]time.Time{true: c.At}[s.isFixed] }, 0)))
		}},
	{name: "release within a minute", build: func(s scene) { s.countLatest(time.Minute) }},
	{name: "nearly all duplicates", build: func(s scene) {
		write(s, dataflow.Dedupe(byParity(s.read("clicks", feed{both, nil})), "once", time.Hour))
	}},
	{name: "idle monthly window", build: func(s scene) {
		s.countEach(30*24*time.Hour, s.read("clicks", feed{west, westEnds}))
	}},
	{name: "long window", build: func(s scene) { s.countEach(24*time.Hour, s.read("clicks", feed{both, westEnds})) }},
	{name: "no input", build: func(s scene) {
		ends := map[string]int{"east": 4, "west": 7}
		s.countEach(time.Second, s.read("clicks", feed{both, func(id string, c *click) bool { return c.N < ends[id] }}))
	}},
	{name: "slow motion with results", build: func(s scene) {
		slowly := dataflow.EventTime(func(c click) time.Time { return time.UnixMilli(c.At.Unix()) }, 0)
		s.countEach(time.Millisecond, dataflow.Read(s.Graph, "clicks", feed{east, nil}, slowly))
	}},
	{name: "filter", build: func(s scene) {
		none := func(click) bool { return false }
		s.countEach(time.Second, dataflow.Filter(s.read("clicks", feed{both, nil}), "none", none))
	}},
}

// logText is the log of a job.
type logText struct {
	sync.Mutex
	text string
}

func (l *logText) Write(b []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	l.text += string(b)
	return len(b), nil
}

// A config has what outlives a run.
type config struct {
	actors.Config
	out *dataflowtest.Collected[int]
}

func newConfig(cfg actors.Config) config { return config{cfg, dataflowtest.NewCollected[int]()} }

// observe runs a flow for some time, in which nobody asks for its stats. It returns the stats at the end, with the
// findings that are no notes, and the log.
func observe(
	t *testing.T, cfg config, d time.Duration, isFixed bool, build func(scene),
) (s stats.Job, found []stats.Finding, log string) {
	over, text := make(chan struct{}), &logText{}
	g, err := dataflow.Define("j", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		build(scene{g, isFixed, over, cfg.out})
	}).Build(&struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	cfg.Fabric, cfg.CheckpointInterval = fabric.Connect, 4*time.Second
	cfg.ControlPeriod = 200 * time.Millisecond
	cfg.Logger = slog.New(slog.NewTextHandler(text, &slog.HandlerOptions{Level: slog.LevelWarn}))
	job, err := actors.New(g, cfg.Config)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- job.Run(t.Context()) }()
	time.Sleep(d)

	s = job.Stats()
	s.Process, s.Processes = stats.Process{Machine: -1}, nil // CPU times are real
	for i := range s.Tasks {
		s.Tasks[i].Lately.Readers = 0
	}
	for _, f := range s.Judge(stats.Record{}).Findings {
		if f.Severity > stats.Note && f.Name != string(stats.DiskLimit) { // the disk is real, too
			found = append(found, f)
		}
	}
	close(over)
	job.Cancel()
	if err := errors.Join(<-done, job.Close()); !errors.Is(err, actors.ErrCanceled) {
		t.Errorf("the run has ended with %v", err)
	}
	return s, found, text.text
}

func wantFirst(t *testing.T, s stats.Job, found []stats.Finding, log string, kind stats.Kind, says ...string) {
	t.Helper()
	if len(found) == 0 {
		t.Fatalf("the job is called well; its past is %+v", s.Past)
	}
	w := s.Words(found[0])
	t.Logf("%+v", w)
	if found[0].Kind != kind || !strings.Contains(log, "remedy="+strconv.Quote(w.Remedy)) {
		t.Errorf("got the kind %d, want %d first, and its remedy in the log:\n%s", found[0].Kind, kind, log)
	}
	for _, text := range says {
		if !strings.Contains(w.Title+w.Evidence+w.Remedy, text) {
			t.Errorf("the finding lacks %q", text)
		}
	}
}

func wantNone(t *testing.T, s stats.Job, found []stats.Finding) {
	t.Helper()
	for _, f := range found {
		t.Errorf("a healthy job has the finding %+v", s.Words(f))
	}
}

// TestFindings plants a problem in the first four seconds of a job on two hosts. It must be found within 30 seconds,
// and be gone when the job has resumed with the remedy.
func TestFindings(t *testing.T) {
	for _, p := range problems {
		t.Run(p.name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				cfg := newConfig(actors.Config{Dir: t.TempDir(), Hosts: 2, Parallelism: 2, StoreBytes: 16 << 20})
				s, found, log := observe(t, cfg, 29500*time.Millisecond, false, p.build)
				if p.kind != 0 {
					wantFirst(t, s, found, log, p.kind, p.says...)
					if p.fix != nil {
						p.fix(&cfg.Config)
					}
					s, found, _ = observe(t, cfg, 25*time.Second, true, p.build)
				}
				wantNone(t, s, found)
			})
		})
	}
}

// TestStateNearsLimit compares the time left with the known growth, and follows the remedy.
func TestStateNearsLimit(t *testing.T) {
	build := func(s scene) {
		all := dataflow.KeyBy(s.read("clicks", feed{east, nil}), "by-n", func(c click) int { return c.N })
		write(s, dataflow.Process(all, "keep", func() *hoarder { return &hoarder{dataflow.NewValue[string]("text")} }))
	}
	virtual.Test(t, func(t *testing.T) {
		cfg := newConfig(actors.Config{Dir: t.TempDir()})
		cfg.Goals.Memory = 140 << 20
		probe, _, _ := observe(t, newConfig(actors.Config{Goals: cfg.Goals}), 1500*time.Millisecond, false, build)
		size := probe.Rooms[0].Used + probe.Rooms[0].Free
		s, found, log := observe(t, cfg, time.Duration(size>>20-2)*time.Second, false, build)
		wantFirst(t, s, found, log, stats.NearLimit, `most in "keep"`, "the job stops in ", "-memory", "-disk")
		if r := s.Rooms[0]; r.Growth < 0.8*(1<<20) || r.Growth > 1.2*(1<<20) {
			t.Errorf("got %+v, want a MiB a second", r)
		}
		cfg.Goals.Memory *= 2
		s, found, _ = observe(t, cfg, 5*time.Second, true, build)
		wantNone(t, s, found)
	})
}
