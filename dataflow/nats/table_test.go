//go:build linux

package nats

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/internal/changes"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// A mirror is a bucket, and a flow that collects the updates of its table.
type mirror struct {
	*bench
	bucket  Bucket
	kv      jetstream.KeyValue
	stream  jetstream.Stream
	updates *dataflowtest.Collected[dataflow.Update[string, int]]
}

func newMirror(f *fixture, config jetstream.KeyValueConfig) *mirror {
	t := f.t
	config.Bucket = f.name
	kv, err := f.js.CreateKeyValue(t.Context(), config)
	must(t, err)
	t.Cleanup(func() { must(t, f.js.DeleteKeyValue(context.Background(), config.Bucket)) })
	stream, err := f.js.Stream(t.Context(), "KV_"+f.name)
	must(t, err)
	updates := dataflowtest.NewCollected[dataflow.Update[string, int]]()
	return &mirror{newBench(t), f.server.Bucket(f.name), kv, stream, updates}
}

func (m *mirror) run(opts ...dataflow.ReadOption[Change[int]]) *mirror {
	m.start(func(g *dataflow.Graph) {
		dataflow.Write(ReadTableJSON(g, "in", m.bucket, opts...).Updates(), "out", m.updates.Sink())
	})
	return m
}

func (m *mirror) put(key string, value int) {
	m.t.Helper()
	_, err := m.kv.Put(m.t.Context(), key, fmt.Append(nil, value))
	must(m.t, err)
}

func (m *mirror) rows() map[string]int {
	rows := map[string]int{}
	for _, u := range m.updates.Values() {
		rows[u.Key] = u.After
		if u.Kind == dataflow.Deleted {
			delete(rows, u.Key)
		}
	}
	return rows
}

func (m *mirror) wantRows(want map[string]int) {
	m.t.Helper()
	m.until(func() (bool, any) { rows := m.rows(); return maps.Equal(rows, want), rows })
}

func TestTable(t *testing.T) {
	m := newMirror(shared(t), jetstream.KeyValueConfig{History: 5})
	for i, key := range []string{"a", "a", "b.c", "d", "e", "f"} {
		m.put(key, i)
	}
	m.run(MessageTime[Change[int]](0)).wantRows(map[string]int{"a": 1, "b.c": 2, "d": 3, "e": 4, "f": 5})
	must(t, m.kv.Delete(t.Context(), "d"))
	must(t, m.kv.Purge(t.Context(), "e"))
	m.wantRows(map[string]int{"a": 1, "b.c": 2, "f": 5})
	m.stopCleanly()

	// No marker is left of this deletion. The history of the other keys must not cause updates.
	must(t, m.kv.Delete(t.Context(), "f"))
	must(t, m.kv.PurgeDeletes(t.Context(), jetstream.DeleteMarkersOlderThan(-1)))
	before := len(m.updates.Values())
	m.run(MessageTime[Change[int]](0)).wantRows(map[string]int{"a": 1, "b.c": 2})
	m.wantCount("swept", 1)
	if news := m.updates.Values()[before:]; len(news) != 1 {
		t.Errorf("got the updates %v, want one", news)
	}
}

func TestPurgedBucket(t *testing.T) {
	m := newMirror(shared(t), jetstream.KeyValueConfig{})
	m.run().put("a", 1)
	m.wantRows(map[string]int{"a": 1})
	must(t, m.stream.Purge(t.Context()))
	m.put("b", 2)
	m.wantRows(map[string]int{"b": 2})
}

// Rounds must not sweep keys that are overwritten meanwhile, nor bring back old values.
func TestBusyBucket(t *testing.T) {
	m := newMirror(shared(t), jetstream.KeyValueConfig{})
	want := map[string]int{}
	for run := range long.Cases(2, 4, 40) {
		m.run()
		for i := range 300 {
			key := fmt.Sprint("k", rand.IntN(5))
			want[key] = run*1000 + i
			m.put(key, want[key])
		}
		m.wantRows(want)
		m.stopCleanly()
	}
	for _, u := range m.updates.Values() {
		if u.Kind == dataflow.Deleted || u.After < u.Before {
			t.Fatalf("got the update %+v", u)
		}
	}
}

func TestTableCatchesUpWhenItIsLoaded(t *testing.T) {
	f := shared(t)
	m := newMirror(f, jetstream.KeyValueConfig{History: 2})
	const n = 3 * maxPull
	for i := range n {
		_, err := f.js.PublishAsync(fmt.Sprint("$KV.", f.name, ".", i), []byte("1"), jetstream.WithStallWait(patience))
		must(t, err)
	}
	<-f.js.PublishAsyncComplete()
	source := dataflowtest.SourceOf[Change[int]](t, func(g *dataflow.Graph) {
		dataflowtest.Collect(ReadTableJSON[int](g, "in", m.bucket).Updates(), "out")
	})
	if got := loadedBy(t, source); got != n {
		t.Errorf("the source has caught up after %d keys, want %d", got, n)
	}
	must(t, m.run(UntilEnd[Change[int]]()).end())
	if got := len(m.rows()); got != n {
		t.Errorf("got %d rows, want %d", got, n)
	}
}

// loadedBy returns the number of records after which a source says that it has caught up.
func loadedBy(t *testing.T, source dataflow.Source[Change[int]]) int {
	splits, err := source.Splits(t.Context())
	must(t, err)
	r, err := source.Open(t.Context(), splits[0], nil)
	must(t, err)
	defer r.Close()
	in, n := operator.NewIntake(operator.EventClock[Change[int]]{}, nil), 0
	for fetch := (operator.Fetch{Loading: true}); !fetch.CaughtUp; n += in.Len() {
		fetch.Batch = operator.NewPool[Change[int]]().Get()
		in.Begin(&fetch)
		must(t, r.Read(t.Context(), in))
	}
	return n
}

func TestBucketWithTTL(t *testing.T) {
	f := shared(t)
	wantText(t, newMirror(f, jetstream.KeyValueConfig{TTL: time.Hour}).run().end(), "lets keys expire", "limit markers")
	if !f.isAtLeast(11) {
		return
	}
	f.name += "M"
	m := newMirror(f, jetstream.KeyValueConfig{LimitMarkerTTL: time.Hour}).run()
	m.put("stays", 1)
	m.wantRows(map[string]int{"stays": 1})
	_, err := m.kv.Create(t.Context(), "goes", []byte("2"), jetstream.KeyTTL(time.Second))
	must(t, err)
	until(t, func() (bool, any) { _, err := m.kv.Get(t.Context(), "goes"); return err != nil, nil })
	m.put("later", 3)
	m.wantRows(map[string]int{"stays": 1, "later": 3})
}

// The Python client allows a TTL for the keys of each bucket that it creates, and asks for no markers.
func TestBucketThatOnlyAllowsTTL(t *testing.T) {
	f := shared(t)
	m := newMirror(f, jetstream.KeyValueConfig{})
	config := m.stream.CachedInfo().Config
	config.AllowMsgTTL = true
	_, err := f.js.UpdateStream(t.Context(), config)
	must(t, err)
	m.run().put("stays", 1)
	m.wantRows(map[string]int{"stays": 1})
	_, err = m.kv.Create(t.Context(), "goes", []byte("2"), jetstream.KeyTTL(time.Hour))
	must(t, err)
	wantText(t, m.end(), "the TTL of its keys", "limit markers")

	config.SubjectDeleteMarkerTTL = time.Hour
	_, err = f.js.UpdateStream(t.Context(), config)
	must(t, err)
	m.run().wantRows(map[string]int{"stays": 1, "goes": 2})
}

// Changes travel between hosts, and a sweep that has lost its mark would delete nothing.
func TestChangeKeepsItsMark(t *testing.T) {
	c, err := codec.For[Change[int]]()
	must(t, err)
	want := Change[int]{IsCheck: true, mark: changes.Mark{Round: 2, Group: 3, IsSweep: true}}
	var got Change[int]
	encoded, err := c.Append(nil, &want)
	must(t, err)
	_, err = c.Decode(encoded, &got)
	if err != nil || got.mark != want.mark {
		t.Errorf("got %v, %v", got, err)
	}
}
