package http_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	nethttp "net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// serve returns the URL of a server in memory that handles one request at a time.
func serve(t *testing.T, handle func(w nethttp.ResponseWriter, q *nethttp.Request, body string)) string {
	var mu sync.Mutex
	return dataflowtest.Serve(t, nethttp.HandlerFunc(func(w nethttp.ResponseWriter, q *nethttp.Request) {
		if body, err := io.ReadAll(q.Body); err == nil {
			mu.Lock()
			defer mu.Unlock()
			handle(w, q, string(body))
		}
	}))
}

// postAll returns a flow that posts events under one key.
func postAll(events []event, to http.Endpoint, opts ...http.PostOption) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		in := dataflowtest.FromSlice(g, "in", events, dataflow.ReadParallelism[event](1))
		http.PostJSON(in, "out", to, func(event) string { return "" }, opts...)
	}
}

func upTo(n int64) (events []event) {
	for i := range n {
		events = append(events, event{N: i})
	}
	return events
}

func lettersIn(t *testing.T, dir string) (letters []http.DeadLetter) {
	paths, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, path := range paths {
		text, err := os.ReadFile(path)
		var l http.DeadLetter
		must(t, errors.Join(err, json.Unmarshal(text, &l)))
		letters = append(letters, l)
	}
	return letters
}

func wantWait(t *testing.T, j job, text string) {
	t.Helper()
	stats := j.Stats()
	waits := fmt.Sprint(stats.Waits, stats.Failure)
	if !strings.Contains(waits, text) || strings.Contains(waits, "hush") {
		t.Errorf("the flow waits for %s, want %q and no secret", waits, text)
	}
}

// TestRoute has the router of net/http find the text of each record in the URL.
func TestRoute(t *testing.T) {
	texts := []string{"a", "a/b", "../x", "a b+c", "?x=1&y#z", "%2F%", "ü\r\n", "//b.test/", "@b.test", `\;`}
	var events []event
	for _, text := range append(slices.Clone(texts), "", ".", "..") {
		events = append(events, event{Text: text})
	}
	route := http.Route(func(e event) http.Target {
		return http.Target{Method: "PUT", Path: []string{e.Text, "row"}, Query: url.Values{"q": {e.Text}}}
	})
	virtual.Test(t, func(t *testing.T) {
		var got []string
		mux := nethttp.NewServeMux()
		mux.HandleFunc("PUT /v%2F1/{id}/row", func(_ nethttp.ResponseWriter, q *nethttp.Request) {
			id := q.PathValue("id")
			got = append(got, id)
			if q.URL.RawQuery != "key=k&q="+url.QueryEscape(id) {
				t.Errorf("%q has the query %q", id, q.URL.RawQuery)
			}
		})
		to, dir := http.Endpoint{URL: dataflowtest.Serve(t, mux) + "/v%2F1/?key=k"}, t.TempDir()
		gone := http.RefuseOn(404) // or a wrong URL would be repeated without end
		wantError(t, start(t, slow(""), postAll(events, to, route, gone)).wait(), "names another resource")
		must(t, start(t, slow(""), postAll(events, to, route, gone, http.DeadLetters(dir))).wait())
		if letters := lettersIn(t, dir); !slices.Equal(got, texts) || len(letters) != 3 {
			t.Errorf("got %q and the letters %v", got, letters)
		}
	})
}

// TestChangeOfOptions deploys other options while records wait in a checkpoint, and while a request is unanswered.
func TestChangeOfOptions(t *testing.T) {
	route := http.Route(func(e event) http.Target {
		return http.Target{Method: []string{"PATCH", "DELETE"}[e.N/3], Path: []string{"x"}}
	})
	const array, lines = "application/json", "application/x-ndjson"
	row := func(n int) string { return fmt.Sprintf(`{"Key":0,"N":%d}`, n) }
	versions := []struct {
		opts []http.PostOption
		want []string
	}{
		{[]http.PostOption{http.Batch(4)}, []string{
			"POST / " + array + " [" + strings.Join([]string{row(0), row(1), row(2), row(3)}, ",") + "]",
			"POST / " + array + " [" + row(4) + "]",
		}},
		{[]http.PostOption{http.BatchLines(2), route, http.RateLimit(1, time.Second)}, []string{
			"PATCH /x " + lines + " " + row(0) + "\n" + row(1) + "\n", "PATCH /x " + lines + " " + row(2) + "\n",
			"DELETE /x  ", "DELETE /x  ",
		}},
	}
	for i, before := range versions {
		virtual.Test(t, func(t *testing.T) {
			var got []string
			byKey, most := map[string]string{}, 1
			to := http.Endpoint{URL: serve(t, func(w nethttp.ResponseWriter, q *nethttp.Request, body string) {
				key, text := q.Header.Get("Idempotency-Key"), fmt.Sprint(q.Method, " ", q.URL, " ",
					q.Header.Get("Content-Type"), " ", body)
				if first, ok := byKey[key]; !ok {
					byKey[key], got = text, append(got, text)
				} else if first != text {
					t.Errorf("the key of %q has come with %q", first, text)
				}
				if len(got) > most {
					w.WriteHeader(nethttp.StatusBadGateway)
				}
			})}
			cfg := slow(t.TempDir())
			j := start(t, cfg, postAll(upTo(5), to, before.opts...))
			time.Sleep(time.Minute)
			j.Cancel()
			_ = j.wait()
			if len(got) != 2 {
				t.Fatalf("the first run has sent %q", got)
			}
			most = 100
			must(t, start(t, cfg, postAll(upTo(5), to, versions[1-i].opts...)).wait())
			if !slices.Equal(got, before.want) {
				t.Errorf("got %q, want %q", got, before.want)
			}
		})
	}
}

func TestRateLimit(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var times []time.Time
		r := &receiver{before: func(w nethttp.ResponseWriter, _ *nethttp.Request, _ []event) bool {
			if times = append(times, time.Now()); len(times) != 20 {
				return false
			}
			w.Header().Set("Retry-After", "7")
			w.WriteHeader(nethttp.StatusTooManyRequests)
			return true
		}}
		cfg := slow("")
		cfg.Hosts = 2
		j := start(t, cfg, r.post(60, inMemory, http.RateLimit(30, time.Minute)))
		time.Sleep(25 * time.Second)
		wantWait(t, j, "RateLimit")
		must(t, j.wait())
		r.want(t, 60)
		for i := range times[1:] {
			want := map[bool]time.Duration{false: 2 * time.Second, true: 7 * time.Second}[i == 19]
			if gap := times[i+1].Sub(times[i]); gap < want || gap > want+cfg.CheckpointInterval {
				t.Errorf("request %d came %v after the one before, want %v", i+1, gap, want)
			}
		}
	})
}

// The outbox hides from the source that the flow makes more records than the limit lets out.
func TestBehindRateLimit(t *testing.T) {
	long.Gate(t)
	for perSecond, isBehind := range map[int]bool{4: true, 50: false} {
		virtual.Test(t, func(t *testing.T) {
			cfg := slow("")
			cfg.CheckpointInterval = 10 * time.Second
			j := start(t, cfg, new(receiver).post(-1, inMemory, http.RateLimit(perSecond, time.Second)))
			time.Sleep(30 * time.Second)
			for range 12 {
				time.Sleep(7 * time.Second)
				s := j.Stats()
				s.Process, s.Rooms = stats.Process{Machine: -1}, nil // these are real
				for i := range s.Tasks {
					s.Tasks[i].Lately.Readers = 0
				}
				got := s.Judge(stats.Record{})
				warns := len(got.Findings) > 0 && strings.Contains(s.Words(got.Findings[0]).Remedy, "RateLimit")
				if warns != isBehind || got.Verdict != stats.VerdictKeepsUp { // the outbox has room
					t.Fatalf("with %d a second: %s %+v", perSecond, s.Sentence("j", got), s.Checkpoints)
				}
			}
			j.Cancel()
		})
	}
}

func TestJudge(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		answers := []string{"200 busy", "200 ok", "400 known", "200 wrong", "503 ", "400 "}
		to := http.Endpoint{URL: serve(t, func(w nethttp.ResponseWriter, _ *nethttp.Request, _ string) {
			status, body := 200, ""
			if len(answers) > 0 {
				fmt.Sscan(answers[0], &status, &body)
				answers = answers[1:]
			}
			w.WriteHeader(status)
			io.WriteString(w, body)
		})}
		verdicts := map[string]http.Verdict{"busy": http.Repeat, "known": http.Delivered, "wrong": http.Refused}
		judge := http.Judge(func(a http.Answer) http.Verdict { return verdicts[string(a.Body)] })
		var got []string
		keep := http.DeadLetterFunc(func(_ context.Context, l http.DeadLetter) error {
			got = append(got, fmt.Sprint(l.Status, " ", string(l.Record), " ", strings.Contains(l.Reason, "wrong")))
			return nil
		})
		must(t, start(t, slow(""), postAll(upTo(4), to, judge, keep)).wait())
		if want := []string{`200 {"Key":0,"N":2} true`, `400 {"Key":0,"N":3} false`}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		broken := http.Judge(func(http.Answer) http.Verdict { panic("broken") })
		wantError(t, start(t, slow(""), postAll(upTo(1), to, broken)).wait(), "broken")
	})
}

// TestDeadLetters follows the remedy of a refused record. The directory fails at first, and then the receiver, so that
// the run ends between a letter and the end of its batch.
func TestDeadLetters(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		isAway, refusals := true, 0
		r := &receiver{before: func(w nethttp.ResponseWriter, _ *nethttp.Request, events []event) bool {
			if slices.ContainsFunc(events, func(e event) bool { return e.N == 0 }) {
				refusals++
				nethttp.Error(w, "not 0", nethttp.StatusUnprocessableEntity)
			} else if isAway {
				w.WriteHeader(nethttp.StatusBadGateway)
			} else {
				return false
			}
			return true
		}}
		cfg, parent := slow(t.TempDir()), string(secretFile(t, "")[1:])
		dir := filepath.Join(parent, "letters")
		wantError(t, start(t, cfg, postAll(upTo(2), inMemory, http.WithTransport(r), http.Batch(2))).wait(),
			"http.DeadLetters")

		flow := postAll(upTo(2), inMemory, http.WithTransport(r), http.DeadLetters(dir))
		j := start(t, cfg, flow)
		time.Sleep(time.Minute)
		wantWait(t, j, "dead letters")
		must(t, os.Remove(parent))
		time.Sleep(time.Minute)
		j.Cancel()
		_ = j.wait()
		first := lettersIn(t, dir)

		isAway = false
		must(t, start(t, cfg, flow).wait())
		got := lettersIn(t, dir)
		if len(first) != 1 || len(got) != 1 || string(got[0].Record) != `{"Key":0,"N":0}` || got[0].Status != 422 ||
			!strings.Contains(got[0].Reason, "not 0") || len(r.events) != 1 || refusals != 6 {
			t.Errorf("got %+v, then %+v, the events %v and %d refusals", first, got, r.events, refusals)
		}
	})
}

func TestRefusedRecordKeepsSecret(t *testing.T) {
	type user struct {
		Name     string
		Password string `flyball:"secret"`
	}
	virtual.Test(t, func(t *testing.T) {
		to := http.Endpoint{URL: serve(t, func(w nethttp.ResponseWriter, _ *nethttp.Request, _ string) {
			w.WriteHeader(400)
		})}
		err := start(t, slow(""), func(g *dataflow.Graph) {
			users := dataflowtest.FromSlice(g, "in", []user{{"ada", "hush"}})
			http.PostJSON(users, "out", to, func(u user) string { return u.Name })
		}).wait()
		wantError(t, err, "is refused")
		if strings.Contains(err.Error(), "hush") {
			t.Errorf("got %v", err)
		}
	})
}
