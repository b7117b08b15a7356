package http_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"math/rand/v2"
	nethttp "net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

type feed struct {
	n    int
	rate float64
	pad  int
	step string
}

func (f feed) events(g *dataflow.Graph) dataflow.Stream[event] {
	text := strings.Repeat("x", f.pad)
	in := gen.Records(g, "in", -1, func(i int64) event { return event{i % keys, i, text} },
		gen.Splits[event](1), gen.Rate[event](f.rate))
	return dataflow.Filter(in, "first", func(e event) bool { return e.N < int64(f.n) })
}

func (f feed) to(r nethttp.RoundTripper, opts ...http.PostOption) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		http.PostJSON(f.events(g), f.step, inMemory, keyOf, append(opts, http.WithTransport(r))...)
	}
}

// small takes ten seconds, and fills several segments.
var small = feed{n: 100, rate: 10, pad: 500, step: "out"}

func single(t *testing.T) actors.Config {
	cfg := slow(t.TempDir())
	cfg.Parallelism = 1
	return cfg
}

func awayReceiver() *receiver {
	r := new(receiver)
	r.isAway.Store(true)
	return r
}

func (j job) gauge(name string) float64 {
	return j.Stats().Gauges[stats.CounterKey{Step: "out", Name: name}]
}

// runFor runs a flow for some time, and stops it.
func runFor(t *testing.T, d time.Duration, cfg actors.Config, steps func(*dataflow.Graph)) error {
	j := start(t, cfg, steps)
	time.Sleep(d)
	return j.stop()
}

func dirBucket(t *testing.T) *actors.Bucket {
	u := &url.URL{Scheme: "file", Path: filepath.ToSlash(t.TempDir())}
	store, err := blob.OpenDir(u)
	must(t, err)
	return &actors.Bucket{Store: store, URL: u.String()}
}

// A cheapStore also gets the commits between checkpoints.
type cheapStore struct{ blob.Store }

func (cheapStore) CommitCost() operator.CommitCost { return operator.Cheap }

func spilled(t *testing.T, cfg actors.Config) []string {
	names, err := filepath.Glob(filepath.Join(cfg.Dir, "connectors/%spill/*"))
	must(t, err)
	if cfg.Bucket != nil {
		for o, err := range cfg.Bucket.Store.List(t.Context(), "spill/") {
			must(t, err)
			names = append(names, o.Name)
		}
	}
	return names
}

func TestBacklogHoldsUpNothing(t *testing.T) {
	for name, c := range map[string]struct {
		isAway  bool
		takes   time.Duration
		repeats int // of requests that a stop has cut off
	}{"away": {isAway: true}, "slow": {takes: 900 * time.Millisecond}, "hangs": {takes: time.Hour, repeats: 2 * keys}} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				r, other := &receiver{takes: c.takes}, new(receiver)
				r.isAway.Store(c.isAway)
				cfg := actors.Config{Dir: t.TempDir(), Parallelism: 1, CommitGap: 20 * time.Millisecond}
				flow := func(g *dataflow.Graph) {
					in := small.events(g)
					http.PostJSON(in, "out", inMemory, keyOf, http.WithTransport(r))
					http.PostJSON(in, "other", inMemory, keyOf, http.WithTransport(other))
				}
				read := 0
				for range 2 {
					j := start(t, cfg, flow)
					time.Sleep(4*time.Second + 70*time.Millisecond)
					s := j.Stats()
					if s.Total().Read < 30 || j.gauge("unsent_messages") < 10 || c.isAway != (len(s.Troubles) == 1) {
						t.Errorf("read %d, gauges %v, troubles %v", s.Total().Read, s.Gauges, s.Troubles)
					}
					other.want(t, read+int(s.Total().Read))
					began := time.Now()
					if err := j.stop(); err != nil || time.Since(began) > 1500*time.Millisecond {
						t.Fatalf("the stop has ended with %v after %v", err, time.Since(began))
					}
					read = len(other.events)
				}
				r.isAway.Store(false)
				r.takes = 0
				must(t, runFor(t, 3*time.Second, cfg, flow))
				r.want(t, small.n)
				if r.repeats != c.repeats || other.repeats > 0 || len(spilled(t, cfg)) > 0 {
					t.Errorf("got %d and %d repeats, and the files %q", r.repeats, other.repeats, spilled(t, cfg))
				}
			})
		})
	}
}

// failOn returns a receiver that answers 500 to one event.
func failOn(n *atomic.Int64) *receiver {
	return &receiver{before: func(w nethttp.ResponseWriter, _ *nethttp.Request, events []event) bool {
		for _, e := range events {
			if e.N == n.Load() {
				w.WriteHeader(nethttp.StatusInternalServerError)
				return true
			}
		}
		return false
	}}
}

func TestFailingRecordHoldsBackItsKey(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var bad atomic.Int64
		r, cfg := failOn(&bad), single(t)
		for range 2 {
			must(t, runFor(t, 7*time.Second, cfg, small.to(r, http.Concurrency(2))))
		}
		r.want(t, small.n-small.n/keys)

		j := start(t, cfg, small.to(r))
		time.Sleep(time.Second)
		j.Drain()
		time.AfterFunc(time.Minute, func() { bad.Store(-1) })
		must(t, j.wait())
		r.want(t, small.n)
		must(t, start(t, cfg, small.to(r)).wait())
		if r.repeats > 0 {
			t.Errorf("%d requests came again", r.repeats)
		}
	})
}

// TestBacklogThroughFailures draws stops, kills, lost directories, faults of the receiver and changes of the options.
func TestBacklogThroughFailures(t *testing.T) {
	for seed := range uint64(long.Cases(3, 6, 150)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				var bad atomic.Int64
				random, r, cfg := rand.New(rand.NewPCG(seed, 0)), failOn(&bad), single(t)
				f := feed{n: 600, rate: 20, pad: random.IntN(2000), step: "out"}
				cfg.CommitGap = time.Duration(random.IntN(2)) * 200 * time.Millisecond
				isCheap := random.IntN(2) == 0
				for run := range 10 {
					if seed%3 > 0 && run == int(seed%4) {
						cfg.Bucket = dirBucket(t)
						cfg.Bucket.Lag = time.Duration(seed%3-1) * time.Hour
						if isCheap {
							cfg.Bucket.Store = cheapStore{cfg.Bucket.Store}
						}
					}
					bad.Store(int64(len(r.events) + random.IntN(40)))
					r.isAway.Store(random.IntN(3) == 0)
					r.takes = time.Duration(random.IntN(300)) * time.Millisecond
					j := start(t, cfg, f.to(r, http.Batch(1+2*random.IntN(2)), http.Concurrency(1+random.IntN(4))))
					time.Sleep(time.Duration(100+random.IntN(7000)) * time.Millisecond)

					isKilled := random.IntN(2) == 0
					if isKilled {
						j.Cancel()
					}
					if err := j.stop(); err != nil && !errors.Is(err, actors.ErrCanceled) {
						t.Fatal(err)
					}
					if cfg.Bucket != nil && (cfg.Bucket.Lag == 0 || !isKilled) && random.IntN(3) > 0 {
						cfg.Dir = t.TempDir()
					} else if isKilled && random.IntN(2) == 0 { // as in a power cut
						must(t, os.RemoveAll(filepath.Join(cfg.Dir, "connectors/out")))
					}
				}
				bad.Store(-1)
				r.isAway.Store(false)
				r.takes = 0
				j := start(t, cfg, f.to(r))
				time.Sleep(45 * time.Second)
				if left := spilled(t, cfg); len(left) > 0 {
					t.Errorf("%q are left", left)
				}
				must(t, j.stop())
				r.want(t, f.n)
			})
		})
	}
}

// TestFullBacklog also loses the directory while a commit waits for room.
func TestFullBacklog(t *testing.T) {
	long.Gate(t)
	virtual.Test(t, func(t *testing.T) {
		r, cfg, f := awayReceiver(), single(t), feed{n: 150, rate: 10, pad: 256 << 10, step: "out"}
		cfg.Bucket, cfg.CommitGap = dirBucket(t), 200*time.Millisecond
		cfg.Bucket.Store = cheapStore{cfg.Bucket.Store}
		j := start(t, cfg, f.to(r))
		time.Sleep(time.Minute)
		s := j.Stats()
		if size := j.gauge("unsent_bytes"); size < 16<<20 || size > 17<<20 || s.Total().Read >= int64(f.n) {
			t.Errorf("the backlog has %v bytes after %d records", size, s.Total().Read)
		}
		why := fmt.Sprint(s.Why().Checkpoint)
		if !strings.Contains(why, "receiver.test") || !strings.Contains(why, "full") {
			t.Errorf("why says %s", why)
		}
		if err := j.stop(); !errors.Is(err, actors.ErrUnfinished) {
			t.Errorf("the stop has ended with %v", err)
		}
		r.isAway.Store(false)
		cfg.Dir, cfg.StopTimeout, r.takes = t.TempDir(), time.Second, 3*time.Second
		if err := runFor(t, 10*time.Second, cfg, f.to(r)); !errors.Is(err, actors.ErrUnfinished) {
			t.Errorf("the stop behind a slow receiver has ended with %v", err)
		}
		cfg.Dir, r.takes = t.TempDir(), 0
		must(t, runFor(t, 20*time.Second, cfg, f.to(r)))
		r.want(t, f.n)
	})
}

// TestBacklogOfSpilledPieces writes 10 MiB between two barriers.
func TestBacklogOfSpilledPieces(t *testing.T) {
	long.Gate(t)
	virtual.Test(t, func(t *testing.T) {
		r, cfg, f := awayReceiver(), single(t), feed{n: 40, rate: 10, pad: 256 << 10, step: "out"}
		cfg.Bucket, cfg.CheckpointInterval = dirBucket(t), -1
		j := start(t, cfg, f.to(r))
		time.Sleep(10 * time.Second)
		_, err := j.Savepoint(t.Context(), "")
		must(t, err)
		j.Cancel()
		_ = j.wait()
		if j.Stats().Counters[stats.CounterKey{Step: "out", Name: "spilled_bytes"}] == 0 {
			t.Error("nothing was spilled")
		}
		for _, isAway := range []bool{true, false} {
			r.isAway.Store(isAway)
			cfg.Dir = t.TempDir()
			must(t, runFor(t, time.Second, cfg, f.to(r)))
		}
		r.want(t, f.n)
		if left := spilled(t, cfg); len(left) > 0 {
			t.Errorf("%q are left", left)
		}
	})
}

// A lineSource reads a channel. It is its own reader.
type lineSource struct {
	lines chan string
	read  int
}

func (*lineSource) Grows() bool      { return false }
func (*lineSource) Replayable() bool { return true }
func (*lineSource) Close() error     { return nil }
func (s *lineSource) Offset() []byte { return fmt.Append(nil, s.read) }

func (*lineSource) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "lines"}}, nil
}

func (s *lineSource) Open(context.Context, operator.Split, []byte) (dataflow.Reader[string], error) {
	return s, nil
}

func (s *lineSource) Read(ctx context.Context, in *operator.Intake[string]) error {
	select {
	case line := <-s.lines:
		in.Append(line, 0)
		s.read++
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestBacklogCostFollowsChange(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, cfg, store := awayReceiver(), single(t), blobtest.NewMemory()
		in := &lineSource{lines: make(chan string, 1000)}
		cfg.Bucket, cfg.SkipUnchanged = &actors.Bucket{Store: store, URL: "mem://flow"}, true
		start(t, cfg, func(g *dataflow.Graph) {
			lines := dataflow.Read(g, "in", in)
			http.PostJSON(lines, "out", inMemory, func(string) string { return "" }, http.WithTransport(r))
		})
		costOf := func(lines int) int64 {
			before := store.Bytes(blobtest.Put)
			for range lines {
				in.lines <- strings.Repeat("x", 1000)
			}
			time.Sleep(20 * time.Second)
			return store.Bytes(blobtest.Put) - before
		}
		if many, one, none := costOf(1000), costOf(1), costOf(0); many > 2.5e6 || one < 1e3 || one > 2e4 || none > 0 {
			t.Errorf("1 MB, 1 kB and no input have put %d, %d and %d bytes", many, one, none)
		}
	})
}

func TestBacklogOfTemporaryState(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, cfg := awayReceiver(), single(t)
		cfg.Dir = ""
		if err := runFor(t, 5*time.Second, cfg, small.to(r)); !errors.Is(err, actors.ErrUnfinished) {
			t.Errorf("a stop that loses records has ended with %v", err)
		}
		time.AfterFunc(18*time.Second, func() { r.isAway.Store(false) })
		must(t, runFor(t, 15*time.Second, cfg, small.to(r)))
		r.want(t, small.n)
	})
}

func TestBacklogOfChangedFlow(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, cfg, renamed := awayReceiver(), single(t), small
		renamed.step = "hooks"
		without := func(g *dataflow.Graph) { dataflowtest.Collect(small.events(g), "other") }
		cfg.Bucket = dirBucket(t)
		must(t, runFor(t, 15*time.Second, cfg, small.to(r)))

		r.isAway.Store(false)
		local := cfg
		for _, cfg.Dir = range []string{t.TempDir(), local.Dir} {
			wantError(t, runFor(t, time.Second, cfg, without), "no longer has the step")
			wantError(t, runFor(t, time.Second, cfg, renamed.to(r)), "Alias")
			wantError(t, runFor(t, time.Second, cfg, small.to(r, http.AtOnce())), "unsent records")
		}
		local.Bucket = nil
		wantError(t, runFor(t, time.Second, local, small.to(r)), "-copies-url")

		must(t, runFor(t, time.Second, cfg, renamed.to(r, dataflow.Alias("out"))))
		r.want(t, small.n)
		must(t, runFor(t, time.Second, cfg, without))
	})
}

// TestStandbyWithoutSink checks a flow that lacks the sink while the earlier one runs.
func TestStandbyWithoutSink(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, cfg := new(receiver), single(t)
		cfg.Bucket = dirBucket(t)
		cfg.Bucket.IsLeased = true
		start(t, cfg, small.to(r))
		f := build(func(g *dataflow.Graph) { dataflowtest.Collect(small.events(g), "other") })
		g, err := f.Build(f.Params())
		must(t, err)
		cfg.Dir = t.TempDir()
		for _, isAway := range []bool{false, true} {
			r.isAway.Store(isAway)
			time.Sleep(5500 * time.Millisecond)
			if _, err := actors.Resume(g, cfg); (err != nil) != isAway {
				t.Errorf("receiver is away: %t; got %v", isAway, err)
			}
		}
	})
}

func TestHostsSendBacklogOfOneProcess(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, cfg := awayReceiver(), single(t)
		cfg.Bucket = dirBucket(t)
		must(t, runFor(t, 7*time.Second, cfg, small.to(r)))
		r.isAway.Store(false)
		cfg.Dir, cfg.Hosts = t.TempDir(), 2
		must(t, runFor(t, 7*time.Second, cfg, small.to(r)))
		r.want(t, small.n)
	})
}

// TestBacklogGoesBack resumes from a checkpoint of which a part has been sent and deleted since, and from a savepoint
// without any segments.
func TestBacklogGoesBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, cfg := awayReceiver(), single(t)
		cfg.Retain, r.takes = 100, time.Second
		j := start(t, cfg, small.to(r))
		time.Sleep(15 * time.Second)
		savepoint, err := j.Savepoint(t.Context(), "")
		must(t, err)
		before := len(spilled(t, cfg))
		r.isAway.Store(false)
		time.Sleep(15 * time.Second)
		must(t, j.stop())
		if left := len(spilled(t, cfg)); left == 0 || left == before {
			t.Fatalf("%d of %d segments are left", left, before)
		}

		cfg.From, r.takes = savepoint-1, 0
		wantError(t, runFor(t, time.Second, cfg, small.to(r)), "-allow-repeats")
		consenting := cfg
		consenting.Consent.Repeats = true
		must(t, runFor(t, time.Second, consenting, small.to(r)))
		r.want(t, small.n)

		cfg.From, r = savepoint, new(receiver)
		must(t, os.RemoveAll(filepath.Join(cfg.Dir, "connectors")))
		must(t, runFor(t, time.Second, cfg, small.to(r, http.AllowRepeats())))
		r.want(t, small.n)
	})
}

// A sleeper is the bucket and the network of a process that is paused at one of its requests to the bucket.
type sleeper struct {
	blob.Store
	receiver   *receiver
	left       atomic.Int64 // requests until the pause
	isCounting atomic.Bool  // from the recovery of the sink on
	awake      chan struct{}
}

func (s *sleeper) pass(n int64) {
	if s.isCounting.Load() && s.left.Add(-n) < 0 {
		<-s.awake
	}
}

func (s *sleeper) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	s.pass(1)
	return s.Store.Put(context.WithoutCancel(ctx), name, body, size)
}

func (s *sleeper) Delete(ctx context.Context, names []string) error {
	s.pass(1)
	return s.Store.Delete(context.WithoutCancel(ctx), names)
}

func (s *sleeper) List(ctx context.Context, prefix string) iter.Seq2[blob.Object, error] {
	if strings.HasPrefix(prefix, "spill/") {
		s.isCounting.Store(true)
	}
	s.pass(1)
	return s.Store.List(ctx, prefix)
}

func (s *sleeper) RoundTrip(q *nethttp.Request) (*nethttp.Response, error) {
	s.pass(0)
	return s.receiver.RoundTrip(q)
}

// TestPausedLeader wakes a process while its successor has a backlog, which a third one must then send.
func TestPausedLeader(t *testing.T) {
	for request := 0; request < 60; request += long.Cases(21, 11, 1) {
		t.Run(fmt.Sprint(request), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				r, cfg, f := &receiver{takes: 800 * time.Millisecond}, single(t), small
				f.n, cfg.Bucket = 300, dirBucket(t)
				s := &sleeper{Store: cfg.Bucket.Store, receiver: r, awake: make(chan struct{})}
				s.left.Store(int64(request))
				first := single(t)
				first.Bucket = &actors.Bucket{Store: s, URL: cfg.Bucket.URL}
				if request%2 == 1 {
					first.Bucket.Store, first.CommitGap = cheapStore{s}, 500*time.Millisecond
				}
				old := start(t, first, f.to(s))
				for s.left.Load() >= 0 {
					time.Sleep(time.Second)
				}

				j := start(t, cfg, f.to(awayReceiver()))
				time.Sleep(7 * time.Second)
				close(s.awake)
				if err := old.wait(); !errors.Is(err, remote.ErrFenced) {
					t.Errorf("the old process has ended with %v", err)
				}
				j.Cancel()
				_ = j.wait()
				cfg.Dir, r.takes = t.TempDir(), 0
				must(t, runFor(t, 35*time.Second, cfg, f.to(r)))
				r.want(t, f.n)
				if left := spilled(t, cfg); len(left) > 0 {
					t.Errorf("%q are left", left)
				}
			})
		})
	}
}

// TestReplacedProcessStopsSending has no checkpoint that would notice the fence.
func TestReplacedProcessStopsSending(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, cfg := awayReceiver(), single(t)
		cfg.Bucket, cfg.CheckpointInterval = dirBucket(t), -1
		must(t, runFor(t, 5*time.Second, cfg, small.to(r)))
		old := start(t, cfg, small.to(r))
		time.Sleep(time.Second)
		cfg.Dir = t.TempDir()
		start(t, cfg, small.to(awayReceiver()))
		time.Sleep(1100 * time.Millisecond)
		r.isAway.Store(false)
		time.Sleep(10 * time.Second)
		r.want(t, 0)
		if err := old.stop(); !errors.Is(err, remote.ErrFenced) {
			t.Errorf("the old process has ended with %v", err)
		}
	})
}

// TestUnsentOutputIsVerified damages and removes a segment of the backlog that a stop has left.
func TestUnsentOutputIsVerified(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cfg := single(t)
		must(t, runFor(t, 8*time.Second, cfg, small.to(awayReceiver())))
		owner, all, err := snapshot.ReadManifests(cfg.Dir)
		must(t, err)
		m, unsent := all[len(all)-1], actors.Unsent{Dir: cfg.Dir, State: owner.ID}
		must(t, unsent.Verify(t.Context(), m, true))
		if (actors.Unsent{}).Verify(t.Context(), m, true) == nil {
			t.Error("an archive passes without the segments")
		}

		segment := spilled(t, cfg)[0]
		must(t, os.WriteFile(segment, []byte("damaged"), 0o600))
		if err := unsent.Verify(t.Context(), m, false); !strings.Contains(fmt.Sprint(err), "checksum is wrong") {
			t.Errorf("with a damaged segment: got %v", err)
		}
		must(t, os.Remove(segment))
		must(t, unsent.Verify(t.Context(), m, false)) // a later checkpoint may have deleted it
		if err := unsent.Verify(t.Context(), m, true); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("without a segment: got %v", err)
		}
	})
}

func TestUnsentOutputIsVerifiedInBucket(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cfg := single(t)
		cfg.Bucket = dirBucket(t)
		must(t, runFor(t, 8*time.Second, cfg, small.to(awayReceiver())))
		b := remote.New(cfg.Bucket.Store, cfg.Bucket.URL, slog.New(slog.DiscardHandler))
		survey, err := b.Survey(t.Context())
		must(t, err)
		m, err := b.LastCommit(t.Context(), survey)
		must(t, err)
		must(t, actors.Unsent{Bucket: b}.Verify(t.Context(), m, true))
		must(t, actors.Unsent{Dir: cfg.Dir}.Verify(t.Context(), m, true)) // the directory need not have the segments

		must(t, cfg.Bucket.Store.Delete(t.Context(), spilled(t, cfg)[:1]))
		if err := (actors.Unsent{Bucket: b}).Verify(t.Context(), m, true); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("without a segment: got %v", err)
		}
	})
}
