package http_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	nethttp "net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/secret"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	m.Run()
}

type event struct {
	Key, N int64
	Text   string `json:",omitempty"`
}

func keyOf(e event) string { return fmt.Sprint(e.Key) }

// A receiver stores the events of each idempotency key once.
type receiver struct {
	// before may answer in its place.
	before func(w nethttp.ResponseWriter, q *nethttp.Request, events []event) (hasAnswered bool)
	isAway atomic.Bool
	takes  time.Duration // for the answer to a request without a network

	mu      sync.Mutex
	bodies  map[string]string
	events  []event
	repeats int
	err     error
}

func (r *receiver) ServeHTTP(w nethttp.ResponseWriter, q *nethttp.Request) {
	body, err := io.ReadAll(q.Body)
	var events []event
	if err != nil || json.Unmarshal([]byte("["+strings.Trim(string(body), "[]")+"]"), &events) != nil {
		panic(nethttp.ErrAbortHandler)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.before != nil && r.before(w, q, events) {
		return
	}
	key := q.Header.Get("Idempotency-Key")
	if before, ok := r.bodies[key]; ok {
		r.repeats++
		if before != string(body) {
			r.err = fmt.Errorf("key %q was for %s, and is for %s now", key, before, body)
		}
		return
	}
	if r.bodies == nil {
		r.bodies = map[string]string{}
	}
	r.bodies[key], r.events = string(body), append(r.events, events...)
}

// RoundTrip serves a request without a network.
func (r *receiver) RoundTrip(q *nethttp.Request) (*nethttp.Response, error) {
	if r.isAway.Load() {
		return nil, errors.New("connection refused")
	}
	if q.Body == nil {
		q.Body = nethttp.NoBody
	}
	w := httptest.NewRecorder()
	r.ServeHTTP(w, q)
	if r.takes > 0 {
		select {
		case <-time.After(r.takes):
		case <-q.Context().Done():
			return nil, q.Context().Err()
		}
	}
	return w.Result(), nil
}

func (r *receiver) visible() ([]event, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.events), r.err
}

const keys = 5

// want checks that the receiver has n events of post once, and those of a key in order.
func (r *receiver) want(t *testing.T, n int) {
	t.Helper()
	events, err := r.visible()
	if err != nil || len(events) != n {
		t.Fatalf("got %d events and %v, want %d", len(events), err, n)
	}
	var counts [keys]int64
	for _, e := range events {
		if want := counts[e.Key]*keys + e.Key; e.N != want {
			t.Fatalf("key %d: got event %d, want %d", e.Key, e.N, want)
		}
		counts[e.Key]++
	}
}

var inMemory = http.Endpoint{URL: "https://receiver.test/hook"}

// post returns a flow that posts n events, ten in a second.
func (r *receiver) post(n int64, to http.Endpoint, opts ...http.PostOption) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		in := gen.Records(g, "in", n, func(i int64) event { return event{Key: i % keys, N: i} },
			gen.Splits[event](1), gen.Rate[event](10))
		byKey := dataflow.KeyBy(in, "by-key", keyOf)
		rows := dataflow.Upsert(byKey, "last", func(e event) (event, bool) { return e, true })
		out := dataflow.Map(rows.Updates(), "row", func(u dataflow.Update[string, event]) event { return u.After })
		http.PostJSON(out, "out", to, keyOf, append([]http.PostOption{http.WithTransport(r)}, opts...)...)
	}
}

type job struct {
	*actors.Job
	wait, stop func() error
}

func build(steps func(*dataflow.Graph)) *dataflow.Flow {
	return dataflow.Define("test", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) { steps(g) })
}

func start(t *testing.T, cfg actors.Config, steps func(*dataflow.Graph)) job {
	t.Helper()
	f := build(steps)
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	cfg.Fabric, cfg.Logger = fabric.Connect, slog.New(slog.DiscardHandler)
	j, err := actors.New(g, cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- j.Run(ctx) }()
	wait := sync.OnceValue(func() error { return errors.Join(<-ended, j.Close()) })
	stop := func() error { cancel(); return wait() }
	t.Cleanup(func() { _ = stop() })
	return job{j, wait, stop}
}

// slow returns a configuration with few ticks, for virtual time.
func slow(dir string) actors.Config {
	return actors.Config{
		Dir: dir, Parallelism: 2, CheckpointInterval: 2 * time.Second, Linger: time.Second, ControlPeriod: time.Second,
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

func secretFile(t *testing.T, text string) secret.Ref {
	path := filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return secret.Ref("@" + path)
}

func TestSinkKit(t *testing.T) {
	for name, option := range map[string]http.PostOption{"committed": http.Batch(7), "at once": http.AtOnce()} {
		output := func(t *testing.T) dataflowtest.Output[event] {
			r := new(receiver)
			return dataflowtest.Output[event]{
				Sink: func() dataflow.Sink[event] {
					return dataflowtest.SinkOf(t, func(s dataflow.Stream[event]) {
						http.PostJSON(s, "out", inMemory, keyOf, option, http.WithTransport(r))
					})
				},
				Visible: r.visible, Refused: []event{{Text: "\xff"}},
				Away: func() func() { r.isAway.Store(true); return func() { r.isAway.Store(false) } },
			}
		}
		record := func(i int) event { return event{N: int64(i)} }
		t.Run(name, func(t *testing.T) { dataflowtest.TestSink(t, output, record) })
		if name == "committed" {
			t.Run("rewind", func(t *testing.T) { dataflowtest.TestRewind(t, output, record) })
		}
	}
}

// TestAnswers has the receiver give an answer for five minutes.
func TestAnswers(t *testing.T) {
	long.Gate(t)
	for _, status := range []int{0, 301, 302, 307, 401, 403, 404, 408, 429, 503} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			long.Sample(t, 2)
			virtual.Test(t, func(t *testing.T) {
				back := time.Now().Add(5 * time.Minute)
				r := &receiver{before: func(w nethttp.ResponseWriter, q *nethttp.Request, _ []event) bool {
					if q.Method != "POST" {
						t.Errorf("got %s %s", q.Method, q.URL)
					}
					if time.Now().After(back) {
						return false
					}
					w.Header().Set("Location", "/login") // with 307 it is a loop
					w.WriteHeader(status)
					return true
				}}
				r.isAway.Store(status == 0)
				j := start(t, slow(""), r.post(60, inMemory))
				time.Sleep(5 * time.Minute)
				stats, want := j.Stats(), fmt.Sprint("receiver.test, which answers ", status)
				if status == 0 {
					want = "receiver.test, which does not answer"
				}
				if why := stats.Why().Checkpoint; why == nil || !strings.Contains(why.Why, want) {
					t.Errorf("why says %+v, want %q", why, want)
				}
				time.Sleep(time.Second)
				r.isAway.Store(false)
				must(t, j.wait())
				r.want(t, 60)
				if stats = j.Stats(); stats.Restarts() > 0 {
					t.Errorf("%d restarts", stats.Restarts())
				}
			})
		})
	}
}

func TestRedirectKeepsTokenAtHome(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := &receiver{before: func(w nethttp.ResponseWriter, q *nethttp.Request, _ []event) bool {
			isFirst := q.URL.Host == "receiver.test"
			if (q.Header.Get("X-Key") == "t") != isFirst || q.Referer() != "" || (q.Host == "h") != isFirst {
				t.Errorf("%s got %v", q.URL, q.Header)
			}
			if isFirst {
				w.Header().Set("Location", "https://other.test/")
				w.WriteHeader(nethttp.StatusPermanentRedirect)
			}
			return isFirst
		}}
		to := http.Endpoint{URL: string(secretFile(t, inMemory.URL)), Token: secretFile(t, "t"), TokenHeader: "X-Key"}
		must(t, start(t, slow(""), r.post(10, to, http.Header("Host", "h"))).wait())
		r.want(t, 10)
	})
}

func TestRetryAfterAndNewToken(t *testing.T) {
	for _, asDate := range []bool{false, true} {
		virtual.Test(t, func(t *testing.T) {
			to := http.Endpoint{URL: inMemory.URL, Token: secretFile(t, "old")}
			var notBefore time.Time
			r := &receiver{before: func(w nethttp.ResponseWriter, q *nethttp.Request, _ []event) bool {
				if q.Header.Get("Authorization") == "Bearer new" {
					if time.Now().Before(notBefore) {
						t.Errorf("a request came %v early", time.Until(notBefore))
					}
					return false
				}
				notBefore = time.Now().Add(time.Minute).Truncate(time.Second)
				w.Header().Set("Retry-After", "60")
				if asDate {
					w.Header().Set("Retry-After", notBefore.UTC().Format(nethttp.TimeFormat))
				}
				w.WriteHeader(nethttp.StatusUnauthorized)
				return os.WriteFile(string(to.Token[1:]), []byte("new\n"), 0o600) == nil
			}}
			must(t, start(t, slow(""), r.post(10, to, http.Concurrency(1))).wait())
			r.want(t, 10)
		})
	}
}

// TestRefused follows the remedy of a refused record, and changes the options meanwhile.
func TestRefused(t *testing.T) {
	for _, status := range []int{400, 409, 413, 422} {
		virtual.Test(t, func(t *testing.T) {
			r := &receiver{before: func(w nethttp.ResponseWriter, _ *nethttp.Request, events []event) bool {
				if len(events) > 2 {
					w.WriteHeader(nethttp.StatusRequestEntityTooLarge)
				} else if slices.ContainsFunc(events, func(e event) bool { return e.N == 29 }) {
					nethttp.Error(w, "not 29", status)
				} else {
					return false
				}
				return true
			}}
			cfg, on := slow(t.TempDir()), http.RefuseOn(409)
			wantError(t, start(t, cfg, r.post(30, inMemory, on, http.Batch(9), http.Concurrency(1))).wait(), "not 29")
			must(t, start(t, cfg, r.post(30, inMemory, on, dataflow.OnRefused(dataflow.Drop))).wait())
			r.want(t, 29)
			if r.repeats == 0 || r.repeats > 4 { // the accepted parts of one array
				t.Errorf("the second run has repeated %d requests", r.repeats)
			}
		})
	}
}

// TestStopWhileAway stops a run that sends, and one that repeats its checkpoint. Then the receiver comes back.
func TestStopWhileAway(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, cfg := new(receiver), slow(t.TempDir())
		r.isAway.Store(true)
		for range 2 {
			j := start(t, cfg, r.post(100, inMemory))
			time.Sleep(time.Minute)
			stats := j.Stats()
			if why := fmt.Sprint(stats.Failure, stats.Why().Checkpoint); !strings.Contains(why, "receiver.test") {
				t.Errorf("why says %s", why)
			}
			began := time.Now()
			if err := j.stop(); err == nil || time.Since(began) > time.Minute {
				t.Errorf("the stop has ended with %v after %v", err, time.Since(began))
			}
		}
		r.isAway.Store(false)
		must(t, start(t, cfg, r.post(100, inMemory)).wait())
		r.want(t, 100)
	})
}

// TestSlowReceiver interrupts runs long before the receiver has all of one checkpoint.
func TestSlowReceiver(t *testing.T) {
	long.Gate(t)
	const n, lanes, perSecond = 300, 3, 2
	for name, c := range map[string]struct {
		hasDisk bool
		lag     time.Duration
	}{"disk": {hasDisk: true}, "bucket": {}, "bucket behind": {lag: time.Hour}} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				r, cfg := &receiver{takes: time.Second / perSecond}, slow(t.TempDir())
				cfg.CheckpointInterval, cfg.StopTimeout = time.Minute, time.Second
				if !c.hasDisk {
					cfg.Bucket = &actors.Bucket{Store: blobtest.NewMemory(), URL: "mem://flow", Lag: c.lag}
				}
				flow := r.post(n, inMemory, http.Concurrency(lanes), http.Batch(2))
				for run := 0; ; run++ {
					if !c.hasDisk {
						cfg.Dir = t.TempDir()
					}
					j := start(t, cfg, flow)
					if run == 0 {
						time.Sleep(n / 10 * time.Second)
					}
					time.Sleep(5 * time.Second)
					if j.stop() == nil {
						if run < 2 || r.repeats > run*lanes {
							t.Errorf("%d stops have repeated %d requests", run, r.repeats)
						}
						if len(j.Stats().Counters) == 0 {
							t.Error("the last run has not counted its requests")
						}
						break
					} else if run == 20 {
						t.Fatalf("20 runs have sent %d records, and repeated %d requests", len(r.events), r.repeats)
					}
				}
				r.want(t, n)
			})
		})
	}
}

// TestProgressSurvivesKill copies the state directory while a checkpoint is sent.
func TestProgressSurvivesKill(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, cfg := &receiver{takes: 200 * time.Millisecond}, slow(t.TempDir())
		cfg.CheckpointInterval = time.Minute
		j := start(t, cfg, r.post(100, inMemory, http.Concurrency(1)))
		time.Sleep(20*time.Second + 50*time.Millisecond)
		files, atKill := filepath.Join(cfg.Dir, "connectors"), t.TempDir()
		must(t, os.CopyFS(atKill, os.DirFS(files)))
		j.Cancel()
		_ = j.wait()
		must(t, errors.Join(os.RemoveAll(files), os.CopyFS(files, os.DirFS(atKill))))

		if sent, _ := r.visible(); len(sent) < 30 {
			t.Fatalf("the first run has sent only %d records", len(sent))
		}
		must(t, start(t, cfg, r.post(100, inMemory)).wait())
		r.want(t, 100)
		if r.repeats > 6 {
			t.Errorf("%d requests came again, more than those of a second", r.repeats)
		}
	})
}

// TestCopyOfState resumes from a state directory, and then from its backup with other records.
func TestCopyOfState(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, dir, backup := new(receiver), t.TempDir(), t.TempDir()
		run := func(dir string) {
			j := start(t, slow(dir), func(g *dataflow.Graph) {
				in := gen.Records(g, "in", -1, func(int64) event { return event{Text: dir} }, gen.Rate[event](10))
				http.PostJSON(in, "out", inMemory, keyOf, http.WithTransport(r))
			})
			time.Sleep(5 * time.Second)
			must(t, j.stop())
		}
		run(dir)
		must(t, os.CopyFS(backup, os.DirFS(dir)))
		run(dir)
		run(backup)
		must(t, r.err)
	})
}

// TestLongOutage outlasts the timeouts of several checkpoints.
func TestLongOutage(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, cfg := new(receiver), slow("")
		cfg.CheckpointTimeout = 10 * time.Second
		r.isAway.Store(true)
		j := start(t, cfg, r.post(100, inMemory))
		time.Sleep(2 * time.Minute)
		r.isAway.Store(false)
		must(t, j.wait())
		r.want(t, 100)
		if stats := j.Stats(); stats.Restarts() > 0 {
			t.Errorf("%d restarts", stats.Restarts())
		}
	})
}

func TestTroubleNamesReceiverAtOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, cfg := new(receiver), slow("")
		r.isAway.Store(true)
		cfg.CheckpointInterval = time.Minute
		j := start(t, cfg, r.post(-1, inMemory))
		time.Sleep(70 * time.Second)
		if got := j.Stats().Troubles; len(got) != 1 || !strings.Contains(got[0].What, "receiver.test") {
			t.Errorf("got the troubles %+v", got)
		}
	})
}

func TestOrderThroughMoves(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		calls := 0
		r := &receiver{before: func(w nethttp.ResponseWriter, _ *nethttp.Request, _ []event) bool {
			calls++
			if calls%7 == 0 {
				w.WriteHeader(nethttp.StatusBadGateway)
			}
			return calls%7 == 0
		}}
		cfg := slow("")
		cfg.Hosts = 2
		j := start(t, cfg, r.post(600, inMemory))
		for _, parallelism := range []int{3, 1, 4} {
			time.Sleep(5 * time.Second)
			_, err := j.Rescale(t.Context(), parallelism)
			must(t, err)
		}
		must(t, j.wait())
		r.want(t, 600)
	})
}

func TestMistakes(t *testing.T) {
	r := new(receiver)
	read := func(l http.Listener, opts ...dataflow.ReadOption[hook]) func(*dataflow.Graph) {
		return func(g *dataflow.Graph) { dataflowtest.Collect(http.ReadJSON(g, "in", l, opts...), "out") }
	}
	const local = "localhost:8090"
	for want, steps := range map[string]func(*dataflow.Graph){
		"want https://":       r.post(1, http.Endpoint{URL: "receiver.test"}),
		"has credentials":     r.post(1, http.Endpoint{URL: "https://a:b@receiver.test"}),
		"option Batch":        r.post(1, inMemory, http.Batch(0)),
		"option Header":       r.post(1, inMemory, http.Header("A", "b\r\nC: d")),
		"mix up":              r.post(1, inMemory, dataflow.Parallelism(3)),
		"option Route":        r.post(1, inMemory, http.Route(func(string) http.Target { return http.Target{} })),
		"option RateLimit: 0": r.post(1, inMemory, http.RateLimit(0, time.Second)),
		"remove AtOnce":       r.post(1, inMemory, http.RateLimit(1, time.Second), http.AtOnce()),
		"option Judge":        r.post(1, inMemory, http.Judge(nil)),
		"want a directory":    r.post(1, inMemory, http.DeadLetters("")),
		"OAuth needs":         r.post(1, http.Endpoint{URL: inMemory.URL, ClientID: "a"}),
		"without a Secret":    read(http.Listener{Address: local}, http.From[event](http.Stripe())),
		"needs a Token":       read(http.Listener{Address: local, User: "a"}),
		"TokenHeader":         read(http.Listener{Address: local, TokenHeader: "X"}),
		"want 200 to 299":     read(http.Listener{Address: local, Status: 302}),
		"want HOST:PORT":      read(http.Listener{}),
		"set Secret or Token": read(http.Listener{Address: ":8090"}),
		"needs a Secret":      read(http.Listener{Address: "localhost:8090", SignatureHeader: "X"}),
	} {
		f := build(steps)
		_, err := f.Build(f.Params())
		wantError(t, err, want)
	}
	err := start(t, slow(""), r.post(1, http.Endpoint{URL: inMemory.URL, Secret: secretFile(t, "no key")})).wait()
	wantError(t, err, "want whsec_")
}
