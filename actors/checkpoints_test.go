package actors

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// damaged has replicas that cannot be opened.
type damaged struct{ copies }

func (damaged) Open(string) (*snapshot.Store, error) { return nil, errors.New("input/output error") }

// epochs runs a job of a cluster, one epoch after the other.
type epochs struct {
	t      *testing.T
	cfg    Config
	out    *ledger[operator.Entry[int, int64]]
	latest uint64
	run    *running
}

// next starts the next epoch.
func (e *epochs) next() *running {
	epoch := uint32(1)
	if r := e.cfg.Epoch; r != nil {
		epoch = r.Number + 1
	}
	e.cfg.Epoch = &Epoch{
		StateID: "job", Number: epoch, Durable: e.latest,
		ConfirmDurable: func(_ context.Context, id uint64, _ []string) error {
			e.latest = id
			return nil
		},
	}
	e.run = runJob(e.t, e.cfg, countSlowly(e.out))
	return e.run
}

// check compares the trouble that the job reports with the number of state directories that the hosts need for a
// savepoint.
func (e *epochs) check(savepoint uint64, trouble string, stores int) {
	e.t.Helper()
	if s := e.run.Stats().Trouble; !strings.HasPrefix(s, trouble) || (s == "") != (trouble == "") {
		e.t.Errorf("the trouble is %q, want %q", s, trouble)
	}
	for _, s := range []*snapshot.Store{e.run.Store(), e.run.others.hosts[0].Store} {
		m, err := s.Load(savepoint)
		if err != nil {
			e.t.Fatal(err)
		}
		if n := len(m.Stores()); n != stores {
			e.t.Errorf("the savepoint is in %d stores, want %d", n, stores)
		}
	}
}

// TestSavepointComesHome loses two of three hosts. The first epoch that can read their parts of a savepoint copies
// these to the remaining hosts. Until then the job reports the missing parts, unless no host can read them. The state
// is on disk.
func TestSavepointComesHome(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		dir, killed := t.TempDir(), make(chan struct{})
		e := epochs{t: t, out: newLedger[operator.Entry[int, int64]]()}
		e.cfg = spilling(Config{Dir: dir, Hosts: 3, Parallelism: 3, CheckpointInterval: 100 * time.Millisecond})
		e.next()
		time.Sleep(time.Second)
		id, err := e.run.Savepoint(t.Context(), "keep")
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		before := len(e.out.all())
		e.run.end(true)

		all := copiesOf(t, dir, filepath.Join(dir, "host-3"))
		e.cfg.Dir, e.cfg.Hosts, e.cfg.Replicas = filepath.Join(dir, "host-2"), 2, all
		e.cfg.Faults = func(point string) {
			if point == env.BeforeCollect {
				<-killed
			}
		}
		e.next()
		time.Sleep(time.Second)
		e.check(id, "savepoints [", 3)
		e.run.Cancel()
		synctest.Wait() // until the cancellation has reached the hosts, which would otherwise copy the parts
		close(killed)
		e.run.halt()

		e.cfg.Replicas, e.cfg.Faults = damaged{all}, nil
		e.next()
		time.Sleep(time.Second)
		e.check(id, "", 3)
		e.run.end(true)

		e.cfg.Replicas = all
		e.next()
		time.Sleep(time.Second)
		e.check(id, "", 1)
		e.run.end(true)

		e.cfg.Replicas, e.cfg.From, e.out = nil, id, newLedger[operator.Entry[int, int64]]()
		e.out.lenient = true // the savepoint's tokens are another ledger's
		e.next().end(false)
		if n := len(e.out.all()); n != 900-before {
			t.Errorf("from the savepoint: got %d counts, want %d", n, 900-before)
		}
	})
}

// TestSavepointComesHomeAfterFailedReads has errors that say nothing about the savepoint, which one epoch must outlast.
func TestSavepointComesHomeAfterFailedReads(t *testing.T) {
	for fault, times := range map[error]int32{syscall.EIO: 2, syscall.EMFILE: 5} {
		virtual.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			e := epochs{t: t, out: newLedger[operator.Entry[int, int64]]()}
			e.cfg = Config{Dir: dir, Hosts: 3, Parallelism: 3, CheckpointInterval: 100 * time.Millisecond}
			e.next()
			time.Sleep(time.Second)
			id, err := e.run.Savepoint(t.Context(), "keep")
			if err != nil {
				t.Fatal(err)
			}
			e.run.end(true)

			var isCopying atomic.Bool
			var reads atomic.Int32
			replica := filepath.Join(dir, "host-3")
			defer failpoint.Handle(func(_, path string) error {
				if isCopying.Load() && strings.HasPrefix(path, replica) && reads.Add(1) <= times {
					return fault
				}
				return nil
			})()
			e.cfg.Dir, e.cfg.Hosts, e.cfg.Replicas = filepath.Join(dir, "host-2"), 2, copiesOf(t, dir, replica)
			e.cfg.Faults = func(point string) { isCopying.CompareAndSwap(false, point == env.BeforeCollect) }
			e.next()
			time.Sleep(2 * time.Second)
			if reads.Load() <= times {
				t.Errorf("%v: got %d reads, want more than %d", fault, reads.Load(), times)
			}
			e.check(id, "", 1)
			e.run.end(true)
		})
	}
}
