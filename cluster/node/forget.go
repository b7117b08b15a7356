package node

import (
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/actors"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// forgetInServices lets the connectors of a job release what their services keep for it. A service may be gone for
// good, so a failure does not keep the job. It is logged, and added to the summary in r for the user.
func (j *job) forgetInServices(ctx context.Context, r *nodev1.Job) {
	f, err := j.build(r)
	if err != nil {
		j.log().Warn("the flow cannot be built, so its services may keep something for the job", "err", err)
		return
	}
	identity := j.node.control.State().GetJobs()[r.Name].GetIdentity()
	if identity == "" || !actors.HasForgetter(f.graph) {
		return
	}
	if f.config.Bucket != nil {
		r.Summary += "\nservices keep what they have for the job, such as replication slots, because it can resume " +
			"from its bucket"
		return
	}
	if err := actors.Release(ctx, f.graph, identity, nil); err != nil {
		j.log().Warn("a service may keep something for the job", "err", err)
		r.Summary += fmt.Sprintf("\na service may keep something for the job: %v", err)
	}
}
