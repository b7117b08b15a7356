package actors

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A location says where the state of a checkpoint is. Its keys are the identities of state directories.
type location struct {
	hosts    map[string]string   // the owner, or the first of replicas
	replicas map[string][]string // the hosts with a whole replica, if the owner does not take part
}

// ownsAll reports whether the hosts have some state directories themselves.
func (at location) ownsAll(stores []string) bool {
	return !slices.ContainsFunc(stores, func(store string) bool {
		_, isKnown := at.hosts[store]
		return !isKnown || at.replicas[store] != nil
	})
}

// addOwner enters a host as the owner of a state directory, unless another host has one of the same identity.
func addOwner(owners map[string]string, store, name string) error {
	if first, ok := owners[store]; ok && first != name {
		return message.OnHost(fmt.Errorf("hosts %q and %q both have the state directory %s, so one has a copy of the "+
			"other's; delete the copy", first, name, store), name)
	}
	owners[store] = name
	return nil
}

// startOf returns the start for a host with an index. It reads the replicas that it has itself, and the hosts without
// one take turns among the keepers.
func (at location) startOf(name string, index int, start message.Start) message.Start {
	start.Stores = maps.Clone(start.Stores)
	for store, names := range at.replicas {
		start.Stores[store] = names[index%len(names)]
		if slices.Contains(names, name) {
			start.Stores[store] = name
		}
	}
	return start
}

// holdings returns the state of a checkpoint for [plan.Resume]. It omits vertices that had another number of tasks.
func (at location) holdings(m *snapshot.Manifest, p *plan.Plan, hosts []string) (all []plan.Holding) {
	index := map[string][]int{}
	for store, name := range at.hosts {
		for i, host := range hosts {
			if host == name || slices.Contains(at.replicas[store], host) {
				index[store] = append(index[store], i)
			}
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
				for _, host := range index[ref.Store] {
					all = append(all, plan.Holding{
						Vertex: v.ID, Group: int(ref.KeyGroup), Task: task, Host: host,
						IsReplica: at.replicas[ref.Store] != nil, Bytes: int64(ref.Bytes),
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
	hosts := l.hosts[:len(l.hosts)-l.barred]
	next := plan.Resume(l.plan, len(hosts), j.located.holdings(m, l.plan, hosts))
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

// locate asks the hosts where the state of a checkpoint is. Each hears only of the segments that it should have.
func (j *Job) locate(ctx context.Context, m *snapshot.Manifest) (location, error) {
	names, parts := j.Hosts(), m.ByStore()
	answers, errs := make([]message.Deployed, len(names)), make([]error, len(names))
	env.ForEach(names, func(i int, name string) {
		answers[i], errs[i] = j.checkState(ctx, name, message.CheckState{Manifest: &snapshot.Manifest{Info: m.Info}})
		if own := parts[answers[i].Store]; errs[i] == nil && own != nil {
			_, errs[i] = j.checkState(ctx, name, message.CheckState{Manifest: own})
		}
	})
	at, keepers, isShared := location{map[string]string{}, map[string][]string{}}, map[string][]string{}, false
	for i, d := range answers {
		if err := cmp.Or(addOwner(at.hosts, d.Store, names[i]), errs[i]); err != nil { // a copy may look damaged
			return location{}, err
		}
		isShared = isShared || d.IsShared
		for _, store := range d.Replicas {
			keepers[store] = append(keepers[store], names[i])
		}
	}

	var lost []string
	for _, store := range m.Stores() {
		if _, ok := at.hosts[store]; ok {
			continue
		}
		lost = append(lost, store)
		if keepers[store] == nil {
			return location{}, operator.Permanent(fmt.Errorf("restore checkpoint %d: a part of the state of step %q "+
				"is in the state directory %s, which none of the flow's %d hosts has; %w",
				m.ID, slices.Collect(parts[store].Refs())[0].Step, store, len(names), errScattered))
		}
	}
	found, errs := make([][]string, len(lost)), make([]error, len(lost))
	env.ForEach(lost, func(i int, store string) {
		fromReplicaPoint.Hit()
		request := message.CheckState{Manifest: parts[store], Replica: store}
		found[i], errs[i] = j.findReplicas(ctx, request, keepers[store], isShared)
	})
	for i, store := range lost {
		if errs[i] != nil {
			return location{}, errs[i]
		}
		at.hosts[store], at.replicas[store] = found[i][0], found[i]
	}
	return at, nil
}

// findReplicas returns the given hosts whose replica of a state directory has its part of a checkpoint. Others may
// be outdated, because the cluster has replaced them. With a shared directory it stops at the first, because a host
// repairs the replica that it opens.
func (j *Job) findReplicas(
	ctx context.Context, request message.CheckState, names []string, isShared bool,
) (found []string, err error) {
	atOnce := len(names)
	if isShared {
		atOnce = 1
	}
	for some := range slices.Chunk(names, atOnce) {
		errs := make([]error, len(some))
		env.ForEach(some, func(i int, name string) { _, errs[i] = j.checkState(ctx, name, request) })
		for i, name := range some {
			if err = errs[i]; err == nil {
				found = append(found, name)
			}
		}
		if found != nil {
			return found, nil
		}
	}
	return nil, err
}

// checkState asks a host whether it has its part of a checkpoint. If the part is damaged, the error is a
// [snapshot.Damage].
func (j *Job) checkState(ctx context.Context, name string, request message.CheckState) (message.Deployed, error) {
	d, err := host.As[message.Deployed](j.host.Ask(ctx, name, request))
	if operator.IsPermanent(err) {
		err = snapshot.Damage{Checkpoint: request.Manifest.ID, Path: fmt.Sprintf("host %q", name), Err: err}
	}
	return d, message.OnHost(err, name)
}
