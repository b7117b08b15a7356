package actors

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/connector"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// forgetTimeout limits the time in which all services together release their data about a flow.
const forgetTimeout = 10 * time.Second

// Release lets the sources and sinks of a flow release what their services keep for a state, from which no run will
// resume. State is its identity, and latest its latest checkpoint, or nil if that is not at hand.
func Release(ctx context.Context, g *plan.Graph, state string, latest *snapshot.Manifest) (err error) {
	ctx, cancel := context.WithTimeout(ctx, forgetTimeout)
	defer cancel()
	of := operator.Recovery{Flow: g.Flow, State: state}
	if latest != nil {
		of.Restored, of.Kept = latest.ID, []uint64{latest.ID}
	}

	for _, s := range g.Steps {
		f, ok := operator.As[operator.Forgetter](connectorOf(s))
		if !ok {
			continue
		}
		of.Step = s.Name
		if failed := operator.Call(func() error {
			if r, ok := operator.As[operator.Restorer](connectorOf(s)); ok && latest != nil {
				r.Restored(message.CommittedOf(latest.SplitsOf(s.Name)))
			}
			return f.Forget(ctx, of)
		}); failed != nil {
			err = errors.Join(err, fmt.Errorf("step %q: %w", s.Name, failed))
		}
	}
	return err
}

// Forget calls [Release] for an open state directory of a flow, and then deletes its checkpoints, its history and the
// files of its connectors. If a service fails, it deletes nothing, so that it can be repeated.
//
// The directory gets a new identity. Services know output by it, and would take that of the next run for a repetition.
func Forget(ctx context.Context, g *plan.Graph, store *snapshot.Store, dir string) error {
	latest, _, _ := store.Latest(nil) // damage is no reason to keep anything
	if err := Release(ctx, g, store.ID(), latest); err != nil {
		return fmt.Errorf("%w; the checkpoints are kept. If the service is gone for good, delete the directory", err)
	}
	for _, id := range numbersOf(store) {
		if err := store.Delete(id, true); err != nil {
			return err
		}
	}
	return errors.Join(store.Renew(), store.Collect(ctx), connector.RemoveFiles(dir),
		os.RemoveAll(filepath.Join(dir, snapshot.HistoryDir)))
}

// forget calls [Release] if the flow has finished. State is the identity of the directory.
func (j *Job) forget(state string) {
	if !HasForgetter(j.graph) {
		return
	}
	if m, _, err := j.host.Store.Latest(nil); err == nil && m != nil && m.Final {
		j.release(state, m)
	}
}

// forgetTemporary calls [Release] at the end of an unfinished run whose state is deleted with the job.
func (j *Job) forgetTemporary() {
	if j.temp == "" || j.bucket != nil || j.current.Load() == nil || !HasForgetter(j.graph) {
		return
	}
	if m, _, _ := j.host.Store.Latest(nil); m == nil || !m.Final {
		j.release(j.host.Store.ID(), m)
	}
}

func (j *Job) release(state string, latest *snapshot.Manifest) {
	if err := Release(context.Background(), j.graph, state, latest); err != nil {
		j.cfg.Logger.Warn("a service may keep something for a flow that has ended", "err", err)
	}
}

// HasForgetter reports whether [Release] has anything to call.
func HasForgetter(g *plan.Graph) bool {
	return slices.ContainsFunc(g.Steps, func(s *plan.Step) bool {
		_, ok := operator.As[operator.Forgetter](connectorOf(s))
		return ok
	})
}

// connectorOf returns the source or sink of a step, nil if it has neither.
func connectorOf(s *plan.Step) any {
	if s.Source != nil {
		return s.Source.Source
	}
	return s.Sink
}
