// Package standby lets the replicas of a program take turns at one job, whose checkpoints are in a bucket.
//
//	check ─▶ stand by ─▶ take the lease ─▶ lead ─▶ stop, end or fail: release the lease
//	            ▲                           │
//	            └──── fenced or refused ────┘
//
// Each term of a replica is a new [actors.Job], which resumes from the bucket and fences the one before.
//
// The package belongs to the engine: programs do not import it.
package standby

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/spill"
	"github.com/flyball-stream/flyball/cluster/internal/lease"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Config configures a [Replica].
type Config struct {
	Graph  *plan.Graph
	Engine actors.Config // with a bucket
	// Note returns the leader's health, which the lease carries to the standbys.
	Note func() json.RawMessage
	// StandsBy is called each time that the replica begins to stand by.
	StandsBy func()
	// IsFinal reports whether a refusal ends the run, instead of being tried again. It may be nil.
	IsFinal func(refusal error) bool
	// Tell gets the changes of the replica's role.
	Tell func(level slog.Level, event, text string)
}

// A Replica runs a job while it holds the lease, and otherwise stands by. Any goroutine may call its methods.
type Replica struct {
	cfg   Config
	name  string
	bound actors.Bound
	lease *lease.Lease

	finished *actors.Job // set by Run

	mu   sync.Mutex
	view View
}

// A View is a replica's knowledge of the election.
type View struct {
	Job     *actors.Job     // of the present term, or of the one that has ended the run; otherwise nil
	Leader  string          // the name of the replica that leads; "" if none is known to
	Note    json.RawMessage // the latest of a leader, if Job is nil
	Refusal error           // why the replica cannot lead

	unreachable error // why it cannot use the lease
	hasStoodBy  bool
	isOver      bool
}

// New checks the configuration and the directories that a leader needs. It makes no request.
func New(c Config) (*Replica, error) {
	_, bound, err := actors.BoundOn(c.Graph, c.Engine, 0)
	if err == nil {
		err = snapshot.CheckWritable(c.Engine.Dir)
	}
	if err == nil && c.Engine.SpillDir != "" && c.Engine.Goals.Disk > 0 {
		err = spill.CheckDir(c.Engine.SpillDir)
	}
	if err != nil {
		return nil, err
	}
	name := Name()
	return &Replica{cfg: c, name: name, bound: bound, lease: lease.New(c.Engine.Bucket.Store, name)}, nil
}

// Name returns the name of this process among replicas.
func Name() string {
	host, _ := os.Hostname() // the name is only for people
	return fmt.Sprintf("%s/%d", host, os.Getpid())
}

// View returns the present view.
func (r *Replica) View() View {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.view
}

func (r *Replica) update(f func(*View)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(&r.view)
}

// After a term, a replica leaves the lease to the others for a pause, which doubles while it cannot take over.
const firstPause, longestPause = time.Second, 30 * time.Second

// Run takes part in the election until ctx ends, or the job ends or fails in a term of this replica. A replica whose
// flow does not fit the state returns before it has written anything.
func (r *Replica) Run(ctx context.Context) error {
	defer r.update(func(v *View) { v.isOver = true })
	if err := r.checkStart(ctx); ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	isFirst, err := r.poll(ctx, true)
	if operator.IsPermanent(err) {
		return err
	}

	for pause := time.Duration(0); isFirst || r.standBy(ctx, pause); isFirst = false {
		t := r.lead(ctx, isFirst)
		switch t.next(isFirst, ctx.Err() != nil) {
		case end:
			return t.err
		case deposed:
			pause = firstPause
			r.update(func(v *View) { v.Job, v.Leader = nil, "" })
			r.cfg.Tell(slog.LevelWarn, "deposed", "another replica has taken over")
		case refused:
			if r.isFinal(t.err) {
				return t.err
			}
			pause = min(max(2*pause, firstPause), longestPause)
			r.update(func(v *View) { v.Job, v.Leader, v.Refusal = nil, "", t.err })
			r.cfg.Tell(slog.LevelError, "refused", fmt.Sprintf("this replica cannot lead, and tries again: %v", t.err))
		}
	}
	return nil
}

func (r *Replica) isFinal(refusal error) bool { return r.cfg.IsFinal != nil && r.cfg.IsFinal(refusal) }

// checkStart is check for a replica that starts. It believes a refusal only if that lasts: the check reads the store
// before it asks the services, and a leader may have created the state or changed the flow in between.
func (r *Replica) checkStart(ctx context.Context) error {
	const repeats, pause = 2, 500 * time.Millisecond
	err := r.check(ctx)
	for i := 0; i < repeats && err != nil; i++ {
		if record, _, _ := r.lease.Poll(ctx); record.ID == "" {
			break
		}
		env.Wait(ctx, pause)
		err = r.check(ctx)
	}
	return err
}

// check returns why the replica could not take over from the latest checkpoint. A service that is away is no reason.
func (r *Replica) check(ctx context.Context) error {
	start, err := actors.ResumeContext(ctx, r.cfg.Graph, r.cfg.Engine)
	if start != nil && len(start.Refusals) == 0 {
		return nil
	}
	return err
}

// standBy returns true when the replica has taken the lease, and false when ctx ends. It leaves the lease to the others
// for a pause, and for as long as its checks fail.
func (r *Replica) standBy(ctx context.Context, pause time.Duration) bool {
	if ctx.Err() != nil {
		return false
	}
	r.cfg.Tell(slog.LevelInfo, "standby", "standing by: "+r.View().describeLeader())
	r.update(func(v *View) { v.hasStoodBy = true })
	r.cfg.StandsBy()
	for due := time.Now().Add(pause); ctx.Err() == nil; {
		env.Wait(ctx, r.lease.PollPeriod())
		if r.View().Refusal != nil && time.Now().After(due) {
			err := r.check(ctx)
			r.update(func(v *View) { v.Refusal = err })
			if err != nil && !r.isFinal(err) { // which the next term returns
				pause = min(2*pause, longestPause)
				due = time.Now().Add(pause)
			}
		}
		if isTaken, _ := r.poll(ctx, time.Now().After(due)); isTaken { // the view has the error
			return true
		}
	}
	return false
}

// poll updates the view, and takes the lease if that is wanted and free.
func (r *Replica) poll(ctx context.Context, isWanted bool) (isTaken bool, err error) {
	record, isFree, err := r.lease.Poll(ctx)
	r.update(func(v *View) {
		v.Leader = record.Holder
		if isFree {
			v.Leader = ""
		}
		if record.Note != nil {
			v.Note = record.Note
		}
	})
	if isFree && isWanted {
		err = r.lease.Take(ctx, r.cfg.Note())
		isTaken = err == nil
	}
	if errors.Is(err, lease.ErrLost) || ctx.Err() != nil {
		err = nil
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", r.cfg.Engine.Bucket.URL, err)
		if r.View().unreachable == nil {
			r.cfg.Engine.Logger.Warn("this replica cannot use the lease, and tries again", "err", err)
		}
	}
	r.update(func(v *View) { v.unreachable = err })
	return isTaken, err
}

func (v View) describeLeader() string {
	if v.Leader == "" {
		return "no replica is known to lead"
	}
	return fmt.Sprintf("replica %s leads", v.Leader)
}
