package outbox_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	m.Run()
}

func TestKit(t *testing.T) {
	dataflowtest.TestSink(t, func(*testing.T) dataflowtest.Output[record] {
		s := new(service)
		return dataflowtest.Output[record]{
			Sink: func() dataflow.Sink[record] { return s.sink("") }, Visible: s.visible, Away: s.away,
			Refused: []record{{N: -1}},
		}
	}, func(i int) record { return record{N: int64(i)} })
}

const keys = 16

// numbers returns n records, in order for each key.
func numbers(g *dataflow.Graph, n int64, pad int, opts ...dataflow.ReadOption[record]) dataflow.Stream[record] {
	in := gen.Records(g, "in", n, func(i int64) record { return record{i % keys, i, pad} },
		append(opts, gen.Splits[record](1))...)
	byKey := dataflow.KeyBy(in, "by-key", func(r record) int64 { return r.Key })
	rows := dataflow.Upsert(byKey, "last", func(r record) (record, bool) { return r, true })
	return dataflow.Map(rows.Updates(), "row", func(u dataflow.Update[int64, record]) record { return u.After })
}

// wantNumbers checks that a service has each of n numbers once, and those of a key in order.
func wantNumbers(t *testing.T, s *service, n int) {
	t.Helper()
	if len(s.records) != n {
		t.Fatalf("the service has %d records, want %d", len(s.records), n)
	}
	var counts [keys]int64
	for _, r := range s.records {
		if want := counts[r.Key]*keys + r.Key; r.N != want {
			t.Fatalf("key %d: got record %d, want %d", r.Key, r.N, want)
		}
		counts[r.Key]++
	}
}

type job struct {
	*actors.Job
	wait func() error
}

func start(t *testing.T, cfg actors.Config, build func(*dataflow.Graph)) job {
	t.Helper()
	f := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	cfg.Fabric, cfg.Linger, cfg.ControlPeriod = fabric.Connect, time.Second, time.Second // few ticks
	j, err := actors.New(g, cfg)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- j.Run(context.Background()) }()
	return job{j, func() error { return errors.Join(<-ended, j.Close()) }}
}

func (j job) finish(t *testing.T) {
	t.Helper()
	if err := j.wait(); err != nil {
		t.Fatal(err)
	}
}

// TestOutage writes 40 MiB to a service that is away for five minutes.
func TestOutage(t *testing.T) {
	long.Gate(t)
	virtual.Test(t, func(t *testing.T) {
		const n, pad = 2500, 16 << 10
		s := new(service)
		back := s.away()
		j := start(t, actors.Config{Parallelism: 2, Hosts: 2, CheckpointInterval: 10 * time.Second},
			func(g *dataflow.Graph) {
				dataflow.Write(numbers(g, n, pad, gen.Rate[record](100)), "out", s.sink(""))
			})
		time.Sleep(5 * time.Minute)
		stats := j.Stats()
		if read := stats.Total().Read; read*pad > 24<<20 {
			t.Errorf("the source has read %d records during the outage", read)
		}
		const cause = "the service of the test"
		why := stats.Why()
		if why.Checkpoint == nil || !strings.Contains(why.Checkpoint.Why, cause) ||
			!strings.Contains(why.Paths[0].String(), cause) {
			t.Errorf("why says %v and %+v", why.Paths, why.Checkpoint)
		}
		back()
		j.finish(t)
		wantNumbers(t, s, n)
		stats = j.Stats()
		if stats.Restarts() > 0 {
			t.Errorf("%d restarts", stats.Restarts())
		}
		for _, c := range s.calls {
			if c.bytes > 16<<20 {
				t.Errorf("checkpoint %d has %d bytes of two subtasks", c.checkpoint, c.bytes)
			}
		}
	})
}

// TestMovesWhileFull rescales a flow whose sink asks for a checkpoint whenever the one before is under way.
func TestMovesWhileFull(t *testing.T) {
	long.Gate(t)
	virtual.Test(t, func(t *testing.T) {
		s := &service{delay: 10 * time.Second}
		j := start(t, actors.Config{Parallelism: 1, Hosts: 2, CheckpointInterval: time.Hour}, func(g *dataflow.Graph) {
			dataflow.Write(numbers(g, -1, 64<<10, gen.Rate[record](20)), "out", s.sink(""))
		})
		time.Sleep(15 * time.Second)
		for _, parallelism := range []int{3, 2} {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			if _, err := j.Rescale(ctx, parallelism); err != nil {
				t.Error(err)
			}
		}
		j.Drain()
		j.finish(t)
		stats := j.Stats()
		wantNumbers(t, s, int(stats.Total().Read))
		if stats.Restarts() > 0 {
			t.Errorf("%d restarts", stats.Restarts())
		}
	})
}

// TestGroup writes each record to two sinks of a group, with pauses between records, and fails some calls halfway.
func TestGroup(t *testing.T) {
	long.Gate(t)
	virtual.Test(t, func(t *testing.T) {
		const n = 60
		failed := map[uint64]bool{}
		s := &service{after: func(checkpoint uint64, _ int) error {
			if checkpoint%5 != 0 || failed[checkpoint] {
				return nil
			}
			failed[checkpoint] = true
			return operator.Unavailable(errors.New("the answer is lost"))
		}}
		start(t, actors.Config{Parallelism: 3, Hosts: 3, CheckpointInterval: time.Second}, func(g *dataflow.Graph) {
			in := numbers(g, n, 0, gen.Rate[record](0.7))
			dataflow.Write(in, "a", s.sink("one"))
			dataflow.Write(in, "b", s.sink("one"), dataflow.Parallelism(2))
		}).finish(t)

		var previous uint64
		for _, c := range s.calls {
			if len(c.records) != 2 || c.records[0] != c.records[1] || c.previous != previous {
				t.Errorf("got %+v, want equal numbers for both sinks, after checkpoint %d", c, previous)
			}
			if c.records[0] > 0 {
				previous = c.checkpoint
			}
		}
		if len(s.records) != 2*n || s.repeats == 0 {
			t.Errorf("got %d records and %d repeats, want %d and some", len(s.records), s.repeats, 2*n)
		}
	})
}

// TestSpill writes 20 MiB in a flow that takes only its final checkpoint. The first run fails in the middle of it.
func TestSpill(t *testing.T) {
	long.Gate(t)
	for _, damage := range []string{"", platform.NoSuchFile, "checksum is wrong"} {
		t.Run(damage, func(t *testing.T) {
			const n = 5000
			cfg := actors.Config{Dir: t.TempDir(), CheckpointInterval: -1}
			s := &service{after: func(_ uint64, stored int) error {
				if stored == n/2 {
					return operator.Permanent(errors.New("stop"))
				}
				return nil
			}}
			run := func() error {
				return start(t, cfg, func(g *dataflow.Graph) {
					dataflow.Write(numbers(g, n, 4<<10), "out", s.sink(""))
				}).wait()
			}
			spilled := func() []string {
				files, _ := filepath.Glob(filepath.Join(cfg.Dir, "connectors/out/outbox/*"))
				return files
			}
			if err := run(); err == nil || len(spilled()) < 12 {
				t.Fatalf("got %v and the files %q, want an error and 12 MiB or more", err, spilled())
			}

			s.after = nil
			switch damage {
			case platform.NoSuchFile:
				os.Remove(spilled()[0])
			case "checksum is wrong":
				os.Truncate(spilled()[0], 1000)
			}
			err := run()
			if damage != "" {
				if !operator.IsPermanent(err) || !strings.Contains(err.Error(), damage) {
					t.Errorf("got %v, want a permanent error with %q", err, damage)
				}
				return
			}
			if err := run(); err != nil || s.repeats != n/2 || len(spilled()) > 0 {
				t.Errorf("the third run: %v, %d repeats, the files %q", err, s.repeats, spilled())
			}
			wantNumbers(t, s, n)
		})
	}
}

type cheapClient struct{ *client }

func (cheapClient) CommitCost() operator.CommitCost { return operator.Cheap }

// TestCheapCommits commits each record twice, with numbers of all lengths.
func TestCheapCommits(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, dir, ctx := new(service), t.TempDir(), t.Context()
	if _, ok := operator.As[operator.CommitCoster](s.sink("")); ok {
		t.Error("the outbox states a cost, and its destination does not")
	}
	sink := outbox.Sink(cheapClient{&client{service: s}}, encode)
	if _, ok := operator.As[operator.CommitCoster](sink); !ok {
		t.Error("the outbox hides the cost of its destination")
	}
	starter, _ := operator.As[operator.Starter](sink)
	group, _ := operator.As[operator.GroupCommitter](sink)
	must(starter.Start(ctx, operator.Trial{Dir: func(string) string { return dir }}.Site()))
	w, err := sink.Open(ctx, operator.Place{Parallelism: 1})
	must(err)

	var before os.FileInfo
	for i := range int64(64) {
		must(w.Write(ctx, &operator.Records[record]{Values: []record{{Key: i % keys, N: i}}}))
		prepared, err := w.Prepare(1 << i)
		must(err)
		token, err := prepared.Persist(ctx)
		must(err)
		for range 2 {
			must(group.CommitAll(ctx, 1<<i, []operator.Output{{Sink: group, Tokens: [][]byte{token}}}))
		}
		entries, err := os.ReadDir(dir)
		must(err)
		now, err := entries[0].Info()
		must(err)
		if len(entries) > 1 || before != nil && !os.SameFile(before, now) {
			t.Fatalf("commit %d has made a file: %v", i, entries)
		}
		before = now
	}
	wantNumbers(t, s, 64)
	if s.repeats > 0 {
		t.Errorf("%d records were repeated", s.repeats)
	}
}
