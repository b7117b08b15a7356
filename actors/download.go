package actors

import (
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A downloadPlan puts each segment of a download on the host whose task will read it. A wrong guess costs only time,
// because tasks can read from other hosts.
type downloadPlan struct {
	*layout
	followsState bool // key groups will keep their tasks; see followState
}

// placementOf returns where an attempt with a layout downloads checkpoints to.
func placementOf(l *layout, cfg *Config) remote.Placement {
	return remote.Placement{Others: l.hosts[1:], Place: downloadPlan{l, !l.isMoved && cfg.Assign == nil}.place}
}

// place implements [remote.Placement.Place]. State that the flow has no use for is spread by its key groups.
func (d downloadPlan) place(m *snapshot.Manifest) (hosts []string) {
	var readers map[snapshot.Ref]int
	if r, err := restore.New(m, nil, d.plan.Graph, true); err == nil { // a savepoint may not fit the flow any more
		readers = d.readers(r.Manifest)
	}
	for ref := range m.Refs() {
		host, ok := readers[unnamed(*ref)]
		if !ok {
			host = int(ref.KeyGroup) % len(d.hosts)
		}
		hosts = append(hosts, d.hosts[host])
	}
	return hosts
}

// readers returns the index of the host that will read each segment. The manifest has the current names of steps.
func (d downloadPlan) readers(m *snapshot.Manifest) map[snapshot.Ref]int {
	vertices := map[string]int{}
	for _, v := range d.plan.Vertices {
		for _, step := range v.Steps {
			vertices[d.plan.Graph.Steps[step].Name] = v.ID
		}
	}
	next, readers := d.owners(m), map[snapshot.Ref]int{}
	for ref := range snapshot.RunsOf(m).All() {
		v, ok := vertices[ref.Step]
		if owners := next.Vertices[v].Owners; ok && int(ref.KeyGroup) < len(owners) {
			readers[unnamed(ref)] = d.assignment.Vertices[v].Tasks[owners[ref.KeyGroup]].Host
		}
	}
	return readers
}

// owners returns an assignment with the owners that key groups will have. These do not depend on where the state is.
func (d downloadPlan) owners(m *snapshot.Manifest) *plan.Assignment {
	if !d.followsState {
		return d.assignment
	}
	anywhere := location{hosts: map[string]string{}}
	for _, store := range m.Stores() {
		anywhere.hosts[store] = d.hosts[0]
	}
	return plan.Resume(d.plan, len(d.hosts), anywhere.holdings(m, d.plan, d.hosts))
}

// unnamed returns the part of a ref that stays if its step is renamed.
func unnamed(r snapshot.Ref) snapshot.Ref {
	r.Segment = snapshot.Segment{}
	return r
}
