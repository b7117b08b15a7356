package http_test

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	nethttp "net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/port"
)

type verb[T any] = func(
	*dataflow.Graph, string, http.Listener, ...dataflow.ReadOption[http.Webhook[T]],
) dataflow.Stream[http.Webhook[T]]

func ofFormat[T any](f format.File[T]) verb[T] {
	return func(
		g *dataflow.Graph, name string, l http.Listener, opts ...dataflow.ReadOption[http.Webhook[T]],
	) dataflow.Stream[http.Webhook[T]] {
		return http.Read(g, name, l, f, opts...)
	}
}

func ofFunc[T any](decode func(*http.Request) ([]T, error)) verb[T] {
	return func(
		g *dataflow.Graph, name string, l http.Listener, opts ...dataflow.ReadOption[http.Webhook[T]],
	) dataflow.Stream[http.Webhook[T]] {
		return http.ReadFunc(g, name, l, decode, opts...)
	}
}

// listenTo is listen for any verb. It returns the address with the path.
func listenTo[T any](
	t *testing.T, l http.Listener, read verb[T], opts ...dataflow.ReadOption[http.Webhook[T]],
) (address string, stop func() []http.Webhook[T]) {
	out := dataflowtest.NewCollected[http.Webhook[T]]()
	l.Address, l.Timeout, l.Gather = port.Reserve(t), 3*time.Minute, 1
	j := start(t, actors.Config{Parallelism: 1, CheckpointInterval: time.Hour}, func(g *dataflow.Graph) {
		dataflow.Write(read(g, "in", l, opts...), "out", out.Sink())
	})
	awaitReady(t, l.Address+l.Path)
	return l.Address + l.Path, func() []http.Webhook[T] { must(t, j.stop()); return out.Values() }
}

// ask returns the answer to a request.
func ask(t *testing.T, method, address, body string, header ...string) http.Answer {
	t.Helper()
	q, err := nethttp.NewRequest(method, "http://"+address, strings.NewReader(body))
	must(t, err)
	for i := 0; i < len(header); i += 2 {
		q.Header.Set(header[i], header[i+1])
	}
	r, err := oneShot.Do(q)
	must(t, err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	must(t, err)
	return http.Answer{Status: r.StatusCode, Header: r.Header, Body: text}
}

func wantNumbers(t *testing.T, got []hook, n int) {
	t.Helper()
	for i, h := range got {
		if h.Body.N != int64(i+1) {
			t.Fatalf("record %d is %+v", i+1, h)
		}
	}
	if len(got) != n {
		t.Errorf("got %d records, want %d", len(got), n)
	}
}

func compress[W io.WriteCloser](open func(io.Writer) W, text string) string {
	var b bytes.Buffer
	w := open(&b)
	io.WriteString(w, text)
	w.Close()
	return b.String()
}

// TestBodies expects the records 1, 2 and so on from the accepted bodies, and none from the others.
func TestBodies(t *testing.T) {
	type request struct {
		status int
		body   string
	}
	for name, c := range map[string]struct {
		read     verb[event]
		n        int
		requests []request
	}{
		"values": {http.ReadJSONValues[event], 9, []request{
			{202, ` [{"N":1}, {"N":2}] `}, {202, "\ufeff{\"N\":3}\r\n\n{\"N\":4}\n"}, {202, `{"N":5}{"N":6}`},
			{202, "[{\"N\":7}]\n[]\n[{\"N\":8}]\n{\n\"N\":9}"}, {202, `[]`}, {202, ``},
			{400, `[{"N":-1},{"N":"x"}]`}, {400, `[{"N":-1}`}, {400, `[{"N":-1},]`}, {400, `{"N":-1}{"N":`},
			{400, `{"N":-1}]`}, {400, `[[{"N":-1}]]`}, {400, `[null]`}, {400, "{\"Text\":\"\xfc\"}"},
			{413, strings.Repeat("{}", 2000)},
		}},
		"lines": {ofFormat(format.JSONLines[event]()), 2, []request{
			{202, "\ufeff{\"N\":1}\r\n{\"N\":2}"}, {202, ""}, {400, "{\"N\":-1}\nx\n"},
			{415, compress(gzip.NewWriter, `{"N":-1}`)}, {413, strings.Repeat("{}\n", 2000)},
		}},
		"CSV": {ofFormat(format.CSVFile[event]()), 3, []request{
			{202, "Key,N,Text\n0,1,\"a\nb\"\n0,2,\n"}, {202, "\ufeffN;Text;Key\r\n3;a;0\r\n"},
			{400, "Key,N,Text\n0,-1,\n0,x,\n"}, {400, "a,b\n1,2\n"},
		}},
		"function": {ofFunc(func(q *http.Request) ([]event, error) {
			switch string(q.Body) {
			case "bad":
				return []event{{N: -1}}, errors.New("bad")
			case "away":
				return nil, operator.Unavailable(errors.New("away"))
			case "many":
				return make([]event, 2000), nil
			}
			return []event{{N: int64(q.Body[0])}, {N: int64(q.Body[1])}}, nil
		}), 2, []request{
			{400, "bad"}, {503, "away"}, {413, "many"}, {500, ""}, {500, ""}, {500, ""}, {202, "\x01\x02"},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			a, stop := listenTo(t, http.Listener{MaxBody: 8 << 10, MaxPending: 48 << 10}, c.read)
			for _, q := range c.requests {
				wantStatus(t, fmt.Sprintf("%.50q", q.body), post(a, q.body), q.status)
			}
			wantNumbers(t, stop(), c.n)
		})
	}
}

func TestForms(t *testing.T) {
	type command struct {
		Text string
		N    int `json:"user_id,string"`
	}
	a, stop := listenTo(t, http.Listener{}, http.ReadForm[command])
	for _, c := range []struct {
		status int
		body   string
	}{
		{202, "text=a+%26+%22%C3%BC%22&user_id=1&other=x&other=y"}, {202, "payload=%7B%22text%22%3A%22a%2Bb%22%7D"},
		{202, `{"text":"c"}`}, {400, "text=%FC"}, {400, "text=%"}, {400, "text=a&text=b"}, {400, "payload=x"},
		{400, "user_id=x"}, {400, "hello"}, {400, ""},
	} {
		wantStatus(t, c.body, post(a, c.body, "Content-Type", "application/x-www-form-urlencoded"), c.status)
	}
	wantStatus(t, "parts", post(a, "--a=b", "Content-Type", "multipart/form-data; boundary=a"), 415)
	var got []command
	for _, w := range stop() {
		got = append(got, w.Body)
	}
	if want := []command{{`a & "ü"`, 1}, {"a+b", 0}, {"c", 0}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestEncodings(t *testing.T) {
	const limit = 4000
	openRaw := func(w io.Writer) *flate.Writer { z, _ := flate.NewWriter(w, 1); return z }
	openZstd := func(w io.Writer) *zstd.Encoder { z, _ := zstd.NewWriter(w, zstd.WithWindowSize(1<<16)); return z }
	cases := []struct {
		name   string
		encode func(string) string
	}{
		{"gzip", func(s string) string { return compress(gzip.NewWriter, s) }},
		{"GZIP", func(s string) string { return compress(gzip.NewWriter, s[:3]) + compress(gzip.NewWriter, s[3:]) }},
		{"deflate", func(s string) string { return compress(zlib.NewWriter, s) }},
		{"deflate", func(s string) string { return compress(openRaw, s) }},
		{"zstd", func(s string) string { return compress(openZstd, s) }},
		{"snappy", func(s string) string { return string(snappy.Encode(nil, []byte(s))) }},
		{"snappy", func(s string) string { return compress(snappy.NewBufferedWriter, s) }},
	}
	l := http.Listener{MaxBody: limit, MaxPending: 16<<10 + limit, Secret: secretFile(t, "k"), SignatureHeader: "X-Sum"}
	a, stop := listenTo(t, l, http.ReadJSONValues[event])
	for i, c := range cases {
		send := func(body string) int {
			return post(a, body, "Content-Encoding", c.name, "X-Sum", fmt.Sprintf("%x", hmacOf("k", body)))
		}
		text := fmt.Sprintf("%-*s", limit, fmt.Sprintf(`{"N":%d}`, i+1))
		body := c.encode(text)
		wantStatus(t, c.name+" beyond the limit", send(c.encode(text+" ")), 413)
		wantStatus(t, c.name+" cut off", send(body[:len(body)-3]), 400)
		wantStatus(t, c.name, send(body), 202)
	}
	wantNumbers(t, stop(), len(cases))
}

func numbers(from, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "{\"N\":%d}\n", from+i)
	}
	return b.String()
}

// TestWholeRequests sends each request of several batches twice, to a flow that takes checkpoints all the time and
// fails within requests.
func TestWholeRequests(t *testing.T) {
	const senders, size = 4, 5 * operator.BatchSize / 2
	l, out := http.Listener{Address: port.Reserve(t), Gather: 1}, dataflowtest.NewCollected[event]()
	var hasFailed [senders]atomic.Bool
	j := start(t, actors.Config{Hosts: 2, Parallelism: 2, CheckpointInterval: time.Hour}, func(g *dataflow.Graph) {
		dataflow.Write(dataflow.Map(http.ReadJSONValues[event](g, "in", l), "body", func(h hook) event {
			if n := h.Body.N; n%(2*size) == size-1 && !hasFailed[n/size].Swap(true) {
				panic("once")
			}
			return h.Body
		}), "out", out.Sink())
	})
	var wg sync.WaitGroup
	for i := range 2 * senders {
		wg.Go(func() {
			body, id := numbers(i/2*size, size), fmt.Sprint(i/2)
			await(t, "an answer", func() bool { return post(l.Address, body, "Idempotency-Key", id) == 202 })
		})
	}
	wg.Wait()
	must(t, j.stop())
	got, seen := out.Values(), map[int64]bool{}
	for i, e := range got {
		seen[e.N] = true
		if e.N%size != int64(i%size) {
			t.Fatalf("record %d is %d", i, e.N)
		}
	}
	if len(got) != senders*size || len(seen) != len(got) || !hasFailed[0].Load() {
		t.Errorf("got %d records, of which %d differ; want %d after a failure", len(got), len(seen), senders*size)
	}
}

// TestDividedRequest resumes from an offset within a request, as after a checkpoint that could not wait.
func TestDividedRequest(t *testing.T) {
	const size, id = 2*operator.BatchSize + 1, `a "b"`
	l := http.Listener{Address: port.Reserve(t), Timeout: time.Hour, Gather: 1}
	s := dataflowtest.SourceOf[hook](t, func(g *dataflow.Graph) { http.ReadJSONValues[event](g, "in", l) })
	starter, _ := operator.As[operator.Starter](s)
	must(t, starter.Start(t.Context(), operator.Trial{}.Site()))
	var got []hook
	var offset []byte
	ids := map[string]bool{}
	for isWithin := true; isWithin; {
		r, err := s.Open(t.Context(), operator.Split{}, offset)
		must(t, err)
		answer := make(chan int)
		go func() { answer <- post(l.Address, numbers(1, size), "Idempotency-Key", id) }()
		b := operator.NewPool[hook]().Get()
		_, err = dataflowtest.Fetch(t.Context(), r, b)
		must(t, err)
		if ids[b.Values[0].ID] {
			t.Fatalf("the rest has the known ID %q", b.Values[0].ID)
		}
		got, offset, ids[b.Values[0].ID] = append(got, b.Values...), r.Offset(), true
		isWithin = r.(operator.Continuer).Continues() > 0
		must(t, r.(operator.Acknowledger).Acknowledge(t.Context(), offset))
		must(t, r.Close())
		if status := <-answer; (status == 202) == isWithin {
			t.Fatalf("got %d after %d records", status, len(got))
		}
	}
	wantNumbers(t, got, size)
	if len(ids) < 3 || string(offset) != "1" {
		t.Errorf("got the IDs %v and the offset %q", ids, offset)
	}
}

// The answer to a body that is no record is also logged.
func TestAnswersHaveNoSecrets(t *testing.T) {
	type payment struct {
		Card int64 `flyball:"secret"`
	}
	const card = "4111111111111111"
	for name, c := range map[string]struct {
		read verb[payment]
		body string
	}{
		"value":  {http.ReadJSON[payment], `{"Card": ` + card + `.5}`},
		"values": {http.ReadJSONValues[payment], `{"Card": 1} {"Card": ` + card + `.5}`},
		"file":   {ofFormat(format.CSVFile[payment]()), "Card\n" + card + "x\n"},
		"function": {ofFunc(func(q *http.Request) ([]payment, error) {
			return nil, fmt.Errorf("cannot parse %s", q.Body)
		}), "card " + card},
	} {
		address, stop := listenTo(t, http.Listener{}, c.read)
		if a := ask(t, "POST", address, c.body); a.Status != 400 || bytes.Contains(a.Body, []byte(card)) {
			t.Errorf("%s: got %d %s", name, a.Status, a.Body)
		}
		stop()
	}
}
