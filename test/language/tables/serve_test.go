//go:build system

package tables

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A trial serves a table whose rows differ from attempt to attempt: Score is the number of the record, and Team the
// number of kills before it was read. A transactional sink gets the same updates, and says which were committed.
type trial struct {
	run
	t                   *testing.T
	kills               atomic.Int64
	panics, failPersist atomic.Bool
	committed           *dataflowtest.Collected[dataflow.Update[int, row]]
	seen                map[uint64]map[int]string // by checkpoint and key; "" is no row
	latest              [servedKeys]uint64        // checkpoints
}

const servedKeys = 23

func isDeletion(record int) bool { return record%5 == 0 }

func (x *trial) build(g *dataflow.Graph) {
	numbers := gen.Sequence(g, "numbers", -1, gen.Rate[int64](300), gen.Splits[int64](1))
	players := upsert(dataflow.Map(numbers, "stamp", func(i int64) change {
		if x.panics.CompareAndSwap(true, false) {
			x.kills.Add(1)
			panic("killed")
		}
		r := row{Team: int(x.kills.Load()), Score: int(i)}
		return change{ID: r.Score % servedKeys, Row: r, Delete: isDeletion(r.Score)}
	}), "players")
	dataflow.Serve(players, "served")
	dataflow.Write(players.Updates(), "out", x.committed.Sink())
	dataflow.Write(numbers, "unreliable", unreliable{&x.failPersist})
}

// read reads all keys again and again for some time.
func (x *trial) read(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); pass(17 * time.Millisecond) {
		for key := range servedKeys {
			ctx, cancel := context.WithTimeout(x.t.Context(), time.Minute)
			got, err := x.ReadRow(ctx, "served", strconv.Itoa(key))
			cancel()
			must(x.t, err)
			if x.seen[got.Checkpoint] == nil {
				x.seen[got.Checkpoint] = map[int]string{}
			}
			before, ok := x.seen[got.Checkpoint][key]
			if ok && before != string(got.JSON) || got.Checkpoint < x.latest[key] {
				x.t.Fatalf("key %d: %s in checkpoint %d, after %s in %d", key, got.JSON, got.Checkpoint, before,
					x.latest[key])
			}
			x.seen[got.Checkpoint][key], x.latest[key] = string(got.JSON), got.Checkpoint
		}
	}
}

// check verifies that each row was committed, and that the rows of a checkpoint are those of one prefix of the input.
func (x *trial) check() {
	committed := map[string]bool{}
	for _, u := range x.committed.Values() {
		text, _ := json.Marshal(u.After)
		committed[string(text)] = true
	}
	for checkpoint, rows := range x.seen {
		records, last := map[int]int{}, -1
		for key, text := range rows {
			r := row{Score: -1}
			if text != "" && (json.Unmarshal([]byte(text), &r) != nil || !committed[text]) {
				x.t.Errorf("checkpoint %d has served %s, which was taken back", checkpoint, text)
			}
			records[key], last = r.Score, max(last, r.Score)
		}
		isPrefix := false
		for end := max(last, 0); end <= last+servedKeys && !isPrefix; end++ {
			isPrefix = areRowsOf(end, records)
		}
		if !isPrefix {
			x.t.Errorf("checkpoint %d has served rows of different moments: %v", checkpoint, rows)
		}
	}
}

// areRowsOf reports whether keys have the records that they have before the record end; -1 is no row.
func areRowsOf(end int, records map[int]int) bool {
	for key, got := range records {
		want := -1
		for i := key; i < end; i += servedKeys {
			want = i
			if isDeletion(i) {
				want = -1
			}
		}
		if got != want {
			return false
		}
	}
	return true
}

func TestServedRowsAreCommitted(t *testing.T) {
	for _, hosts := range []int{1, 3} {
		t.Run(fmt.Sprint(hosts, " hosts"), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) { testServedRows(t, hosts) })
		})
	}
}

func testServedRows(t *testing.T, hosts int) {
	x := &trial{
		t: t, committed: dataflowtest.NewCollected[dataflow.Update[int, row]](), seen: map[uint64]map[int]string{},
	}
	cfg := actors.Config{Dir: t.TempDir(), Parallelism: 2, Hosts: hosts, Fabric: fabric.Connect}
	x.run = start(t, cfg, x.build)
	for _, subtasks := range []int{5, 1, 3} {
		x.read(330 * time.Millisecond)
		x.panics.Store(true)
		x.read(330 * time.Millisecond)
		x.failPersist.Store(true)
		x.read(500 * time.Millisecond)

		moved := make(chan error, 1)
		go func() { _, err := x.Rescale(t.Context(), subtasks); moved <- err }()
		x.read(500 * time.Millisecond)
		must(t, <-moved)
	}

	x.Cancel()
	_ = x.wait() // it is canceled
	if _, err := x.ReadRow(t.Context(), "served", "1"); !errors.Is(err, actors.ErrNoAnswer) {
		t.Errorf("a job that has ended returns %v", err)
	}
	x.kills.Add(1)
	x.run = start(t, cfg, x.build)
	x.read(500 * time.Millisecond)
	x.stop()
	must(t, x.wait())
	x.check()
	if len(x.seen) < 10 || x.kills.Load() != 4 || x.failPersist.Load() {
		t.Errorf("the reads have seen %d checkpoints and %d kills", len(x.seen), x.kills.Load())
	}
}

// unreliable is a sink that fails one checkpoint on request, after its barrier has passed.
type unreliable struct{ fails *atomic.Bool }

func (unreliable) Delivery() operator.Delivery                           { return operator.Transactional }
func (unreliable) Recover(context.Context, operator.Recovery) error      { return nil }
func (unreliable) Commit(context.Context, []byte) error                  { return nil }
func (unreliable) Write(context.Context, *operator.Records[int64]) error { return nil }
func (unreliable) Close() error                                          { return nil }
func (u unreliable) Prepare(uint64) (operator.Prepared, error)           { return u, nil }

func (u unreliable) Open(context.Context, operator.Place) (dataflow.Writer[int64], error) {
	return u, nil
}

// Persist takes some time, so that reads fall between a barrier and its commit.
func (u unreliable) Persist(context.Context) ([]byte, error) {
	pass(50 * time.Millisecond)
	if u.fails.CompareAndSwap(true, false) {
		return nil, errors.New("the test fails this checkpoint")
	}
	return []byte{1}, nil
}

func TestServedKeys(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, actors.Config{Parallelism: 2}, func(g *dataflow.Graph) {
			in := paced(g, "in", changes(1, 200, 3))
			dataflow.Serve(dataflow.Rank(upsert(in, "players"), "ranks", func(int, row) int { return 7 }, 9,
				higherFirst), "places")
			address := func(change) netip.Addr { return netip.IPv6Loopback() }
			dataflow.Serve(dataflow.Upsert(dataflow.KeyBy(in, "by address", address), "rows",
				func(change) (string, bool) { return "<home>", true }), "addresses")
		})
		pass(500 * time.Millisecond)
		for _, c := range []struct {
			table, key string
			found      bool
			err        error
		}{
			{"places", `{"Group":7,"Rank":1}`, true, nil}, {"places", `{"Group":7,"Rank":4}`, false, nil},
			{"places", `7`, false, actors.ErrBadKey}, {"places", ``, false, actors.ErrBadKey},
			{"places", `null`, false, actors.ErrBadKey}, {"places", `{"Group":7,"Rang":1}`, false, actors.ErrBadKey},
			{"addresses", "0::1", true, nil}, {"addresses", "::2", false, nil},
			{"addresses", "home", false, actors.ErrBadKey}, {"players", "1", false, actors.ErrNoTable},
		} {
			got, err := r.ReadRow(t.Context(), c.table, c.key)
			if !errors.Is(err, c.err) || (got.JSON != nil) != c.found {
				t.Errorf("key %s of %s: got %s and error %v", c.key, c.table, got.JSON, err)
			}
		}
		must(t, r.wait())
	})
}
