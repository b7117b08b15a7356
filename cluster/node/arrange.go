package node

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// Jobs move, while records flow, towards the layout of [place.Arrange]. Each node computes the moves of all jobs, and
// makes those of the jobs that it leads. Such a move is optional: it restarts nothing, and a node that refuses it does
// not count as refusing the job.

// arrangePeriod is the least time between two computations of the layout.
const arrangePeriod = time.Second

var movePoint = failpoint.New("node.layout-move")

// An arranger knows which moves are due.
type arranger struct {
	pacer place.Pacer // only for update
	last  time.Time

	due atomic.Pointer[map[string]place.Move]
}

// update computes the moves that are due. One goroutine calls it.
func (a *arranger) update(c place.Cluster, now time.Time) {
	if now.Sub(a.last).Abs() >= arrangePeriod {
		due := a.pacer.Due(c, now)
		a.last = now
		a.due.Store(&due)
	}
}

// A mover makes the optional moves of an epoch. Only the goroutine of followNodes uses it.
type mover struct {
	epoch *epoch
	tried place.Move // it is not tried again while it stays due
}

// next returns the move that is due, and reports whether there is one that fits the job as it is now.
func (m *mover) next() (place.Move, bool) {
	n, r := m.epoch.job.node, m.epoch.record()
	var move place.Move
	if due := n.arranger.due.Load(); due != nil && !n.Cluster.PinJobs {
		move = (*due)[r.Name]
	}
	if move == (place.Move{}) {
		m.tried = move
	}
	// A job that may end processes would only bring that to another node.
	return move, move != m.tried && move.Fits(r) && n.inquest.suspicion(r).Deaths == 0
}

// move makes the move that is due, now that the job's queue has let it pass. If it fails, the job has its old nodes, or
// one more, which a later move takes away.
func (m *mover) move(ctx context.Context, ch *actors.Changer) error {
	e := m.epoch
	move, isDue := m.next()
	if !isDue || e.needsChange() {
		return nil
	}
	m.tried = move
	err := m.begin(ctx, ch, move)
	if err != nil && !errors.Is(err, actors.ErrNotRunning) && ctx.Err() == nil {
		e.job.log().Info("the job stays on its nodes, though "+move.Why, "err", err)
		return nil
	}
	if err != nil {
		return err
	}

	movePoint.Hit()
	e.job.log().Info("moving the running job, because "+move.Why, "joins", move.Add, "leaves", move.Remove,
		"leads", move.Leader)
	if move.Leader != "" { // the job takes this node again if it has too few then
		return e.handOver(ctx, ch, move.Leader)
	}
	return e.removeNode(ctx, ch, move.Remove)
}

// begin checks that a move needs no restart, and adds its new node.
func (m *mover) begin(ctx context.Context, ch *actors.Changer, move place.Move) error {
	e := m.epoch
	if err := ch.CheckLeave(ctx, cmp.Or(move.Remove, e.record().Lead)); err != nil || move.Add == "" {
		return err
	}
	_, err := e.tryNode(ctx, ch, move.Add)
	return err
}
