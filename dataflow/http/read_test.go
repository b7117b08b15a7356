package http_test

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	nethttp "net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/port"
)

type hook = http.Webhook[event]

var oneShot = &nethttp.Client{Transport: &nethttp.Transport{DisableKeepAlives: true}}

// send returns the status of the answer, or 0.
func send(method, address string, body io.Reader, header ...string) int {
	q, _ := nethttp.NewRequest(method, "http://"+address, body)
	for i := 0; i < len(header); i += 2 {
		q.Header.Set(header[i], header[i+1])
	}
	r, err := oneShot.Do(q)
	if err != nil {
		return 0
	}
	r.Body.Close()
	return r.StatusCode
}

func post(address, body string, header ...string) int {
	return send("POST", address, strings.NewReader(body), header...)
}

func await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	tick, limit := time.Tick(5*time.Millisecond), time.After(3*time.Minute)
	for !ok() {
		select {
		case <-tick:
		case <-limit:
			t.Fatal("waited too long for " + what)
		}
	}
}

func awaitReady(t *testing.T, address string) {
	t.Helper()
	await(t, "the listener", func() bool { return send("GET", address, nil) == 200 })
}

func wantStatus(t *testing.T, what string, got, want int) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got status %d, want %d", what, got, want)
	}
}

// listen runs a flow that takes checkpoints only for webhooks. Stop returns what it has read.
func listen(t *testing.T, dir string, l http.Listener) (stop func() []hook) {
	out := dataflowtest.NewCollected[hook]()
	l.Timeout, l.Gather = 3*time.Minute, 1
	j := start(t, actors.Config{Dir: dir, Parallelism: 2, CheckpointInterval: time.Hour}, func(g *dataflow.Graph) {
		dataflow.Write(http.ReadJSON[event](g, "in", l), "out", out.Sink())
	})
	awaitReady(t, l.Address)
	return func() []hook { must(t, j.stop()); return out.Values() }
}

func TestRequests(t *testing.T) {
	a, dir := port.Reserve(t), t.TempDir()
	l := http.Listener{Address: a, MaxBody: 100, Headers: "X-Event, X-Other"}
	stop := listen(t, dir, l)
	wantStatus(t, "an ID", post(a, `{"N":1}`, "Idempotency-Key", "a", "x-event", "p\xfcsh"), 202)
	wantStatus(t, "the same ID", post(a, `{"N":-1}`, "Idempotency-Key", "a"), 202)
	wantStatus(t, "no ID", post(a, `{"N":2}`), 202)
	wantStatus(t, "no ID again", post(a, `{"N":3}`), 202)
	wantStatus(t, "no JSON", post(a, `{"N":`), 400)
	wantStatus(t, "no body", post(a, ``), 400)
	wantStatus(t, "a long ID", post(a, `{}`, "Webhook-Id", strings.Repeat("a", 257)), 400)
	wantStatus(t, "another origin", post(a, `{}`, "Sec-Fetch-Site", "cross-site"), 403)
	wantStatus(t, "another path", post(a+"/x", `{}`), 404)
	wantStatus(t, "PUT", send("PUT", a, nil), 405)
	long := `{}` + strings.Repeat(" ", 99)
	wantStatus(t, "a long body", post(a, long), 413)
	wantStatus(t, "long chunks", send("POST", a, io.MultiReader(strings.NewReader(long))), 413)
	wantStatus(t, "brotli", post(a, `{}`, "Content-Encoding", "br"), 415)
	got := stop()
	if len(got) != 3 || got[0].ID != "a" || got[0].Header["X-Event"] != "püsh" || got[1].Body.N != 2 {
		t.Errorf("got %+v", got)
	}

	wantStatus(t, "between runs", post(a, `{}`), 503)
	stop = listen(t, dir, l)
	wantStatus(t, "the same ID in the next run", post(a, `{}`, "Webhook-Id", "a"), 202)
	if got := stop(); len(got) > 0 {
		t.Errorf("got %+v again", got)
	}
}

func hmacOf(key, text string) []byte {
	h := hmac.New(sha256.New, []byte(key))
	h.Write([]byte(text))
	return h.Sum(nil)
}

func TestSignatures(t *testing.T) {
	const body = "{ \"N\": 1 }\n"
	encode := base64.StdEncoding.EncodeToString
	standard := func(key string, age time.Duration) []string {
		at := fmt.Sprint(time.Now().Add(-age).Unix())
		return []string{"webhook-id", key, "webhook-timestamp", at,
			"webhook-signature", "v1a,AAAA v1," + encode(hmacOf(key, key+"."+at+"."+body))}
	}
	a := port.Reserve(t)
	keys := "whsec_" + encode([]byte("old")) + "\nwhsec_" + encode([]byte("newer"))
	stop := listen(t, "", http.Listener{Address: a, Secret: secretFile(t, keys)})
	wantStatus(t, "the old key", post(a, body, standard("old", 0)...), 202)
	wantStatus(t, "the new key", post(a, body, standard("newer", 0)...), 202)
	svix := strings.Split(strings.ReplaceAll(strings.Join(standard("old", 0), "\n"), "webhook-", "svix-"), "\n")
	wantStatus(t, "the first again, from Svix", post(a, body, svix...), 202)
	wantStatus(t, "another key", post(a, body, standard("other", 0)...), 401)
	wantStatus(t, "other bytes", post(a, `{"N":1}`, standard("old", 0)...), 401)
	wantStatus(t, "too old", post(a, body, standard("old", 6*time.Minute)...), 401)
	wantStatus(t, "too new", post(a, body, standard("old", -time.Hour)...), 401)
	wantStatus(t, "none", post(a, body), 401)
	if got := stop(); len(got) != 2 {
		t.Errorf("got %+v", got)
	}

	const header = "X-Hub-Signature-256"
	a, signature := port.Reserve(t), fmt.Sprintf("sha256=%x", hmacOf("a key", body))
	listen(t, "", http.Listener{
		Address: a, Secret: secretFile(t, "a key\n"), SignatureHeader: header, Token: secretFile(t, "t"),
	})
	wantStatus(t, "HMAC", post(a, body, header, signature, "Authorization", "Bearer t"), 202)
	wantStatus(t, "HMAC of other bytes", post(a, `{}`, header, signature, "Authorization", "Bearer t"), 401)
	wantStatus(t, "base64", post(a, body, header, encode(hmacOf("a key", body)), "Authorization", "Bearer t"), 202)
	wantStatus(t, "no HMAC", post(a, body, "Authorization", "Bearer t"), 401)
	wantStatus(t, "another token", post(a, body, header, signature, "Authorization", "Bearer u"), 401)
}

// startSource starts a source without a flow.
func startSource(t *testing.T, l http.Listener, site operator.Site) (dataflow.Source[hook], error) {
	l.Remember = -1
	s := dataflowtest.SourceOf[hook](t, func(g *dataflow.Graph) { http.ReadJSON[event](g, "in", l) })
	starter, _ := operator.As[operator.Starter](s)
	site.Count, site.Gauge = func(string, int64) {}, func(string, func() float64) {}
	site.Log = cmp.Or(site.Log, slog.New(slog.DiscardHandler))
	return s, starter.Start(t.Context(), site)
}

func openReader(t *testing.T, l http.Listener) dataflow.Reader[hook] {
	s, err := startSource(t, l, operator.Site{})
	must(t, err)
	wantStatus(t, "before the reader", post(l.Address, `{}`), 503)
	r, err := s.Open(t.Context(), operator.Split{}, nil)
	must(t, err)
	return r
}

// TestAnswerFollowsCheckpoint fills a reader with two requests, of which a checkpoint gets one.
func TestAnswerFollowsCheckpoint(t *testing.T) {
	a := port.Reserve(t)
	r := openReader(t, http.Listener{Address: a, MaxBody: 100, MaxPending: 40 << 10, Timeout: time.Hour})
	var answers [2]chan int
	var offsets [2][]byte
	for i := range answers {
		answers[i] = make(chan int, 1)
		go func() { answers[i] <- post(a, `{}`) }()
		_, err := dataflowtest.Fetch(t.Context(), r, operator.NewPool[hook]().Get())
		must(t, err)
		offsets[i] = r.Offset()
	}
	wantStatus(t, "a third request", post(a, `{}`), 429)
	must(t, r.(operator.Acknowledger).Acknowledge(t.Context(), offsets[0]))
	wantStatus(t, "within the checkpoint", <-answers[0], 202)
	must(t, r.Close())
	wantStatus(t, "behind the checkpoint", <-answers[1], 503)
	wantStatus(t, "after the attempt", post(a, `{}`), 503)
}

// TestAddressFollowsSplit ends an attempt of a cluster by a failure, and the next one by a move of its split.
func TestAddressFollowsSplit(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	l := http.Listener{Address: port.Reserve(t)}
	s, err := startSource(t, l, operator.Site{Host: "a"})
	must(t, err)
	attempt := func(moves bool) {
		ctx, cancel := context.WithCancel(t.Context())
		r, err := s.Open(ctx, operator.Split{}, nil)
		must(t, err)
		cancel()
		if moves {
			must(t, r.(operator.Acknowledger).Acknowledge(t.Context(), r.Offset()))
		}
		must(t, r.Close())
	}
	isFree := func() bool {
		other, err := net.Listen("tcp", l.Address)
		return err == nil && other.Close() == nil
	}

	attempt(false)
	attempt(true)
	if !isFree() {
		t.Error("the failed attempt keeps the address from the split's next node")
	}
	attempt(false)
	await(t, "the address is free for the next attempt", isFree)
}

func TestTimeouts(t *testing.T) {
	a := port.Reserve(t)
	defer openReader(t, http.Listener{Address: a, Timeout: 100 * time.Millisecond}).Close()
	await(t, "503 without a checkpoint", func() bool { return post(a, `{}`) == 503 }) // a late body gets 408

	c, err := net.Dial("tcp", a)
	must(t, err)
	defer c.Close()
	fmt.Fprint(c, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n{")
	if answer, _ := io.ReadAll(c); !strings.HasPrefix(string(answer), "HTTP/1.1 408") {
		t.Errorf("a slow sender got %q", answer)
	}
}

func TestRejectionIsLogged(t *testing.T) {
	log, err := os.CreateTemp(t.TempDir(), "")
	must(t, err)
	defer log.Close()
	l := http.Listener{Address: port.Reserve(t)}
	s, err := startSource(t, l, operator.Site{Log: slog.New(slog.NewTextHandler(log, nil))})
	must(t, err)
	r, err := s.Open(t.Context(), operator.Split{}, nil)
	must(t, err)
	defer r.Close()
	for range 10 {
		post(l.Address, `{"N":"one"}`)
	}
	text, _ := os.ReadFile(log.Name())
	if n := strings.Count(string(text), "status=400"); n == 0 || n == 10 {
		t.Errorf("the log has %q, want a line in a minute", text)
	}
}

// TestRejections checks the answers and the log. No checkpoint is taken, so a request that passes gets 503.
func TestRejections(t *testing.T) {
	const form = "application/x-www-form-urlencoded"
	key := []string{"Idempotency-Key", "a"}
	for i, c := range []struct {
		l           http.Listener
		path, body  string
		header      []string
		answer, log string // patterns
	}{
		{l: http.Listener{Path: "/hooks"}, path: "/hooks/", answer: "404 .*a slash", log: "answered_404.*/hooks/"},
		{path: "/other", answer: "404 ", log: "answered_404.*/other"},
		{l: http.Listener{Token: secretFile(t, "t")}, answer: "401 .*Www-Authenticate: Bearer "},
		{l: http.Listener{Secret: secretFile(t, "whsec_a2V5")}, answer: "401 .*Www-Authenticate: Signature "},
		{header: []string{"Content-Encoding", "br"}, answer: "415 .*Accept-Encoding: gzip"},
		{body: "a=b", header: []string{"Content-Type", form}, answer: "415 ", log: "http.ReadForm"},
		{body: "[{}]", answer: "400 ", log: "http.ReadJSONValues"},
		{body: "{}\n{}", answer: "400 ", log: "http.ReadJSONValues"},
		{body: "payload=%7B%7D", header: []string{"Content-Type", form}, answer: "415 .*Accept: application/json",
			log: "ReadForm.*GitHub.*Content type"},
		{body: "<a/>", header: []string{"Content-Type", "text/xml; charset=utf-8"}, answer: "415 .*is text/xml;"},
		{body: "<a/>", header: []string{"Content-Type", "application/json"}, answer: "400 "},
		{body: `{"N":`, header: []string{"Content-Type", form}, answer: "400 "},
		{body: `{}`, header: []string{"Content-Type", form}, answer: "503 "},
		{body: `{}`, header: []string{"X-Shopify-Webhook-Id", "a"}, answer: "503 ", log: "set IDHeader"},
		{body: `{}`, header: key, answer: "503 ", log: "reused_ids.*set RefuseReusedIDs"},
		{l: http.Listener{RefuseReusedIDs: true}, body: `{}`, header: key, answer: "422 ", log: "answered_422"},
		{l: http.Listener{RefuseReusedIDs: true}, body: `{"N":1}`, header: key, answer: "503 "},
	} {
		var log strings.Builder
		c.l.Address, c.l.Timeout = port.Reserve(t), time.Nanosecond
		s := dataflowtest.SourceOf[hook](t, func(g *dataflow.Graph) { http.ReadJSON[event](g, "in", c.l) })
		starter, _ := operator.As[operator.Starter](s)
		must(t, starter.Start(t.Context(), operator.Site{
			Log: slog.New(slog.NewTextHandler(&log, nil)), Gauge: func(string, func() float64) {},
			Count: func(name string, _ int64) { log.WriteString(name) },
		}))
		r, err := s.Open(t.Context(), operator.Split{}, nil)
		must(t, err)
		ask := func(body string, header []string) string {
			q, w := httptest.NewRequest("POST", cmp.Or(c.path, "/"), strings.NewReader(body)), httptest.NewRecorder()
			if header != nil {
				q.Header.Set(header[0], header[1])
			}
			http.HandlerAt(c.l.Address).ServeHTTP(w, q)
			text, _ := httputil.DumpResponse(w.Result(), true)
			return string(text)
		}
		ask(`{"N":1}`, key)
		answer := ask(c.body, c.header)
		must(t, r.Close())
		for pattern, got := range map[string]string{"^HTTP/1.1 " + c.answer: answer, c.log: log.String()} {
			if !regexp.MustCompile("(?s)" + pattern).MatchString(got) {
				t.Errorf("request %d: got %q, want %q", i, got, pattern)
			}
		}
	}
}

func TestSourceRefuses(t *testing.T) {
	l := http.Listener{Address: port.Reserve(t)}
	s, err := startSource(t, l, operator.Site{Restored: 3, Kept: []uint64{3, 5}})
	wantError(t, err, "start with -from 3 -allow-gaps")
	back := operator.Trial{Restored: 3, Kept: []uint64{3, 5}}
	c, _ := operator.As[operator.Checker](s)
	wantError(t, c.Check(t.Context(), back), "start with -from 3 -allow-gaps")
	back.Consent.Gaps = true
	must(t, c.Check(t.Context(), back))
	c, _ = operator.As[operator.Checker](dataflowtest.SinkOf(t, func(s dataflow.Stream[string]) {
		http.PostJSON(s, "out", http.Endpoint{URL: "http://" + l.Address}, strings.Clone)
	}))
	wantError(t, c.Check(t.Context(), back), "start with -from 3 -allow-repeats -allow-gaps")
	back.Consent.Repeats = true
	must(t, c.Check(t.Context(), back))
	wantError(t, c.Check(t.Context(), operator.Trial{Kept: back.Kept}), "start over with new state")
	must(t, c.Check(t.Context(), operator.Trial{}))
	must(t, c.Check(t.Context(), operator.Trial{Restored: 5, Kept: back.Kept}))

	defer openReader(t, l).Close()
	s, err = startSource(t, l, operator.Site{Step: "other"})
	must(t, err)
	_, err = s.Open(t.Context(), operator.Split{}, nil)
	wantError(t, err, "use another path or port")
}

func TestArrivalTimeAdvances(t *testing.T) {
	long.Gate(t)
	l := http.Listener{Address: port.Reserve(t), Remember: -1}
	s := dataflowtest.SourceOf[hook](t, func(g *dataflow.Graph) {
		http.ReadJSON(g, "in", l, http.ArrivalTime[event]())
	})
	starter, _ := operator.As[operator.Starter](s)
	must(t, starter.Start(t.Context(), operator.Site{Gauge: func(string, func() float64) {}}))
	r, err := s.Open(t.Context(), operator.Split{}, nil)
	must(t, err)
	defer r.Close()
	before := operator.TimestampOf(time.Now())
	_, err = dataflowtest.Fetch(t.Context(), r, operator.NewPool[hook]().Get())
	if got := r.(operator.Advancer).Reached(); err != nil || got <= before {
		t.Errorf("got %v and %v, want a time after %v", got, err, before)
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := dataflowtest.Fetch(ctx, r, operator.NewPool[hook]().Get()); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v after the end of the context", err)
	}
}

// TestFlowToFlow posts signed events to a flow on two hosts that fails once, is rescaled and is drained.
func TestFlowToFlow(t *testing.T) {
	long.Gate(t)
	const n = 100
	key, out := secretFile(t, "whsec_a2V5"), dataflowtest.NewCollected[event]()
	l := http.Listener{Address: port.Reserve(t), Secret: key, Gather: 1}
	var hasFailed atomic.Bool
	cfg := actors.Config{Hosts: 2, Parallelism: 3, CheckpointInterval: time.Hour}
	in := start(t, cfg, func(g *dataflow.Graph) {
		dataflow.Write(dataflow.Map(http.ReadJSON[event](g, "in", l), "body", func(h hook) event {
			if h.Body.N == n/4 && !hasFailed.Swap(true) {
				panic("once")
			}
			return h.Body
		}), "out", out.Sink())
	})
	sender := start(t, actors.Config{}, func(g *dataflow.Graph) {
		events := gen.Records(g, "in", n, func(i int64) event { return event{Key: i % keys, N: i} },
			gen.Splits[event](1))
		http.PostJSON(events, "out", http.Endpoint{URL: "http://" + l.Address, Secret: key}, keyOf)
	})
	for i, parallelism := range []int{1, 2} {
		await(t, "events", func() bool { return len(out.Values()) >= n/2+10*i })
		_, err := in.Rescale(t.Context(), parallelism)
		must(t, err)
	}
	must(t, sender.wait())
	in.Drain()
	must(t, in.wait())
	(&receiver{events: out.Values()}).want(t, n)
}

// unrepeated is a source whose senders do not repeat their requests.
type unrepeated struct{ dataflow.Source[hook] }

func (unrepeated) Replayable() bool { return false }
func (u unrepeated) Unwrap() any    { return u.Source }

func (u unrepeated) Open(ctx context.Context, s operator.Split, offset []byte) (dataflow.Reader[hook], error) {
	r, err := u.Source.Open(ctx, s, offset)
	return timeless{r}, err
}

// timeless clears the times of arrival, which the kit cannot know.
type timeless struct{ dataflow.Reader[hook] }

func (r timeless) Unwrap() any { return r.Reader }

func (r timeless) Read(ctx context.Context, in *operator.Intake[hook]) error {
	err := r.Reader.Read(ctx, in)
	for i := range in.Values() {
		in.Values()[i].Received = time.Time{}
	}
	return err
}

func TestSourceKit(t *testing.T) {
	dataflowtest.TestGrowing(t, func(t *testing.T) dataflowtest.Input[hook] {
		l := http.Listener{Address: port.Reserve(t), Remember: -1, Timeout: time.Hour}
		return dataflowtest.Input[hook]{
			Source: func() dataflow.Source[hook] {
				verb := func(g *dataflow.Graph) { http.ReadJSON[event](g, "in", l) }
				return unrepeated{dataflowtest.SourceOf[hook](t, verb)}
			},
			Add: func(hooks []hook) error {
				awaitReady(t, l.Address)
				for _, h := range hooks {
					go post(l.Address, fmt.Sprintf(`{"N":%d}`, h.Body.N))
				}
				return nil
			},
		}
	}, func(i int) hook { return hook{Body: event{N: int64(i)}} })
}
