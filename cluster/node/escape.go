package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

var escapePoint = failpoint.New("node.escape")

// An escape moves a job away from nodes on which it fails. Package place has the rules, in its escape.go.
type escape struct{ epoch *epoch }

// configure lets a flow report its failures, and keeps its tasks off the barred nodes.
func (x escape) configure(cfg *actors.Epoch) {
	cfg.Escape, cfg.IsBarred, cfg.HasEscaped = x.leave, x.isBarred, place.HasEscaped(x.epoch.committed())
}

func (x escape) isBarred(node string) bool {
	j := x.epoch.committed()
	return len(j.Refusals) > 0 && slices.Contains(place.Barred(j, x.epoch.job.node.usableNodes()), node)
}

// leave implements [actors.Epoch.Escape]. A job without restarts waits here for a quorum, which its end needs, too.
func (x escape) leave(ctx context.Context, node string, failure error, isLast bool) {
	e := x.epoch
	cause, _ := operator.Redact(failure) // /readyz shows it, so it quotes no records
	cause, _, _ = strings.Cut(strings.ToValidUTF8(cause, "\ufffd"), "\n")
	next := x.nextEpoch(ctx, place.Fault{
		Node: node, Cause: cause, IsLast: isLast, HasOwnInput: place.LocatedSource(e.built.graph) != "",
	})
	if next == nil || isLast && e.findNodeFault(failure) != nil { // a node whose disk has failed ends instead
		return
	}
	next.Figures = e.measure().figures
	next.Figures.RecordsReadPerSecond = 0

	for ; ctx.Err() == nil; env.Wait(ctx, time.Second) {
		err := e.job.node.propose(&controlv1.Command{Decision: &controlv1.Command_StartRun{StartRun: next}})
		if err == nil {
			escapePoint.Hit()
			e.job.log().Warn("the job fails on a node, and moves away from it", "node", node, "err", failure)
			e.supersede()
		}
		if !isLast || !errors.Is(err, control.ErrNoLeader) {
			return
		}
	}
}

// nextEpoch returns the result of [place.Escape] for the cluster as it is now.
func (x escape) nextEpoch(ctx context.Context, f place.Fault) *controlv1.StartRun {
	e, n := x.epoch, x.epoch.job.node
	if e.syncRecord() != nil {
		return nil
	}
	var dirs []place.StateDir
	if x.isBarred(f.Node) {
		dirs, _ = n.stores.StateDirs(ctx, e.record().Name)
	}
	return place.Escape(e.committed(), f, n.usableNodes(), dirs)
}
