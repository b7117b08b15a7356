package cluster_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A ring has the parameters of the flow rings. Record i sets the row of key i % Keys, or deletes it if 7 divides i.
type ring struct {
	Keys, Records int64
	Rate          float64
	Padding       int // bytes in each row
	IsListable    bool
	FailAt        *atomic.Int64 // the record that fails once
}

type ringRow struct {
	Number  int64
	Padding string
}

type ringUpdate = cluster.TableUpdate[int64, ringRow]

var rings = dataflow.Define("rings", dataflow.ExactlyOnce, func(g *dataflow.Graph, p ring) {
	numbers := gen.Sequence(g, "numbers", p.Records, gen.Rate[int64](p.Rate), gen.Splits[int64](1))
	byKey := dataflow.KeyBy(numbers, "by-key", func(i int64) int64 { return i % p.Keys })
	rows := dataflow.Upsert(byKey, "rows", func(i int64) (ringRow, bool) {
		if p.FailAt != nil && i > 0 && p.FailAt.CompareAndSwap(i, 0) {
			panic("planted")
		}
		return ringRow{i, strings.Repeat("x", p.Padding)}, i%7 != 0
	})
	var opts []dataflow.Option
	if p.IsListable {
		opts = append(opts, dataflow.Listable())
	}
	dataflow.Serve(rows, "ring", opts...)
})

// tableAfter returns the numbers in the table after some records.
func (p ring) tableAfter(records int64) map[int64]int64 {
	table := map[int64]int64{}
	for i := max(0, records-p.Keys); i < records; i++ {
		if i%7 != 0 {
			table[i%p.Keys] = i
		}
	}
	return table
}

// startFlow starts a job that ends with the test, or when stop is called.
func startFlow(t *testing.T, f *dataflow.Flow, params any, c cluster.Config) (job *cluster.Job, stop func()) {
	t.Helper()
	if c.State == "" {
		c.State = t.TempDir()
	}
	ctx, cancel := context.WithCancel(t.Context())
	job, err := cluster.Start(ctx, f, params, c)
	if err != nil {
		t.Fatal(err)
	}
	stop = func() {
		cancel()
		if err := job.Wait(); err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(stop)
	return job, stop
}

// A ringCopy is a client's copy of the table. It fails the test if that is wrong at a commit.
type ringCopy struct {
	ring
	t              *testing.T
	rows           map[int64]int64
	starts, marks  int
	commit         uint64
	latest         int64 // number in the table at that commit
	changedInLists int   // rows that have come twice before a mark
}

func (c *ringCopy) apply(u ringUpdate) {
	c.t.Helper()
	if u.Start {
		c.rows, c.starts = map[int64]int64{}, c.starts+1
	}
	for _, change := range u.Changes {
		if _, has := c.rows[change.Key]; has && c.marks < c.starts {
			c.changedInLists++
		}
		c.rows[change.Key] = change.Row.Number
		if change.Deleted {
			delete(c.rows, change.Key)
		}
	}
	if u.Commit == 0 {
		return
	}
	latest := int64(-1)
	for _, n := range c.rows {
		latest = max(latest, n)
	}
	isRight := maps.Equal(c.rows, c.tableAfter(latest+1)) ||
		(latest+1)%7 == 0 && maps.Equal(c.rows, c.tableAfter(latest+2))
	if !isRight || u.Commit < c.commit || c.marks > 0 && latest < c.latest {
		c.t.Fatalf("commit %d has %d rows up to number %d, after commit %d up to %d; right: %v", u.Commit, len(c.rows),
			latest, c.commit, c.latest, isRight)
	}
	c.commit, c.latest, c.marks = u.Commit, latest, c.starts
}

// follow applies updates until the copy has a number at a commit, and returns the error that ends the stream before.
func (c *ringCopy) follow(stream iter.Seq2[ringUpdate, error], until int64) error {
	c.t.Helper()
	for u, err := range stream {
		if err != nil {
			return err
		}
		c.apply(u)
		if u.Commit != 0 && c.latest >= until {
			break
		}
	}
	return nil
}

func watchRing(t *testing.T, job *cluster.Job) iter.Seq2[ringUpdate, error] {
	return job.Watch[int64, ringRow](t.Context(), "ring")
}

// slowly pauses after each update that has no commit, or after all.
func slowly(stream iter.Seq2[ringUpdate, error], pause time.Duration, always bool) iter.Seq2[ringUpdate, error] {
	return func(yield func(ringUpdate, error) bool) {
		for u, err := range stream {
			if !yield(u, err) {
				return
			}
			if always || u.Commit == 0 {
				<-time.After(pause)
			}
		}
	}
}

func TestWatchMixesRowsAndChanges(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := ring{Keys: 5000, Records: -1, Rate: 5000, IsListable: true}
		job, _ := startFlow(t, rings, p, cluster.Config{Parallelism: 3})
		if err := (&ringCopy{ring: p, t: t}).follow(watchRing(t, job), p.Keys); err != nil {
			t.Fatal(err)
		}
		c := &ringCopy{ring: p, t: t}
		err := c.follow(slowly(watchRing(t, job), 20*time.Millisecond, false), 2*p.Keys)
		if err != nil || c.starts != 1 || c.changedInLists == 0 {
			t.Errorf("%d starts, %d rows changed during the listing, error %v", c.starts, c.changedInLists, err)
		}
	})
}

// The tasks have no rows yet when the client asks, so its first rows come as changes.
func TestWatchFromTheFirstStart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		job, _ := startFlow(t, serveEach([]string{"a"}, func(string) int { return 1 }), nil, cluster.Config{
			Interval: time.Minute, Parallelism: 2,
		})
		var clients sync.WaitGroup
		for _, path := range []string{"/watch/each?once", "/watch/each/a?once"} {
			clients.Go(func() {
				got := ask(job.Handler(), "GET "+path).Body.String()
				if !strings.Contains(got, `{"key":"a","row":1}`) || !strings.Contains(got, `"commit":1}`) {
					t.Errorf("%s: got %s", path, got)
				}
			})
		}
		clients.Wait()
	})
}

func TestWatchThroughRestartToTheEnd(t *testing.T) {
	virtual.TestOrLive(t, func(t *testing.T) {
		p := ring{Keys: 50, Records: 1000, Rate: 500, IsListable: true, FailAt: new(atomic.Int64)}
		job, _ := startFlow(t, rings, p, cluster.Config{Parallelism: 2})
		c := &ringCopy{ring: p, t: t}
		var end error
		for u, err := range watchRing(t, job) {
			if end = err; end == nil {
				c.apply(u)
			}
			if c.marks == 1 && u.Commit != 0 {
				p.FailAt.CompareAndSwap(0, c.latest+100)
			} else if c.starts == 2 {
				p.FailAt.Store(-1)
			}
		}
		if !errors.Is(end, cluster.ErrUnavailable) || c.starts < 2 || !maps.Equal(c.rows, p.tableAfter(p.Records)) {
			t.Errorf("%d starts, the last row is %d, error %v", c.starts, c.latest, end)
		}
	})
}

// firstError returns the error that ends a stream, or nil at its first commit.
func firstError[K comparable, V any](stream iter.Seq2[cluster.TableUpdate[K, V], error]) error {
	for u, err := range stream {
		if err != nil || u.Commit != 0 {
			return err
		}
	}
	return errors.New("the stream has ended without an error")
}

func checkError(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("got the error %v, want one with %q", err, words)
	}
}

func TestWatchNeedsConsent(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p, c := ring{Keys: 10, Records: -1, Rate: 100}, cluster.Config{State: t.TempDir(), ReadToken: "read"}
		job, stop := startFlow(t, rings, p, c)
		list := func() *httptest.ResponseRecorder {
			return ask(job.Handler(), "GET /watch/ring?once", "Authorization", "Bearer read")
		}
		const remedy = "watch one key, or give dataflow.Serve the option dataflow.Listable"
		checkError(t, firstError(watchRing(t, job)), remedy)
		if w := list(); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), remedy) {
			t.Errorf("got %d %s", w.Code, w.Body)
		}
		var got []int64 // 0 for no row
		for u, err := range job.WatchKey[int64, ringRow](t.Context(), "ring", 3) {
			if err != nil || u.Commit == 0 || len(u.Changes) > 1 {
				t.Fatalf("got %v, error %v", u, err)
			}
			for _, change := range u.Changes {
				got = append(got, change.Row.Number)
			}
			if len(got) == 8 {
				break
			}
		}
		if want := "[3 13 23 33 43 53 0 73]"; fmt.Sprint(got) != want {
			t.Errorf("key 3 had the numbers %v, want %s", got, want)
		}

		stop()
		p.IsListable = true
		job, stop = startFlow(t, rings, p, c)
		resumed := &ringCopy{ring: p, t: t}
		if err := resumed.follow(watchRing(t, job), 0); err != nil || resumed.latest < 73 {
			t.Errorf("with the option the table has rows up to %d, error %v", resumed.latest, err)
		}
		if w := list(); w.Code != http.StatusOK || strings.Count(w.Body.String(), `"commit"`) != 1 {
			t.Errorf("got %d %s", w.Code, w.Body)
		}
		if w := ask(job.Handler(), "GET /watch/ring?once"); w.Code != http.StatusUnauthorized {
			t.Errorf("without a token: got %d %s", w.Code, w.Body)
		}
		stop()
		if w := list(); w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "connect again") {
			t.Errorf("after the job: got %d %s", w.Code, w.Body)
		}
	})
}

func TestWatchRefusals(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		job, stop := startFlow(t, rings, ring{Keys: 10, Records: -1, Rate: 100, IsListable: true}, cluster.Config{})
		checkError(t, firstError(job.Watch[int, ringRow](t.Context(), "ring")), "has keys of type int64")
		checkError(t, firstError(job.Watch[int64, ringRow](t.Context(), "rows")), "serves ring")
		for request, want := range map[string]int{
			"GET /watch/rows": 404, "GET /jobs/other/watch/ring": 404, "GET /watch/ring/three": 400,
			"GET /watch/ring/": 400, "GET /watch/ring?key=1&key=2": 400, "GET /watch/ring?once=perhaps": 400,
			"GET /watch/ring/%ff": 400, "POST /watch/ring": 405, "HEAD /watch/ring": 200,
			"GET /jobs/rings/watch/ring/3?once=true": 200,
		} {
			if w := ask(job.Handler(), request); w.Code != want {
				t.Errorf("%s: got %d %s, want %d", request, w.Code, w.Body, want)
			}
		}

		ctx, cancel := context.WithCancel(t.Context())
		var end error
		for _, end = range job.Watch[int64, ringRow](ctx, "ring") {
			cancel()
		}
		cancel()
		if end != context.Canceled {
			t.Errorf("a canceled stream ends with %v", end)
		}
		stop()
		if err := firstError(watchRing(t, job)); !errors.Is(err, cluster.ErrUnavailable) {
			t.Errorf("after the job: got %v", err)
		}
	})
}

// These are the routes of the guide.
func TestWatchThroughSingleRoutes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		job, _ := startFlow(t, rings, ring{Keys: 10, Records: -1, Rate: 100, IsListable: true}, cluster.Config{})
		mux := http.NewServeMux()
		mux.Handle("GET /watch/ring", job.Handler())
		mux.Handle("GET /watch/ring/{key}", job.Handler())
		for path, want := range map[string]int{"ring?once": 200, "ring/1?once": 200, "metrics": 404, "ring/": 404} {
			if w := ask(mux, "GET /watch/"+path); w.Code != want {
				t.Errorf("%s: got %d %s, want %d", path, w.Code, w.Body, want)
			}
		}
	})
}

// A wrapper is the writer of a middleware that cannot flush, and an unwrapper is one that has followed the remedy.
type (
	wrapper   struct{ http.ResponseWriter }
	unwrapper struct{ http.ResponseWriter }
)

func (w unwrapper) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func TestWatchBehindMiddleware(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		job, _ := startFlow(t, rings, ring{Keys: 10, Records: -1, Rate: 100}, cluster.Config{})
		bad, good := httptest.NewRecorder(), httptest.NewRecorder()
		job.Handler().ServeHTTP(wrapper{bad}, httptest.NewRequest("GET", "/watch/ring/1", nil))
		job.Handler().ServeHTTP(unwrapper{good}, httptest.NewRequest("GET", "/watch/ring/1?once", nil))
		if bad.Code != 500 || !strings.Contains(bad.Body.String(), "method Unwrap") || good.Code != 200 || !good.Flushed {
			t.Errorf("got %d %s, and with the method %d %s", bad.Code, bad.Body, good.Code, good.Body)
		}
	})
}

// A pipeWriter is a connection without a buffer.
type pipeWriter struct {
	*httptest.ResponseRecorder
	body *io.PipeWriter
}

func (w pipeWriter) Write(b []byte) (int, error) { return w.body.Write(b) }

// linesOf returns the lines of a response as they come.
func linesOf(t *testing.T, h http.Handler, path string) *bufio.Scanner {
	r, w := io.Pipe()
	go func() {
		defer w.Close()
		h.ServeHTTP(pipeWriter{httptest.NewRecorder(), w}, httptest.NewRequestWithContext(t.Context(), "GET", path, nil))
	}()
	t.Cleanup(func() { _ = r.Close() })
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, math.MaxInt)
	return lines
}

// An event is the data of a server-sent event.
type event struct {
	Start   bool
	Changes []struct {
		Key string
		Row json.RawMessage
	}
	Commit      uint64
	Code, Error string
}

// eventsOf yields the events of a response.
func eventsOf(t *testing.T, lines *bufio.Scanner) iter.Seq[event] {
	return func(yield func(event) bool) {
		for lines.Scan() {
			var e event
			data, ok := strings.CutPrefix(lines.Text(), "data: ")
			if !ok || data == `{"changes":[]}` { // a heartbeat
				continue
			}
			if err := json.Unmarshal([]byte(data), &e); err != nil {
				t.Errorf("event %s: %v", data, err)
			}
			if !yield(e) {
				return
			}
		}
	}
}

// lastEvent returns the event that ends a response.
func lastEvent(t *testing.T, lines *bufio.Scanner) (last event) {
	for last = range eventsOf(t, lines) {
	}
	return last
}

// serveEach returns a flow that serves the rows of some keys.
func serveEach[K comparable, V any](keys []K, row func(K) V) *dataflow.Flow {
	return dataflow.Define("each", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		numbers := gen.Sequence(g, "numbers", -1, gen.Rate[int64](100), gen.Splits[int64](1))
		keyOf := func(i int64) K { return keys[int(i)%len(keys)] }
		rows := dataflow.Upsert(dataflow.KeyBy(numbers, "by-key", keyOf), "rows",
			func(i int64) (V, bool) { return row(keyOf(i)), true })
		dataflow.Serve(rows, "each", dataflow.Listable())
	})
}

func TestWatchKeepsTextText(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		keys := append([]string{"a\n\ndata: {}\n\n", "a\rb", "\x00", "<b>", `\"`, "\u2028"}, oddKeys...)
		job, _ := startFlow(t, serveEach(keys, func(k string) string { return k }), nil, cluster.Config{})
		read := func(path string, want ...string) {
			t.Helper()
			got := map[string]string{}
			for e := range eventsOf(t, linesOf(t, job.Handler(), path)) {
				for _, c := range e.Changes {
					var row string
					_ = json.Unmarshal(c.Row, &row) // an error leaves it empty
					got[c.Key] = row
				}
				if len(got) >= len(want) {
					break
				}
			}
			for _, key := range want {
				if row, ok := got[key]; !ok || row != key || len(got) != len(want) {
					t.Errorf("%s: key %q has the row %q among %d", path, key, row, len(got))
				}
			}
		}
		read("/watch/each", keys...)
		for _, key := range keys {
			if key != "" {
				read("/watch/each/"+url.PathEscape(key), key)
			}
			read("/jobs/each/watch/each?key="+url.QueryEscape(key), key)
		}

		if w := ask(job.Handler(), "GET /watch/each/"); !strings.Contains(w.Body.String(), "the path ends with a slash") {
			t.Errorf("got %d %s", w.Code, w.Body)
		}
		read("/watch/each/?key=", "")

		long := strings.Repeat("k", 5000)
		checkError(t, firstError(job.WatchKey[string, string](t.Context(), "each", long)), "look it up instead")
		if _, err := job.Row(t.Context(), "each", long, new(string)); err != nil {
			t.Error(err)
		}
	})
}

// A line end would end an event.
func TestWatchOfIndentedJSON(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := serveEach([]string{"a"}, func(string) struct{ Raw json.RawMessage } {
			return struct{ Raw json.RawMessage }{json.RawMessage("[\n\n1,\r2]")}
		})
		job, _ := startFlow(t, f, nil, cluster.Config{})
		for e := range eventsOf(t, linesOf(t, job.Handler(), "/watch/each")) {
			if len(e.Changes) == 0 && e.Commit != 0 {
				continue
			}
			if len(e.Changes) != 1 || string(e.Changes[0].Row) != `{"Raw":[1,2]}` {
				t.Errorf("got %+v", e)
			}
			break
		}
	})
}

type (
	halfKey struct{ Shown, hidden int }
	fullKey struct{ Shown, Hidden int }
)

// A client must not take two keys for one, nor miss a row.
func TestWatchRefusesRowsWithoutText(t *testing.T) {
	one := func(string) int { return 1 }
	for want, f := range map[string]*dataflow.Flow{
		"is not UTF-8":          serveEach([]string{"a", "\xff"}, one),
		"has no JSON":           serveEach([]string{"a"}, func(string) string { return "\xff" }),
		"export all its fields": serveEach([]halfKey{{1, 1}, {1, 2}}, func(halfKey) int { return 1 }),
	} {
		virtual.Test(t, func(t *testing.T) {
			job, _ := startFlow(t, f, nil, cluster.Config{})
			e := lastEvent(t, linesOf(t, job.Handler(), "/watch/each"))
			if e.Code != "internal" || !strings.Contains(e.Error, want) {
				t.Errorf("got %+v, want an error with %q", e, want)
			}
			if want == "is not UTF-8" { // Go needs no text
				if err := firstError(job.Watch[string, int](t.Context(), "each")); err != nil {
					t.Error(err)
				}
			}
		})
	}
	virtual.Test(t, func(t *testing.T) {
		job, _ := startFlow(t, serveEach([]fullKey{{1, 2}}, func(fullKey) int { return 1 }), nil, cluster.Config{})
		for e := range eventsOf(t, linesOf(t, job.Handler(), "/watch/each")) {
			if e.Error != "" || len(e.Changes) > 0 && e.Changes[0].Key != `{"Shown":1,"Hidden":2}` {
				t.Errorf("got %+v", e)
			}
			if len(e.Changes) > 0 {
				break
			}
		}
	})
}

func TestWatchOfSilentInput(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		job, _ := startFlow(t, rings, ring{Keys: 10, Records: -1, Rate: 1e-4, IsListable: true}, cluster.Config{})
		lines := linesOf(t, job.Handler(), "/watch/ring")
		for e := range eventsOf(t, lines) {
			if !e.Start || e.Commit == 0 || len(e.Changes) > 0 {
				t.Errorf("the first event is %+v", e)
			}
			break
		}
		for began := time.Now(); time.Since(began) < 2*time.Minute; {
			before := time.Now()
			if !lines.Scan() || !strings.Contains(`event: heartbeat data: {"changes":[]}`, lines.Text()) ||
				time.Since(before) > 5*time.Second {
				t.Fatalf("got %q after %v, want a heartbeat", lines.Text(), time.Since(before))
			}
		}
	})
}

// A service shuts its server down before it stops the job.
func TestShutdownEndsStreams(t *testing.T) {
	job, _ := startFlow(t, rings, ring{Keys: 10, Records: -1, Rate: 100}, cluster.Config{})
	server := httptest.NewServer(job.Handler())
	defer server.Close()
	events, err := http.Get(server.URL + "/watch/ring/1")
	if err != nil {
		t.Fatal(err)
	}
	defer events.Body.Close()
	statuses, err := nodev1connect.NewStatusServiceClient(http.DefaultClient, server.URL).WatchStatus(t.Context(),
		&nodev1.WatchStatusRequest{Name: "rings"})
	if err != nil || !statuses.Receive() {
		t.Fatal(err, statuses.Err())
	}
	defer statuses.Close()

	if err := server.Config.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if e := lastEvent(t, bufio.NewScanner(events.Body)); !strings.Contains(e.Error, "the server is stopping") {
		t.Errorf("the last event is %+v", e)
	}
}
