package actors

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// copies are the state directories of lost hosts, by their identities.
type copies map[string]string

func (c copies) Stores() []string { return slices.Sorted(maps.Keys(c)) }

func (c copies) IsShared() bool { return true }

func (c copies) Open(store string) (*snapshot.Store, error) {
	return snapshot.View(snapshot.Config{Dir: c[store], Flow: "test"})
}

// copiesOf opens state directories as replicas of another host.
func copiesOf(t *testing.T, dirs ...string) copies {
	c := copies{}
	for _, dir := range dirs {
		of, err := snapshot.Owner(dir)
		if err != nil {
			t.Fatal(err)
		}
		c[of.ID] = dir
	}
	return c
}

// TestAnotherLead loses two of three hosts, one of them with the leader. The third host leads the job from
// replicas, next to a new host, and soon no longer needs the replicas.
func TestAnotherLead(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		dir, latest := t.TempDir(), uint64(0)
		ruling := func(epoch uint32) *Epoch {
			complete := func(_ context.Context, id uint64, _ []string) error {
				latest = id
				return nil
			}
			return &Epoch{StateID: "job", Number: epoch, Durable: latest, ConfirmDurable: complete}
		}
		out := newLedger[operator.Entry[int, int64]]()
		cfg := Config{Dir: dir, Hosts: 3, Parallelism: 3, CheckpointInterval: 100 * time.Millisecond, Epoch: ruling(1)}
		r := runJob(t, cfg, countSlowly(out))
		time.Sleep(time.Second)
		r.end(true)

		cfg.Dir, cfg.Hosts, cfg.Epoch = filepath.Join(dir, "host-2"), 1, ruling(2)
		cfg.Epoch.ChangeLeader = func() error { return nil }
		r = runJob(t, cfg, countSlowly(out)) // without the others' state it waits for them
		time.Sleep(time.Minute)
		if s := r.Stats(); s.Phase != stats.Waiting || !strings.Contains(s.Failure, "hosts that it ran on") {
			t.Errorf("without a part of its state the job is in phase %v: %q; want it to wait", s.Phase, s.Failure)
		}
		r.halt()

		cfg.Hosts = 2
		cfg.Replicas, cfg.Epoch = copiesOf(t, dir, filepath.Join(dir, "host-3")), ruling(3)
		r = runJob(t, cfg, countSlowly(out))
		time.Sleep(time.Second)
		r.end(true)

		cfg.Replicas, cfg.Epoch = nil, ruling(4)
		runJob(t, cfg, countSlowly(out)).end(false)
		counts := map[operator.Entry[int, int64]]int{}
		for _, e := range out.all() {
			counts[e]++
		}
		if n := len(out.all()); n != 900 || len(counts) != n {
			t.Errorf("got %d counts, %d of them different; want 900", n, len(counts))
		}
	})
}

// onceOnly is a sink that fails if it must commit a token again.
type onceOnly struct {
	*ledger[operator.Entry[int, int64]]
	committed sync.Map
}

func (s *onceOnly) Commit(ctx context.Context, token []byte) error {
	if _, again := s.committed.LoadOrStore(string(token), true); again {
		return operator.Permanent(fmt.Errorf("%q is committed again", token))
	}
	return s.ledger.Commit(ctx, token)
}

// TestAnotherLeadAfterStop has nothing to commit, although only the former leader had the files of the sink.
func TestAnotherLeadAfterStop(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		dir, latest := t.TempDir(), uint64(0)
		confirm := func(_ context.Context, id uint64, _ []string) error {
			latest = id
			return nil
		}
		out := &onceOnly{ledger: newLedger[operator.Entry[int, int64]]()}
		cfg := Config{Dir: dir, Hosts: 2, Parallelism: 2, CheckpointInterval: time.Hour}
		cfg.Epoch = &Epoch{StateID: "job", Number: 1, ConfirmDurable: confirm}
		r := runJob(t, cfg, countSlowly(out))
		time.Sleep(time.Second)
		r.end(true)

		cfg.Dir, cfg.Hosts, cfg.Replicas = filepath.Join(dir, "host-2"), 1, copiesOf(t, dir)
		cfg.Epoch = &Epoch{StateID: "job", Number: 2, Durable: latest, ConfirmDurable: confirm}
		runJob(t, cfg, countSlowly(out)).end(false)
		if n := len(out.all()); n != 900 {
			t.Errorf("got %d counts, want 900", n)
		}
	})
}

// TestLeadWithoutLatest waits for another epoch if this host lacks the latest confirmed checkpoint. Otherwise it
// would commit output a second time.
func TestLeadWithoutLatest(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		yields := 0
		cfg := Config{Dir: t.TempDir()}
		cfg.Epoch = &Epoch{StateID: "job", Number: 2, Durable: 7, ChangeLeader: func() error {
			yields++
			return nil
		}}
		r := runJob(t, cfg, countSlowly(newLedger[operator.Entry[int, int64]]()))
		time.Sleep(time.Minute)
		if s := r.Stats(); s.Phase != stats.Waiting || !strings.Contains(s.Failure, "another one must lead") {
			t.Errorf("after a minute the job is in phase %v: %q; want it to wait", s.Phase, s.Failure)
		}
		r.halt()
		if !errors.Is(r.err, ErrUnfinished) || yields < 10 {
			t.Errorf("got %v after it has yielded %d times, want an unfinished job that goes on trying", r.err, yields)
		}
	})
}

// TestUndecidedCheckpoint has a checkpoint that all hosts have saved and that the cluster has not confirmed. The
// epoch that took it resumes from it, and lets the cluster confirm it before the output is committed. Another epoch
// resumes from the latest confirmed checkpoint.
func TestUndecidedCheckpoint(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		latest, away, restored := uint64(0), 0, uint64(0)
		complete := func(_ context.Context, id uint64, _ []string) error {
			if away > 0 {
				away--
				return errors.New("no leader")
			}
			latest = id
			return nil
		}
		out := newLedger[operator.Entry[int, int64]]()
		cfg := Config{
			Dir: t.TempDir(), CheckpointInterval: 100 * time.Millisecond,
			Epoch: &Epoch{StateID: "job", Number: 1, ConfirmDurable: complete},
		}
		r := runJob(t, cfg, countSlowly(out))
		time.Sleep(time.Second)
		before := latest
		for away = 3; latest == before; {
			time.Sleep(10 * time.Millisecond)
		}
		away = 1_000_000
		time.Sleep(200 * time.Millisecond)
		r.halt()
		if n := len(out.all()); n >= 900 || away == 1_000_000 {
			t.Errorf("the run had not much to do any more: %d counts", n)
		}

		away = 0
		cfg.Epoch = &Epoch{StateID: "job", Number: 2, Durable: latest, ConfirmDurable: complete}
		cfg.Events.Restored = func(id uint64, _ time.Time) { restored = id }
		decided := latest
		runJob(t, cfg, countSlowly(out)).end(false)
		if restored != decided {
			t.Errorf("the next run resumed from checkpoint %d, and the latest one that counts is %d", restored, decided)
		}
		if n := len(out.all()); n != 900 {
			t.Errorf("got %d counts, want 900", n)
		}
	})
}

// TestSurvivorsWriteNothing loses one of three hosts while no state changes. Only its state is written again.
func TestSurvivorsWriteNothing(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		cues := make([]cue, 101)
		for i := range cues {
			cues[i] = cue{time.Duration(i/100) * time.Hour, ev{Key: i}}
		}
		cfg := Config{Dir: t.TempDir(), Hosts: 3, Parallelism: 6, CheckpointInterval: 100 * time.Millisecond}
		segments := func() (all []*snapshot.Ref) {
			src := &scripted{order: []string{"0"}, splits: map[string][]cue{"0": cues}}
			j := newJob(t, cfg, func(g *dataflow.Graph) {
				byKey := dataflow.KeyBy(dataflow.Read(g, "in", src), "by-key", func(e ev) int { return e.Key })
				counts := dataflow.Rolling(byKey, "count", agg.Count[ev]())
				dataflow.Write(counts, "out", newLedger[operator.Entry[int, int64]]())
			})
			j.cfg.Assign = nil // with -scatter, no task would stay with its state
			ctx, stop := context.WithCancel(t.Context())
			time.AfterFunc(time.Second, stop)
			if err := errors.Join(j.Run(ctx), j.Close()); err != nil {
				t.Fatal(err)
			}
			_, manifests, err := snapshot.ReadManifests(cfg.Dir)
			if err != nil {
				t.Fatal(err)
			}
			return slices.Collect(manifests[len(manifests)-1].Refs())
		}

		before, lost := segments(), copiesOf(t, filepath.Join(cfg.Dir, "host-3"))
		cfg.Hosts, cfg.Replicas = 2, lost
		after, entries := segments(), uint32(0)
		for _, ref := range before {
			stays := slices.ContainsFunc(after, func(r *snapshot.Ref) bool { return *r == *ref })
			if isLost := lost[ref.Store] != ""; stays == isLost {
				t.Errorf("%+v: lost %v, and still in use %v", *ref, isLost, stays)
			}
		}
		for _, ref := range after {
			entries += ref.Entries
		}
		if entries != 100 {
			t.Errorf("got %d entries, want 100", entries)
		}
	})
}
