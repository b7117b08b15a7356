package command

import (
	"context"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// showJob shows a job and the copies of its state.
func (a *app) showJob(ctx context.Context, name string) error {
	r, err := ask(ctx, &a.cluster, api.GetJob, &nodev1.GetJobRequest{Name: name, Replication: true})
	if err != nil {
		return err
	}
	if r.Replication == nil {
		r.Replication = &nodev1.Replication{Notes: []string{
			"the replicas are unknown, because the node that has answered runs an earlier release; ask another (-to)",
		}}
	}
	if a.cluster.Output != "json" {
		return a.print("job", r, nil)
	}

	fields := fieldsIn(redact.Message(r.GetJob())) // scripts expect the fields of the job at the top
	fields["replication"] = fieldsIn(r.Replication)
	return a.encode(fields)
}
