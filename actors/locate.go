package actors

import (
	"context"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A location says where the state of a checkpoint is. Its keys are the identities of state directories.
type location struct {
	hosts     map[string]string
	isReplica map[string]bool
}

// holdings returns the state of a checkpoint for [plan.Resume]. It omits vertices that had another number of tasks.
func (at location) holdings(m *snapshot.Manifest, p *plan.Plan, hosts []string) (all []plan.Holding) {
	index := map[string]int{}
	for store, name := range at.hosts {
		if i := slices.Index(hosts, name); i >= 0 {
			index[store] = i
		}
	}
	for _, v := range p.Vertices {
		parts := slices.DeleteFunc(slices.Clone(m.Tasks), func(t snapshot.TaskSnapshot) bool {
			return !slices.Contains(t.Steps, p.Graph.Steps[v.Steps[0]].Name)
		})
		if len(parts) != v.Parallelism {
			continue
		}
		for task := range parts {
			for ref := range (&snapshot.Manifest{Tasks: parts[task : task+1]}).Refs() {
				if host, ok := index[ref.Store]; ok {
					all = append(all, plan.Holding{
						Vertex: v.ID, Group: int(ref.KeyGroup), Task: task, Host: host,
						IsReplica: at.isReplica[ref.Store], Bytes: int64(ref.Bytes),
					})
				}
			}
		}
	}
	return all
}

// followState assigns the tasks of an attempt to the hosts that have their state, unless a change has assigned them.
func (j *Job) followState(l *layout, m *snapshot.Manifest) {
	if m == nil || l.isMoved || len(l.hosts) == 1 || j.cfg.Assign != nil {
		return
	}
	next := plan.Resume(l.plan, len(l.hosts), j.located.holdings(m, l.plan, l.hosts))
	_ = j.updateLayout(func(now *layout) error {
		if now.assignment == l.assignment { // otherwise a change has begun, and its target names these tasks
			now.assignment, l.assignment = next, next
		}
		return nil
	})
}

// locateState returns the host of each state directory that a checkpoint needs. The host may have a replica of it.
func (j *Job) locateState(ctx context.Context, m *snapshot.Manifest) (map[string]string, error) {
	at, err := j.locate(ctx, m)
	return at.hosts, err
}

// locate asks the hosts where the state of a checkpoint is.
func (j *Job) locate(ctx context.Context, m *snapshot.Manifest) (at location, err error) {
	hosts, replicas, isReplica := map[string]string{}, map[string][]string{}, map[string]bool{}
	for _, name := range j.Hosts() {
		d, err := j.checkState(ctx, name, message.CheckState{Manifest: m})
		if err != nil {
			return at, err
		}
		hosts[d.Store] = name
		for _, store := range d.Replicas {
			replicas[store] = append(replicas[store], name)
		}
	}

	for ref := range m.Refs() {
		if _, ok := hosts[ref.Store]; ok {
			continue
		}
		if replicas[ref.Store] == nil {
			return at, operator.Permanent(fmt.Errorf("restore checkpoint %d: a part of the state of step %q is in "+
				"the state directory %s, which none of the flow's %d hosts has; %w",
				m.ID, ref.Step, ref.Store, len(j.Hosts()), errScattered))
		}
		fromReplicaPoint.Hit()
		isReplica[ref.Store] = true
		if hosts[ref.Store], err = j.findReplica(ctx, m, ref.Store, replicas[ref.Store]); err != nil {
			return at, err
		}
	}
	return location{hosts, isReplica}, nil
}

// findReplica returns the first host whose replica of a state directory has its part of a checkpoint. Others may be
// outdated, because the cluster has replaced them.
func (j *Job) findReplica(
	ctx context.Context, m *snapshot.Manifest, store string, names []string,
) (name string, err error) {
	for _, name = range names {
		if _, err = j.checkState(ctx, name, message.CheckState{Manifest: m, Replica: store}); err == nil {
			return name, nil
		}
	}
	return "", err
}

// checkState asks a host whether it has its part of a checkpoint. If the part is damaged, the error is a
// [snapshot.Damage].
func (j *Job) checkState(ctx context.Context, name string, request message.CheckState) (message.Deployed, error) {
	d, err := host.As[message.Deployed](j.host.Ask(ctx, name, request))
	if operator.IsPermanent(err) {
		err = snapshot.Damage{Checkpoint: request.Manifest.ID, Path: fmt.Sprintf("host %q", name), Err: err}
	}
	return d, err
}
