package cluster_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.opentelemetry.io/otel"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// sumParams are the parameters of the flow sums. Some could be no flags.
type sumParams struct {
	Count int64  `default:"-1"`
	Keys  int64  `default:"3" want:"more than 0"`
	State string // names the step that has the sums
	See   func(c *dataflow.Context[int64, int64], n int64) error
}

type seer struct{ p sumParams }

func (s seer) Process(c *dataflow.Context[int64, int64], n int64) error {
	c.Emit(n)
	if s.p.See == nil {
		return nil
	}
	return s.p.See(c, n)
}

// A total is a row of the table totals. JSON would lose its sum.
type total struct {
	Count int64
	Sum   int64 `json:"-"`
}

// sums adds up the numbers from 0 on, by their remainder.
var sums = dataflow.Define("sums", dataflow.ExactlyOnce, defineSums)

func defineSums(g *dataflow.Graph, p sumParams) {
	rest := func(n int64) int64 { return n % p.Keys }
	numbers := gen.Sequence(g, "numbers", p.Count, gen.Rate[int64](50), gen.Splits[int64](1))
	seen := dataflow.Process(dataflow.KeyBy(numbers, "by-rest", rest), "see", func() seer { return seer{p} })
	both := agg.Of2(agg.Count[int64](), agg.Sum(func(n int64) int64 { return n }),
		func(count, sum int64) total { return total{count, sum} })
	dataflow.Serve(dataflow.Fold(dataflow.KeyBy(seen, "again", rest), cmp.Or(p.State, "sum"), both), "totals")
}

// start starts the flow sums with frequent checkpoints. Stop stops it and returns its error.
func start(t *testing.T, params any, c cluster.Config) (job *cluster.Job, stop func() error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	c.Interval, c.StopTimeout = 200*time.Millisecond, time.Minute
	job, err := cluster.Start(ctx, sums, params, c)
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	stop = func() error { cancel(); return job.Wait() }
	t.Cleanup(func() { _ = stop() })
	return job, stop
}

// awaitCount waits until the key 0 has more than some numbers, and returns how many. Their sum must be that of the
// first multiples of keys.
func awaitCount(t *testing.T, job *cluster.Job, keys, above int64) int64 {
	t.Helper()
	for tick := time.Tick(20 * time.Millisecond); ; <-tick {
		var got total
		_, err := job.Row(t.Context(), "totals", int64(0), &got)
		if err != nil && !strings.Contains(err.Error(), "ask again") || got.Sum != keys*got.Count*(got.Count-1)/2 {
			t.Fatalf("multiples of %d: got %+v, %v", keys, got, err)
		}
		if got.Count > above {
			return got.Count
		}
	}
}

// ask sends a request such as "GET /why" to a handler. Headers are pairs of a name and a value.
func ask(h http.Handler, request string, headers ...string) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(request, " ")
	w, req := httptest.NewRecorder(), httptest.NewRequest(method, target, strings.NewReader("{}"))
	req.Header.Set("Content-Type", "application/json")
	for pair := range slices.Chunk(headers, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	h.ServeHTTP(w, req)
	return w
}

func scrape(r prometheus.Gatherer) string {
	return ask(promhttp.HandlerFor(r, promhttp.HandlerOpts{}), "GET /").Body.String()
}

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("no %s in:\n%s", part, text)
		}
	}
}

// A logBuffer collects JSON records.
type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func (l *logBuffer) logger() *slog.Logger { return slog.New(slog.NewJSONHandler(l, nil)) }

// TestStartAgain stops, resumes and drains a flow. Virtual time ends only if no goroutine is left.
func TestStartAgain(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		var logs logBuffer
		registry := prometheus.NewPedanticRegistry()
		c := cluster.Config{State: t.TempDir(), Registerer: registry, Logger: logs.logger()}
		job, stop := start(t, nil, c)
		first := awaitCount(t, job, 3, 0)
		saved, err := job.Savepoint(t.Context(), "june")
		if err != nil {
			t.Fatal(err)
		}
		wantAll(t, scrape(registry), `flyball_job_phase{flow="sums",job_name="sums",phase="running"} 1`,
			"\nflyball_build_info{goversion=", `flyball_processing_latency_seconds{flow="sums",job_name="sums"}`,
			`flyball_step_info{flow="sums",job_name="sums",step="see",vertex="see → again"} 1`,
			`flyball_task_records_in_total{flow="sums",job_name="sums",step="see → again",subtask="0"}`)
		if err := stop(); err != nil || scrape(registry) != "" {
			t.Fatalf("after the stop: %v, and the metrics\n%s", err, scrape(registry))
		}
		if _, err := job.Row(t.Context(), "totals", int64(0), new(total)); !errors.Is(err, cluster.ErrUnavailable) {
			t.Errorf("a row after the stop: %v", err)
		}
		wantAll(t, ask(job.Handler(), "POST /node.v1.NodeService/GetJob").Body.String(), "STATE_STOPPED")
		for _, method := range []string{"AdminService/ListCheckpoints", "ConsoleService/GetOverview"} {
			if w := ask(job.Handler(), "POST /node.v1."+method); w.Code != http.StatusOK {
				t.Errorf("%s after the stop: %d %s", method, w.Code, w.Body)
			}
		}

		c.From, c.Parallelism = saved, 2
		job, _ = start(t, nil, c)
		awaitCount(t, job, 3, first+5)
		wantAll(t, scrape(registry), `subtask="1"`)
		if err := job.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.From = 0
		if job, _ = start(t, nil, c); job.Wait() != nil {
			t.Errorf("a flow that is finished: %v", job.Wait())
		}
		wantAll(t, logs.String(), `"job":"sums","flow":"sums","event":"start","guarantee":"exactly-once"`,
			fmt.Sprintf(`"event":"restore","checkpoint":%d,`, saved), `"event":"end","outcome":"stopped"`,
			`"event":"end","outcome":"ended"`, `"records_read":`, "nothing was left to do")
	})
}

// TestJobsDoNotDisturbEachOther runs one flow three times with one registry and one log. One job fails, and one is
// stopped.
func TestJobsDoNotDisturbEachOther(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		var logs logBuffer
		registry, mux := prometheus.NewRegistry(), http.NewServeMux()
		config := func(name string) cluster.Config {
			return cluster.Config{
				Name: name, State: t.TempDir(), Registerer: registry, Logger: logs.logger(), RestartAttempts: -1,
			}
		}
		a, _ := start(t, sumParams{Count: -1, Keys: 2}, config("a"))
		b, _ := start(t, sumParams{Count: -1, Keys: 5}, config("b"))
		mux.Handle("/a/", a.Handler())
		mux.Handle("/b/", b.Handler())
		twin := config("a")
		if _, err := cluster.Start(t.Context(), sums, nil, twin); !strings.Contains(fmt.Sprint(err), "Config.Name") {
			t.Errorf("two jobs with one name: %v", err)
		}

		twin.Name = "c" // the refusal has released the directory
		broken, breaks := errors.New("broken at postgres://app:hunter2@db/shop"), make(chan struct{})
		c, _ := start(t, sumParams{Count: -1, Keys: 1, See: func(c *dataflow.Context[int64, int64], _ int64) error {
			select {
			case <-breaks:
				c.Logger().Info("giving up")
				return broken
			default:
				return nil
			}
		}}, twin)
		wantAll(t, scrape(registry), `job_name="a"`, `job_name="b"`, `job_name="c"`)
		close(breaks)
		if err := c.Wait(); !errors.Is(err, broken) || strings.Contains(err.Error()+logs.String(), "hunter2") {
			t.Errorf("got %v, and the log\n%s", err, &logs)
		}
		wantAll(t, logs.String(), `"msg":"giving up","job":"c","flow":"sums","step":"see","subtask":0}`)

		awaitCount(t, a, 2, awaitCount(t, a, 2, 0))
		if w := ask(mux, "POST /a/stop"); w.Code != http.StatusOK || a.Wait() != nil {
			t.Errorf("stop: %d %s, %v", w.Code, w.Body, a.Wait())
		}
		awaitCount(t, b, 5, awaitCount(t, b, 5, 0))
		left := scrape(registry)
		wantAll(t, left, `flyball_restarts_total{flow="sums",job_name="b"} 0`)
		wantAll(t, ask(mux, "GET /b/").Body.String(), "<title>b ")
		if own := ask(mux, "POST /b/node.v1.NodeService/ReadLogs").Body.String(); strings.Contains(own, "giving up") ||
			strings.Contains(left, `job_name="a"`) || !strings.Contains(left, `job_name="c"`) { // c has failed
			t.Errorf("job b has the log %s, and the registry\n%s", own, left)
		}
	})
}

func TestStartRefuses(t *testing.T) {
	for _, c := range []struct {
		params any
		config cluster.Config
		want   string
	}{
		{Params{}, cluster.Config{}, "have the type cluster_test.sumParams, not cluster_test.Params"},
		{&sumParams{}, cluster.Config{}, "not *cluster_test.sumParams"},
		{sumParams{}, cluster.Config{}, `parameter Keys is "0": want more than 0; cluster.SetDefaults`},
		{nil, cluster.Config{Name: "a/\xff"}, "Config.Name is"},
		{nil, cluster.Config{Parallelism: -1}, "Config.Parallelism is -1: want more than 0"},
		{nil, cluster.Config{Memory: 512}, "Config.Memory is 512: want a size"},
		{nil, cluster.Config{Inspect: "yes"}, "Config.Inspect is yes: want on or off"},
		{nil, cluster.Config{From: 3}, "a flag is the field of Config"},
		{nil, cluster.Config{Disk: 1 << 30}, "-memory"},
		{nil, cluster.Config{Governor: "none", Interval: cluster.AutoInterval}, "chooses the interval"},
		{nil, cluster.Config{CopiesURL: "s3://b/p"}, "or cluster.Config"},
		{nil, cluster.Config{Token: "t", ViewToken: "t"}, "a flag is the field of Config"},
		{sumParams{Keys: 1, State: "see"}, cluster.Config{}, `"see"`},
	} {
		_, err := cluster.Start(t.Context(), sums, c.params, c.config)
		wantAll(t, fmt.Sprint(err), `start flow "sums": `, c.want)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := cluster.Start(ended, sums, nil, cluster.Config{}); !errors.Is(err, context.Canceled) {
		t.Errorf("with a context that has ended: %v", err)
	}
}

// TestUsersTextStays passes text that looks like advice through the log and an error.
func TestUsersTextStays(t *testing.T) {
	const text = "price + (-balance); go test -timeout 30s; } in cluster.Options"
	virtual.TestOrLive(t, func(t *testing.T) {
		var logged bytes.Buffer
		params := sumParams{Count: 1, Keys: 1, See: func(c *dataflow.Context[int64, int64], _ int64) error {
			c.Logger().Warn(text, "remedy", text, "err", errors.New(text))
			return operator.Permanent(errors.New(text))
		}}
		job, err := cluster.Start(t.Context(), sums, params, cluster.Config{
			Logger: slog.New(slog.NewTextHandler(&logged, nil)),
		})
		if err == nil {
			err = job.Wait()
		}
		quoted := `="` + text + `"`
		wantAll(t, logged.String(), "msg"+quoted, "remedy"+quoted, "err"+quoted)
		wantAll(t, fmt.Sprint(err), text, "For cluster.Start, -state is Config.State.")
	})
}

// TestStartRefusesState follows the remedy for a step that has lost its state.
func TestStartRefusesState(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		c := cluster.Config{State: t.TempDir(), Registerer: prometheus.NewRegistry()}
		job, stop := start(t, nil, c)
		awaitCount(t, job, 3, 0)
		if _, err := cluster.Start(t.Context(), sums, nil, c); err == nil {
			t.Fatal("two jobs have one state directory")
		}
		if err := stop(); err != nil {
			t.Fatal(err)
		}

		renamed := sumParams{Count: -1, Keys: 3, State: "other"}
		_, err := cluster.Start(t.Context(), sums, renamed, c)
		wantAll(t, fmt.Sprint(err), `"sum"`, "-drop-state is Config.DropState", `dataflow.Removed(g, "sum")`)
		c.DropState = true
		job, _ = start(t, renamed, c)

		for want, args := range map[string][3]any{
			"serves totals":                  {"sums", int64(0), new(total)},
			"have the type int64, not int":   {"totals", 0, new(total)},
			"*cluster_test.total, not a *in": {"totals", int64(0), new(int)},
			"the pointer to the row is nil":  {"totals", int64(0), (*total)(nil)},
		} {
			_, err := job.Row(t.Context(), args[0].(string), args[1], args[2])
			wantAll(t, fmt.Sprint(err), want)
		}
	})
}

// A broker is a source without splits, whose service may be away.
type broker struct{ isAway bool }

func (b broker) Start(context.Context, operator.Site) error {
	if b.isAway {
		return operator.Unavailable(errors.New("the broker is away"))
	}
	return nil
}

func (broker) Splits(context.Context) ([]operator.Split, error) { return nil, nil }
func (broker) Grows() bool                                      { return true }
func (broker) Replayable() bool                                 { return true }

func (broker) Open(context.Context, operator.Split, []byte) (dataflow.Reader[int], error) {
	return nil, errors.New("there are no splits")
}

// TestStartWhileServiceIsAway refuses a new job, whose address may be wrong. One that resumes does not hold up the
// start of the service.
func TestStartWhileServiceIsAway(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		flow := dataflow.Define("reads", dataflow.BestEffort, func(g *dataflow.Graph, b broker) {
			dataflow.Read[int](g, "broker", b)
		})
		c := cluster.Config{State: t.TempDir(), CopiesURL: platform.FileURL(t.TempDir())}
		_, err := cluster.Start(t.Context(), flow, broker{isAway: true}, c)
		wantAll(t, fmt.Sprint(err), "the broker is away")

		for _, b := range []broker{{isAway: false}, {isAway: true}} {
			ctx, stop := context.WithCancel(t.Context())
			job, err := cluster.Start(ctx, flow, b, c)
			if err != nil {
				t.Fatal(err)
			}
			ready := ask(job.Handler(), "GET /readyz")
			stop()
			if err := job.Wait(); (err != nil) != b.isAway || (ready.Code != http.StatusOK) != b.isAway {
				t.Errorf("%+v: /readyz has %d %s, and the job ends with %v", b, ready.Code, ready.Body, err)
			}
		}
	})
}

// processSettings describes what belongs to the process.
func processSettings() string {
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(percent)
	flags := 0
	flag.VisitAll(func(*flag.Flag) { flags++ })
	return fmt.Sprintf("GOGC %d, limit %d, %d flags, slog %p, log %p %d, otel %p %p %p, metrics %v",
		percent[0].Value.Uint64(), debug.SetMemoryLimit(-1), flags, slog.Default(), log.Writer(), log.Flags(),
		otel.GetTracerProvider(), otel.GetMeterProvider(), otel.GetTextMapPropagator(),
		strings.Contains(scrape(prometheus.DefaultGatherer), "flyball"))
}

// TestStartLeavesProcessAlone runs a flow whose memory goal is half of the service's heap.
func TestStartLeavesProcessAlone(t *testing.T) {
	const goal = 128 << 20
	heap := make([]byte, 2*goal)
	defer runtime.KeepAlive(heap)
	runtime.GC()
	t.Setenv("FLYBALL_PARALLELISM", "wrong")
	t.Setenv("FLYBALL_KEYS", "wrong")
	out, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer func(stderr *os.File) { os.Stderr = stderr; log.SetOutput(stderr); out.Close() }(os.Stderr)
	os.Stderr = out
	log.SetOutput(out)

	before := processSettings()
	job, stop := start(t, nil, cluster.Config{Memory: goal})
	awaitCount(t, job, 3, awaitCount(t, job, 3, 0))
	if during := processSettings(); during != before {
		t.Errorf("the process had\n%s\nand has\n%s", before, during)
	}
	if status := ask(job.Handler(), "POST /node.v1.StatusService/GetStatus").Body.String(); memoryOf(t, status) > goal {
		t.Errorf("the job counts the service's heap: %s", status)
	}
	if code := ask(http.DefaultServeMux, "GET /debug/pprof/").Code; code != http.StatusNotFound {
		t.Errorf("the default mux answers for profiles with %d", code)
	}
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1)
	wantAll(t, profile.String(), `{"flow":"sums", "subtask":"0", "vertex":"see → again"}`)

	err = stop()
	if printed, _ := os.ReadFile(out.Name()); err != nil || len(printed) > 0 {
		t.Errorf("the job has ended with %v, and has printed %s", err, printed)
	}

	// On request the goal is that of the process.
	job, err = cluster.Start(t.Context(), sums, nil, cluster.Config{Memory: goal, ControlGC: true})
	if err == nil {
		err = job.Wait()
	}
	wantAll(t, fmt.Sprint(err), "the process needs", "a higher goal (-memory)")
}

// memoryOf returns the memory in the JSON of a status.
func memoryOf(t *testing.T, status string) int64 {
	t.Helper()
	var a struct {
		Status struct {
			Stats struct {
				Process struct{ Memory json.Number }
			}
		}
	}
	if err := json.Unmarshal([]byte(status), &a); err != nil {
		t.Fatal(err)
	}
	bytes, _ := a.Status.Stats.Process.Memory.Int64() // 0 before the first sample
	return bytes
}

func TestStartNamesIntervalAgainstCommits(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		var logged bytes.Buffer
		job, err := cluster.Start(t.Context(), sums, sumParams{Count: 1, Keys: 1}, cluster.Config{
			Interval: 10 * time.Second, Logger: slog.New(slog.NewTextHandler(&logged, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := job.Wait(); err != nil {
			t.Fatal(err)
		}
		wantAll(t, logged.String(), "output is committed only at checkpoints, every 10s, because -interval is set")
	})
}
