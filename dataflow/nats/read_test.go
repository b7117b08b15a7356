//go:build linux

package nats

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
)

func sourceOf(t *testing.T, from Stream, opts ...dataflow.ReadOption[number]) dataflow.Source[number] {
	return dataflowtest.SourceOf[number](t, func(g *dataflow.Graph) { ReadJSON(g, "in", from, opts...) })
}

func TestSource(t *testing.T) {
	f := fixtureAt(t, broker.Shared(t, broker.NATS)).plain()
	f.publish("a", 1, long.Cases(20, 20, operator.BatchSize+50))
	f.publish("b", 1, 10)
	f.publish("a", 1, 10)
	dataflowtest.TestSource(t, func() dataflow.Source[number] { return sourceOf(t, f.in("a"), UntilEnd[number]()) })
}

// bodySource reads only the bodies of messages, since a test cannot know their times.
type bodySource struct{ *source }

func (s bodySource) Open(ctx context.Context, split operator.Split, offset []byte) (dataflow.Reader[int], error) {
	r, err := s.open(ctx, split, offset)
	return bodyReader{r}, err
}

type bodyReader struct{ *reader }

func (r bodyReader) Read(ctx context.Context, in *operator.Intake[int]) error {
	return r.read(ctx, in, func(d *delivery) error {
		n, err := strconv.Atoi(string(d.Data))
		in.Append(n, operator.MinTimestamp)
		return err
	})
}

func TestGrowing(t *testing.T) {
	address := broker.Shared(t, broker.NATS)
	dataflowtest.TestGrowing(t, func(t *testing.T) dataflowtest.Input[int] {
		f := fixtureAt(t, address).plain()
		f.publish("other", 1, 1) // the client now has its goroutines
		return dataflowtest.Input[int]{
			Source: func() dataflow.Source[int] {
				return bodySource{sourceOf(t, f.in("a")).(messageSource[int]).source}
			},
			Add: func(records []int) error {
				for _, n := range records {
					f.publish("a", n, n)
				}
				return nil
			},
		}
	}, func(i int) int { return i })
}

// A probe is a reader outside a flow, which reads only when it is told to.
type probe struct {
	t      *testing.T
	reader dataflow.Reader[number]
	gauges map[string]func() float64
}

func openProbe(t *testing.T, from Stream, opts ...dataflow.ReadOption[number]) *probe {
	t.Helper()
	p := &probe{t: t, gauges: map[string]func() float64{}}
	s, site := sourceOf(t, from, opts...), operator.Trial{}.Site()
	site.Gauge = func(name string, value func() float64) { p.gauges[name] = value }
	must(t, s.(operator.Starter).Start(t.Context(), site))
	splits, err := s.Splits(t.Context())
	must(t, err)
	p.reader, err = s.Open(t.Context(), splits[0], nil)
	must(t, err)
	t.Cleanup(func() { must(t, p.reader.Close()) })
	return p
}

func (p *probe) read(f *operator.Fetch) ([]number, error) {
	ctx, cancel := context.WithTimeout(p.t.Context(), patience)
	defer cancel()
	records := operator.NewPool[number]().Get()
	in := operator.NewIntake(operator.EventClock[number]{}, nil)
	f.Batch = records
	in.Begin(f)
	err := p.reader.Read(ctx, in)
	return records.Values, err
}

func TestMessage(t *testing.T) {
	f := shared(t).plain()
	header := nats.Header{"trace": {"a", "b"}, "Status": {"404"}}
	_, err := f.js.PublishMsg(t.Context(), &nats.Msg{Subject: f.name + ".ü", Header: header, Data: []byte("7")})
	must(t, err)
	got, err := openProbe(t, f.in()).read(new(operator.Fetch))
	must(t, err)
	want := []number{{Subject: f.name + ".ü", Sequence: 1, Time: f.stored()[0].Time.UTC(), Header: header, Body: 7}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestFilters(t *testing.T) {
	f := shared(t).plain()
	for i, subject := range []string{"eu.a", "eu.b", "us.a", "us.b", "eu", "eu.a.x", "other"} {
		f.publish(subject, i+1, i+1)
	}
	for filters, want := range map[string][]int{
		"": span(1, 7), "eu.>": {1, 2, 6}, "eu.a us.b": {1, 4},
		"eu.* *.a": {1, 2, 3}, "eu eu.a.x eu": {5, 6}, "no": nil,
	} {
		t.Run(filters, func(t *testing.T) {
			t.Parallel()
			b := newBench(t).read(f.in(strings.Fields(filters)...), UntilEnd[number]())
			must(t, b.end())
			b.wantOutput(want)
		})
	}
	t.Run("of no subject", func(t *testing.T) {
		b := newBench(t).read(f.server.Stream(f.name, "typo.>"), UntilEnd[number]())
		must(t, b.end())
		wantText(t, b.logged(), "takes no messages with the subject", "typo.>")
	})
}

func TestChangedFilters(t *testing.T) {
	f := shared(t).plain()
	f.publish("a", 1, 2)
	f.publish("b", 3, 4)
	f.publish("a", 5, 5)
	b := newBench(t).read(f.in("a"))
	b.wantOutput([]int{1, 2, 5})
	b.stopCleanly()

	f.publish("b", 6, 7)
	b.read(f.in("a", "b")).wantOutput([]int{1, 2, 5, 6, 7})
	b.wantLog(".b, but lacks such messages before sequence 6")
	b.stopCleanly()

	f.publish("b", 8, 8)
	f.publish("a", 9, 9)
	b.read(f.in("a")).wantOutput([]int{1, 2, 5, 6, 7, 9})
	b.stopCleanly()
	wantText(t, b.read(f.server.Stream("another")).end(), "now reads the stream another", "-drop-state")
}

func TestFrom(t *testing.T) {
	f := shared(t).plain()
	f.publish("a", 1, 9)
	must(t, f.stream.Purge(t.Context(), jetstream.WithPurgeSequence(3)))
	sixth := f.stored()[3].Time
	for name, c := range map[string]struct {
		start Start
		want  []int
		err   string
	}{
		"earliest": {start: Earliest(), want: span(3, 9)},
		"latest":   {start: Latest()},
		"since":    {start: Since(sixth), want: span(6, 9)},
		"long ago": {start: Since(sixth.Add(-time.Hour)), want: span(3, 9)},
		"future":   {start: Since(sixth.Add(time.Hour))},
		"sequence": {start: Sequence(5), want: span(5, 9)},
		"expired":  {start: Sequence(1), err: "removed sequences 1 to 2"},
		"beyond":   {start: Sequence(11), err: "the stream ends at 9"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t).read(f.in(), From[number](c.start), UntilEnd[number]())
			if err := b.end(); c.err == "" {
				must(t, err)
			} else {
				wantText(t, err, c.err)
			}
			b.wantOutput(c.want)
		})
	}
}

func TestExpiredWhileDown(t *testing.T) {
	f := shared(t).create(jetstream.StreamConfig{MaxMsgs: 10})
	f.publish("a", 1, 4)
	b := newBench(t).read(f.in())
	b.wantOutput(span(1, 4))
	b.stopCleanly()

	f.publish("a", 5, 100)
	wantText(t, b.read(f.in()).end(), "removed sequences 5 to 90", "nats.SkipExpired")
	b.read(f.in(), SkipExpired[number]()).wantOutput(span(1, 4), span(91, 100))
	b.wantCount("expired", 86)
	b.stopCleanly()

	f.publish("a", 101, 120)
	err := b.read(f.in()).end()
	_, remedy, _ := strings.Cut(fmt.Sprint(err), "start with ")
	if _, scanErr := fmt.Sscanf(remedy, "-from %d -allow-gaps", &b.skipsFrom); scanErr != nil {
		t.Fatalf("got %v, want a refusal with -allow-gaps", err)
	}
	b.read(f.in()).wantOutput(span(1, 4), span(91, 100), span(111, 120))
	b.wantCount("expired", 10)
}

func TestExpiredWhileSlow(t *testing.T) {
	const n = (heldPulls + 1) * maxPull
	f := shared(t).plain()
	f.publish("a", 1, n)
	for _, p := range []*probe{openProbe(t, f.in("a")), openProbe(t, f.in())} {
		_, err := p.read(&operator.Fetch{Most: 1})
		must(t, err)
		if lag, age := p.gauges["lag"](), p.gauges["lag_seconds"](); lag != n-1 || age <= 0 {
			t.Errorf("the lag is %v messages and %v seconds, want %d and some", lag, age, n-1)
		}
		defer func() {
			next := 2
			for err == nil {
				var got []number
				got, err = p.read(new(operator.Fetch))
				for _, m := range got {
					if m.Body != next {
						t.Fatalf("got %d, want %d", m.Body, next)
					}
					next++
				}
			}
			wantText(t, err, fmt.Sprintf("removed sequences %d to %d", next, n))
		}()
	}
	must(t, f.stream.Purge(t.Context()))
}

// The position of a filtered source passes other subjects, so that these may expire.
func TestOtherSubjectsExpire(t *testing.T) {
	f := shared(t).plain()
	f.publish("a", 1, 1)
	f.publish("b", 2, 50)
	p := openProbe(t, f.in("a"))
	for fetch := (operator.Fetch{Polling: true, Loading: true}); !fetch.CaughtUp || fetch.AtEnd.IsZero(); {
		_, err := p.read(&fetch)
		must(t, err)
	}
	if lag, age := p.gauges["lag"](), p.gauges["lag_seconds"](); lag != 0 || age != 0 {
		t.Errorf("the lag is %v messages and %v seconds, want none", lag, age)
	}
	must(t, f.stream.Purge(t.Context()))
	f.publish("b", 51, 60)
	f.publish("a", 61, 61)
	var got []number
	for len(got) == 0 {
		var err error
		got, err = p.read(new(operator.Fetch))
		must(t, err)
	}
	if got[0].Body != 61 {
		t.Errorf("got %v, want 61", got)
	}
}

func TestRemovedFromTheMiddle(t *testing.T) {
	f := shared(t).create(jetstream.StreamConfig{MaxMsgsPerSubject: 2})
	f.publish("a", 1, 3)
	b := newBench(t).read(f.in())
	b.wantOutput(span(2, 3))
	b.stopCleanly()

	f.publish("a", 4, 8)
	f.publish("b", 9, 10)
	must(t, f.stream.DeleteMsg(t.Context(), 10))
	b.read(f.in()).wantOutput([]int{2, 3, 7, 8, 9})
	b.wantCount("replaced", 4)
	b.wantCount("removed", 0)
}

func TestMadeAgain(t *testing.T) {
	f := shared(t).plain()
	f.publish("a", 1, 5)
	down, running := newBench(t).read(f.in()), newBench(t).read(f.in())
	down.wantOutput(span(1, 5))
	running.wantOutput(span(1, 5))
	down.stopCleanly()

	must(t, f.js.DeleteStream(t.Context(), f.name))
	wantText(t, running.end(), "does not exist")
	f.plain().publish("a", 11, 20)
	wantText(t, down.read(f.in()).end(), "made again", "-drop-state")
}

func TestOtherRetention(t *testing.T) {
	for _, retention := range []jetstream.RetentionPolicy{jetstream.WorkQueuePolicy, jetstream.InterestPolicy} {
		t.Run(retention.String(), func(t *testing.T) {
			f := shared(t).create(jetstream.StreamConfig{Retention: retention})
			wantText(t, newBench(t).read(f.in()).end(), "Server.Consumer")
		})
	}
}

func TestBadMessage(t *testing.T) {
	f := shared(t).plain()
	f.publish("a", 1, 1)
	_, err := f.js.Publish(t.Context(), f.name+".bad", nil)
	must(t, err)
	f.publish("a", 3, 3)
	wantText(t, newBench(t).read(f.in()).end(), "sequence 2", f.name)

	var letters *dataflowtest.Collected[dataflow.DeadLetter]
	must(t, newBench(t).start(func(g *dataflow.Graph) {
		var bad dataflow.Stream[dataflow.DeadLetter]
		good := ReadJSON(g, "in", f.in(), UntilEnd[number](), dataflow.OnError[number](dataflow.To(&bad)))
		dataflowtest.Collect(good, "out")
		letters = dataflowtest.Collect(bad, "bad")
	}).end())
	if got := letters.Values(); len(got) != 1 || got[0].Offset != 2 || !strings.HasSuffix(got[0].Place, ".bad") {
		t.Errorf("got the dead letters %+v", got)
	}
}

func TestLostConsumer(t *testing.T) {
	f := shared(t).plain()
	f.publish("a", 1, 5)
	b := newBench(t).read(f.in())
	b.wantOutput(span(1, 5))
	f.deleteConsumers()
	f.publish("a", 6, 9)
	b.wantOutput(span(1, 9))
	b.stopCleanly()
	until(t, func() (bool, any) { n := f.state().Consumers; return n == 0, n })
}

// The server removes the consumer of a flow that is slow.
func TestLostConsumerOfSlowFlow(t *testing.T) {
	long.Only(t)
	const n = (heldPulls + 1) * maxPull
	f := shared(t).plain()
	f.publish("a", 1, n)
	p := openProbe(t, f.in())
	for next := 1; next <= n; {
		got, err := p.read(new(operator.Fetch))
		must(t, err)
		if next == 1 {
			f.deleteConsumers()
		}
		for _, m := range got {
			if m.Body != next {
				t.Fatalf("got %d, want %d", m.Body, next)
			}
			next++
		}
	}
}

// NATS 2.9 gives a stream another time of creation when it is updated between two restarts.
func TestRestarts(t *testing.T) {
	long.Only(t)
	server := broker.Start(t, broker.OldestNATS)
	f := fixtureAt(t, server.Address)
	f.plain().publish("a", 1, 5)
	b := newBench(t).read(f.in())
	for last := 5; last < 15; last += 5 {
		b.wantOutput(span(1, last))
		server.Stop()
		b.wantWait("which does not answer")
		server.Start()
		f.connect()
		f.create(jetstream.StreamConfig{MaxMsgs: int64(last * 100)}).publish("a", last+1, last+5)
	}
	b.wantOutput(span(1, 15))
	b.until(func() (bool, any) { return len(b.job.Stats().Waits) == 0, nil })

	server.Kill()
	wantText(t, newBench(t).read(f.in()).end(), "does not answer")
}

func TestMemoryStorageLosesMessages(t *testing.T) {
	f, server := own(t)
	f.create(jetstream.StreamConfig{Storage: jetstream.MemoryStorage}).publish("a", 1, 5)
	b := newBench(t).read(f.in())
	b.wantLog("loses its messages when its servers stop")
	b.wantOutput(span(1, 5))
	server.Stop()
	server.Start()
	wantText(t, b.end(), "does not exist")
}

// An older copy of the server's files stands for a power cut before their sync.
func TestLostEnd(t *testing.T) {
	f, server := own(t)
	store, backup := filepath.Join(server.Dir, "store"), t.TempDir()
	restart := func(between func()) {
		server.Stop()
		between()
		server.Start()
		f.connect()
	}
	f.plain().publish("a", 1, 5)
	restart(func() { must(t, os.CopyFS(backup, os.DirFS(store))) })
	f.publish("a", 6, 9)
	b := newBench(t).read(f.in())
	b.wantOutput(span(1, 9))
	b.stopCleanly()

	restart(func() {
		must(t, os.RemoveAll(store))
		must(t, os.CopyFS(store, os.DirFS(backup)))
	})
	wantText(t, b.read(f.in()).end(), "ends at sequence 5", "up to 9", "sync_interval")
	f.publish("a", 106, 120)
	wantText(t, b.read(f.in()).end(), "another message at sequence 9", "sync_interval")
	b.wantOutput(span(1, 9))
}

func TestMessagesLargerThanARequest(t *testing.T) {
	f, _ := own(t, "max_payload: 8MB")
	f.plain()
	for n, size := range []int{1, mostPullBytes + 1, 3 << 20, 3 << 20, 1} {
		_, err := f.js.Publish(t.Context(), f.name+".a", fmt.Append(bytes.Repeat([]byte(" "), size), n))
		must(t, err)
	}
	newBench(t).read(f.in()).wantOutput(span(0, 4))
}

func TestFrozenServer(t *testing.T) {
	long.Only(t)
	f, server := own(t)
	f.plain().publish("a", 1, 5)
	b := newBench(t).read(f.in())
	b.wantOutput(span(1, 5))
	server.Freeze()
	b.wantWait("which does not answer")
	server.Thaw()
	f.publish("a", 6, 9)
	b.wantOutput(span(1, 9))
	server.Freeze()
	b.stopCleanly()
	server.Kill()
}

func TestMemoryWithBacklog(t *testing.T) {
	long.Only(t)
	const n = 1_000_000
	f := fixtureAt(t, broker.Start(t, broker.NATS).Address).plain()
	body := append(bytes.Repeat([]byte(" "), 200), '1')
	for i := range n {
		_, err := f.js.PublishAsync(f.name+".a", body, jetstream.WithStallWait(patience),
			jetstream.WithExpectStream(f.name))
		must(t, err)
		if i == n-1 {
			<-f.js.PublishAsyncComplete()
		}
	}
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before, p := heap(), openProbe(t, f.in())
	_, bound := new(source).Buffers(1)
	var peak int64
	for read, measured := 0, 0; read < n; {
		got, err := p.read(new(operator.Fetch))
		must(t, err)
		if read += len(got); read > measured {
			peak, measured = max(peak, heap()-before), read+n/100
		}
	}
	t.Logf("%d of %d bytes", peak, bound)
	if peak > bound {
		t.Error("the reader exceeds its bound")
	}
}

// A paused consumer sends heartbeats, but no messages.
func TestStalledConsumer(t *testing.T) {
	long.Only(t)
	f := shared(t).plain()
	f.publish("a", 1, 5)
	b := newBench(t).read(f.in())
	b.wantOutput(span(1, 5))
	for name := range f.stream.ConsumerNames(t.Context()).Name() {
		_, _ = f.stream.PauseConsumer(t.Context(), name, time.Now().Add(time.Hour)) // the start's trial may be gone
	}
	f.publish("a", 6, 9)
	b.wantWait("messages wait, but the server delivers none")
	b.wantOutput(span(1, 9))
	b.until(func() (bool, any) { return len(b.job.Stats().Waits) == 0, nil })
}
