package actors

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

type intTable = dataflow.Table[int, int]

// A shop is a flow that is deployed again and again. Its first table has the last amount of each order.
type shop struct {
	t      *testing.T
	cfg    Config
	source *scripted
	orders map[int]int // the oracle
}

const shopOrders = 1500

func newShop(t *testing.T, cfg Config) *shop {
	cfg.Dir, cfg.CheckpointInterval, cfg.Retain = t.TempDir(), 100*time.Millisecond, 2
	source := &scripted{splits: map[string][]cue{}, order: []string{"all"}, endless: true}
	s := &shop{t: t, cfg: cfg, source: source, orders: map[int]int{}}
	s.sell(shopOrders)
	return s
}

// sell adds n changes to the input. An amount of 0 deletes an order.
func (s *shop) sell(n int) {
	cues := s.source.splits["all"]
	for range n {
		i := len(cues)
		e := ev{Key: i * 7 % shopOrders, At: int64(i), N: i * 13 % 101}
		s.orders[e.Key] = e.N
		if e.N == 0 {
			delete(s.orders, e.Key)
		}
		cues = append(cues, cue{ev: e})
	}
	s.source.splits["all"] = cues
}

func (s *shop) flow(steps func(intTable), opts ...dataflow.Option) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		in := dataflow.Read(g, "in", s.source, dataflow.EventTime(evTime, 0))
		byID := dataflow.KeyBy(in, "by-id", func(e ev) int { return e.Key }, dataflow.Parallelism(1))
		steps(dataflow.Upsert(byID, "orders", func(e ev) (int, bool) { return e.N, e.N != 0 }, opts...))
	}
}

func (s *shop) start(steps func(intTable)) *running { return runJob(s.t, s.cfg, s.flow(steps)) }

// deploy runs a release until it has long caught up.
func (s *shop) deploy(steps func(intTable)) stats.Job {
	s.t.Helper()
	r := s.start(steps)
	time.Sleep(12 * time.Second)
	r.end(true)
	return r.Stats()
}

// plan returns the steps that a start would not simply keep.
func (s *shop) plan(build func(*dataflow.Graph)) (string, error) {
	f := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	g, err := f.Build(f.Params())
	if err != nil {
		s.t.Fatal(err)
	}
	resumption, err := Resume(g, s.cfg)
	var changes []restore.Change
	if e, ok := errors.AsType[*restore.Error](err); ok {
		changes = e.Changes
	} else if err == nil {
		changes = resumption.Changes
	}
	var words []string
	for _, c := range changes {
		if c.Action != restore.Keep && (g.Step(c.Step) == nil || g.Step(c.Step).Kind != "key by") {
			words = append(words, fmt.Sprint(c.Action, " ", c.Step))
		}
	}
	return strings.Join(words, ", "), err
}

func (s *shop) want(m *mirror, want map[int]int) {
	s.t.Helper()
	if got := m.table(); !maps.Equal(got, want) {
		s.t.Fatalf("the sink has %d rows, which differ from the %d of the table", len(got), len(want))
	}
}

// totals sums the orders of at least some amount by their ID modulo n.
func totals(t intTable, least, n int, opts ...dataflow.Option) intTable {
	large := dataflow.MapRows(t, "large", func(_, amount int) (int, bool) { return amount, amount >= least }, opts...)
	return dataflow.Regroup(large, "totals", func(id, _ int) int { return id % n }, agg.Sum(func(n int) int { return n }))
}

func (s *shop) totals(least, n int) map[int]int {
	sums := map[int]int{}
	for id, amount := range s.orders {
		if amount >= least {
			sums[id%n] += amount
		}
	}
	return sums
}

func updatesOf(t intTable, name string) dataflow.Keyed[int, intUpdate] {
	return dataflow.KeyBy(t.Updates(), name, func(u intUpdate) int { return u.Key % 10 })
}

// TestFill adds steps, changes a function and goes back, in each mode of the engine.
func TestFill(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for name, cfg := range map[string]Config{
		"one task": {},
		"hosts":    {Parallelism: 4, Hosts: 3},
		"micro-batches": {Parallelism: 2, MicroBatch: &MicroBatch{
			Interval: 50 * time.Millisecond, Every: 2,
			Policy: func() governor.BatchPolicy { return governor.FixedBatch(500) },
		}},
	} {
		t.Run(name, func(t *testing.T) {
			long.Sample(t, 4)
			t.Parallel()
			virtual.Test(t, func(t *testing.T) {
				s, kept, added, sums := newShop(t, cfg), newMirror(), newMirror(), newMirror()
				log, filledLog := newLedger[intUpdate](), newLedger[intUpdate]()
				s.deploy(func(t intTable) { kept.write(t, "kept") })
				release := func(least, version int) func(intTable) {
					return func(t intTable) {
						kept.write(t, "kept")
						added.write(t, "added")
						sums.write(totals(t, least, 700, dataflow.Version(version)), "sums")
						dataflow.Write(t.Updates(), "log", log)
						dataflow.Write(t.Updates(), "filled-log", filledLog, dataflow.Fill())
					}
				}

				rows := len(s.orders)
				got := s.deploy(release(0, 0))
				sent := got.Counters[stats.CounterKey{Step: "orders", Name: stats.RowsSent}]
				if added.writes != rows || int(sent) != rows || len(filledLog.all()) != rows || added.portions < 2 {
					t.Errorf("of %d rows, %d were sent, %d written in %d portions, and %d appended", rows, sent,
						added.writes, added.portions, len(filledLog.all()))
				}
				if len(log.all()) > 0 || kept.fills > 0 || got.Restarts() > 0 {
					t.Errorf("other sinks have got %d rows and %d fills; %d restarts", len(log.all()), kept.fills,
						got.Restarts())
				}

				for _, r := range []struct{ least, version int }{{0, 0}, {60, 1}, {0, 0}} {
					s.sell(300)
					s.deploy(release(r.least, r.version))
					s.want(kept, s.orders)
					s.want(added, s.orders)
					s.want(sums, s.totals(r.least, 700))
				}
				if added.fills != 1 || sums.fills != 3 {
					t.Errorf("got %d and %d fills, want 1 and 3", added.fills, sums.fills)
				}
			})
		})
	}
}

// TestFillIsInterrupted lets a fill fail, stops it, and resumes it with other tasks.
func TestFillIsInterrupted(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		s, added, sums := newShop(t, Config{Parallelism: 2}), newMirror(), newMirror()
		s.deploy(func(intTable) {})
		release := func(t intTable) {
			added.write(t, "added")
			sums.write(totals(t, 0, 5), "sums")
		}
		rows, writes, failures := len(s.orders), 0, 0
		added.fail = func() error {
			if writes++; writes%23 != 0 || failures == 3 {
				return nil
			}
			failures++
			return errors.New("broken")
		}
		s.sell(300)
		for _, s.cfg.Parallelism = range []int{3, 1} {
			r := s.start(release)
			time.Sleep(350 * time.Millisecond)
			for r.Stats().Checkpoints.Completed == 0 { // a failure may have come before the first one
				time.Sleep(10 * time.Millisecond)
			}
			r.halt()
			if plan, _ := s.plan(s.flow(release)); plan != "fill added, fill totals, fill sums" {
				t.Fatalf("the next start would %s", plan)
			}
		}
		s.cfg.Parallelism = 4
		s.deploy(release)
		s.want(added, s.orders)
		s.want(sums, s.totals(0, 5))
		if added.fills != 1 || added.writes != rows || failures != 3 {
			t.Errorf("%d fills have written %d of %d rows, with %d failures", added.fills, added.writes, rows, failures)
		}
	})
}

// TestChangeDuringFill deploys again before a fill has ended.
func TestChangeDuringFill(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		s, added, sums := newShop(t, Config{Parallelism: 2}), newMirror(), newMirror()
		s.deploy(func(intTable) {})
		r := s.start(func(t intTable) {
			added.write(totals(t, 0, shopOrders), "added")
			newMirror().write(t, "slow")
		})
		for len(added.table()) == 0 {
			time.Sleep(time.Millisecond)
		}
		r.end(true)
		if added.filled == nil {
			t.Fatal("the fill has ended")
		}

		s.sell(100)
		s.deploy(func(t intTable) {
			all := totals(t, 0, shopOrders)
			added.write(all, "added")
			newMirror().write(t, "slow")
			sums.write(dataflow.Regroup(all, "all", func(int, int) int { return 0 }, agg.Sum(func(n int) int { return n })),
				"sums")
		})
		s.want(added, s.orders)
		s.want(sums, s.totals(0, 1))
	})
}

// TestFillAfterGoingBack resumes from a savepoint, and then with a sink that has lost rows.
func TestFillAfterGoingBack(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		s, out := newShop(t, Config{Parallelism: 2}), newMirror()
		release := func(t intTable) { out.write(t, "out") }
		r := s.start(release)
		time.Sleep(5 * time.Second)
		savepoint, err := r.Savepoint(t.Context(), "good")
		r.end(true)
		if err != nil {
			t.Fatal(err)
		}
		orders, cues := maps.Clone(s.orders), s.source.splits["all"]
		s.sell(shopOrders)
		s.deploy(release)

		s.cfg.From, s.source.splits["all"] = savepoint, cues
		s.deploy(release)
		s.want(out, orders)

		s.cfg.From, out.committed, out.rows = 0, 0, map[int]int{-1: 1}
		s.deploy(release)
		s.want(out, orders)
		s.deploy(release)
		if out.fills != 2 {
			t.Errorf("got %d fills, want 2", out.fills)
		}
	})
}

// TestDrainAndRescaleDuringFill asks for both while rows are left.
func TestDrainAndRescaleDuringFill(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		s, out := newShop(t, Config{Parallelism: 2}), newMirror()
		s.deploy(func(intTable) {})
		r := s.start(func(t intTable) { out.write(t, "out") })
		time.Sleep(200 * time.Millisecond)
		if _, err := r.Rescale(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		r.end(true)
		s.want(out, s.orders)

		out = newMirror()
		r = s.start(func(t intTable) { out.write(t, "out", dataflow.Version(1)) })
		time.Sleep(200 * time.Millisecond)
		r.Drain()
		r.end(false)
		s.want(out, s.orders)
	})
}

// TestFillBehindLatest has a Latest between the table and the sink. One that is timed must be new, as it holds updates.
func TestFillBehindLatest(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for _, when := range []dataflow.Release{dataflow.AtBarrier(), dataflow.Every(time.Second)} {
		virtual.Test(t, func(t *testing.T) {
			s, out, log := newShop(t, Config{Parallelism: 2}), newMirror(), newLedger[intUpdate]()
			latest := func(t intTable) intTable {
				updates := dataflow.Latest(t.Updates(), "latest", func(u intUpdate) int { return u.Key }, when)
				dataflow.Write(updates, "log", log)
				return dataflow.TableOf(updates)
			}
			s.deploy(func(t intTable) {
				if when == dataflow.AtBarrier() {
					latest(t)
				}
			})
			logged := len(log.all())
			s.deploy(func(t intTable) { out.write(latest(t), "out") })
			s.want(out, s.orders)
			if len(log.all()) != logged || out.writes != len(s.orders) {
				t.Errorf("%v: %d rows are logged again, and %d of %d filled", when, len(log.all())-logged, out.writes,
					len(s.orders))
			}
		})
	}
}

// TestAsOfKeepsWaitingRecords changes the table of an AsOf whose last records wait for the watermark.
func TestAsOfKeepsWaitingRecords(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		s, log := newShop(t, Config{Parallelism: 2, DropState: true}), newLedger[int]()
		run := func(factor int) {
			r := runJob(t, s.cfg, func(g *dataflow.Graph) {
				in := dataflow.Read(g, "in", s.source, dataflow.EventTime(evTime, time.Hour))
				byID := dataflow.KeyBy(in, "by-id", func(e ev) int { return e.Key }, dataflow.Parallelism(1))
				ones := dataflow.Upsert(byID, "ones", func(ev) (int, bool) { return 1, true }, dataflow.AnyOrder())
				rows := dataflow.MapRows(ones, "rows", func(_, n int) (int, bool) { return n * factor, true },
					dataflow.Version(factor))
				dataflow.Write(dataflow.AsOf(byID, "join", rows, func(_ ev, n int, _ bool) (int, bool) { return n, true }),
					"log", log)
			})
			time.Sleep(12 * time.Second)
			if factor == 2 {
				r.Drain()
			}
			r.end(factor == 1)
		}
		run(1)
		early := len(log.all())
		run(2)
		got := log.all()
		if early == shopOrders || len(got) != shopOrders || slices.ContainsFunc(got[early:], func(n int) bool { return n != 2 }) {
			t.Errorf("got %d results and then %v, want %d, the later ones with the new rows", early, got[early:], shopOrders)
		}
	})
}

// relay makes a table whose rows the engine cannot list.
type relay struct{ seen dataflow.Value[int] }

func (r relay) Process(c *dataflow.Context[int, intUpdate], u intUpdate) error {
	c.Emit(u)
	return r.seen.Set(c, u.Key)
}

func relayed(t intTable, opts ...dataflow.Option) intTable {
	return dataflow.TableOf(dataflow.Process(updatesOf(t, "by-digit"), "relay", func() relay {
		return relay{dataflow.NewValue[int]("seen")}
	}, opts...))
}

// TestPlanOfChanges checks what a start would do, without and with DropState.
func TestPlanOfChanges(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	v1, nothing := dataflow.Version(1), func(intTable) {}
	sum := func(opts ...dataflow.Option) func(intTable) { return func(t intTable) { totals(t, 0, 5, opts...) } }
	count := func(t intTable, name string, opts ...dataflow.Option) {
		dataflow.Regroup(t, name, func(id, _ int) int { return id % 5 }, agg.Count[int](), opts...)
	}
	join := func(t intTable) intTable {
		return dataflow.JoinBy(t, "join", t, func(n int) int { return n }, func(_, a int, _ *int) (int, bool) {
			return a, true
		})
	}
	windows := func(t intTable) {
		dataflow.Aggregate(dataflow.Window(updatesOf(t, "by-digit"), window.Tumbling(time.Hour)), "hours",
			agg.Count[intUpdate]())
	}
	doubled := func(t intTable, name string) intTable {
		return dataflow.MapRows(t, name, func(_, n int) (int, bool) { return 2 * n, true })
	}
	copied := func(t intTable) intTable {
		return dataflow.Upsert(updatesOf(t, "by-last"), "copy", func(u intUpdate) (int, bool) { return u.After, true },
			dataflow.AnyOrder())
	}
	filtered := func(t intTable) intTable {
		return dataflow.TableOf(dataflow.Filter(t.Updates(), "filter", func(intUpdate) bool { return true }))
	}
	for name, c := range map[string]struct {
		before, after func(intTable)
		orders        []dataflow.Option
		want, dropped string
	}{
		"nothing":  {before: sum(), after: sum()},
		"added":    {before: nothing, after: sum(), want: "add large, fill totals"},
		"removed":  {before: sum(), after: nothing, want: "remove totals"},
		"function": {before: sum(), after: sum(v1), want: "fill totals"},
		"renamed": {
			before: func(t intTable) { count(t, "old") },
			after:  func(t intTable) { count(t, "new", dataflow.Alias("old")) },
		},
		"filter removed": {before: sum(), after: func(t intTable) {
			dataflow.Regroup(t, "totals", func(id, _ int) int { return id % 5 }, agg.Sum(func(n int) int { return n }))
		}, want: "fill totals"},
		"aggregate": {before: sum(), after: func(t intTable) {
			count(dataflow.MapRows(t, "large", func(_, n int) (int, bool) { return n, true }), "totals")
		}, want: "fill totals"},
		"aggregate before a log": {
			before: func(t intTable) { dataflow.Write(totals(t, 0, 5).Updates(), "log", newLedger[intUpdate]()) },
			after: func(t intTable) {
				large := dataflow.MapRows(t, "large", func(_, n int) (int, bool) { return n, true })
				most := dataflow.Regroup(large, "totals", func(id, _ int) int { return id % 5 },
					agg.Max(func(n int) int { return n }))
				dataflow.Write(most.Updates(), "log", newLedger[intUpdate]())
			},
			want: "refuse totals", dropped: "fill totals",
		},
		"behind a join": {
			before: func(t intTable) { join(t) }, after: func(t intTable) { count(join(t), "count") }, want: "fill count",
		},
		"first table": {
			before: sum(), after: sum(), orders: []dataflow.Option{v1},
			want: "refuse orders, reset totals", dropped: "reset orders, reset totals",
		},
		"stream added":  {before: nothing, after: func(t intTable) { relayed(t) }, want: "fill relay"},
		"windows added": {before: nothing, after: windows, want: "add hours"},
		"stream behind a function": {
			before: func(t intTable) { relayed(totals(t, 0, 5)) }, after: func(t intTable) { relayed(totals(t, 0, 5, v1)) },
			want: "fill totals, refuse relay", dropped: "fill totals, fill relay",
		},
		"function added before a stream": {
			before: func(t intTable) { copied(t) }, after: func(t intTable) { copied(doubled(t, "twice")) },
			want: "add twice, refuse copy", dropped: "add twice, fill copy",
		},
		"function removed before a stream": {
			before: func(t intTable) { windows(doubled(t, "twice")) }, after: windows,
			want: "refuse hours", dropped: "reset hours",
		},
		"function added before a function": {
			before: func(t intTable) { relayed(doubled(t, "twice")) },
			after:  func(t intTable) { relayed(doubled(doubled(t, "first"), "twice")) },
			want:   "add first, refuse relay", dropped: "add first, fill relay",
		},
		"filter added to a stream": {
			before: windows, after: func(t intTable) { windows(filtered(t)) }, want: "add filter",
		},
		"empty table in between": {
			before: func(t intTable) { count(relayed(t), "count") },
			after:  func(t intTable) { count(copied(relayed(t)), "count") },
			want:   "add copy, refuse count", dropped: "add copy, reset count",
		},
		"unlisted": {
			before: func(t intTable) { relayed(t) }, after: func(t intTable) { count(relayed(t), "count") },
			want: "refuse count", dropped: "refuse count",
		},
		"unlisted, with the remedy": {
			before: func(t intTable) { relayed(t) }, after: func(t intTable) { count(relayed(t, v1), "count") },
			want: "refuse relay, fill count", dropped: "fill relay, fill count",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			virtual.Test(t, func(t *testing.T) {
				s := newShop(t, Config{})
				r := s.start(c.before)
				time.Sleep(200 * time.Millisecond)
				r.end(true)
				for _, want := range []string{c.want, c.dropped} {
					if s.cfg.DropState && want == "" {
						want = c.want
					}
					got, err := s.plan(s.flow(c.after, c.orders...))
					if got != want || (err != nil) != strings.Contains(want, "refuse") {
						t.Errorf("DropState is %v: got %q and %v, want %q", s.cfg.DropState, got, err, want)
					}
					s.cfg.DropState = true
				}
			})
		})
	}
}
