package node

import (
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/actors"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// An inheritance is what a submission takes from the job's bucket. The job's leader downloads the state later.
type inheritance struct {
	identity string // of the state in the bucket, "" for none
	// epoch is the lowest number for the first epoch. Writers of a bucket and producers of sinks are fenced by their
	// generations, so these must go on rising in a cluster that has never heard of the job.
	epoch uint64
}

// inherit reads the bucket of a job that is being submitted, if it has one.
func inherit(ctx context.Context, cluster *controlv1.State, s submission) (i inheritance, err error) {
	bucket := s.flow.config.Bucket
	if bucket == nil {
		return i, nil
	}
	if i.identity, i.epoch, err = actors.SurveyBucket(ctx, s.flow.graph.Flow, s.flow.config); err != nil {
		return i, err
	}
	for name, other := range cluster.GetJobs() {
		if name != s.record.Name && i.identity != "" && other.Identity == i.identity {
			return i, fmt.Errorf("%s holds the checkpoints of job %s; name another place (-copies-url), or delete "+
				"that job first (cancel -forget)", bucket.URL, name)
		}
	}
	return i, nil
}
