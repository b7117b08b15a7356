package cluster

import (
	"errors"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/restore"
)

// A Status says how a job is. A standby reports the Ready, AsOf and Findings of its leader, about a second late.
type Status struct {
	// Leads says that the flow runs in this process. It is false on a standby, and when the job is over.
	Leads bool
	// Leader names the replica that leads, as HOST/PID. It is empty without [Config.Standby], or if none is known to.
	Leader string
	// Ready says that the flow runs, and has committed complete results. It is false during a load, a backfill, a
	// restart or a handover, when sinks keep their last results. That holds for all replicas at once, so it is no
	// readiness probe for a service that can answer without the flow.
	Ready bool
	// AsOf estimates the time up to which the committed results have their input, by the leader's clock. It stands
	// still while the flow does, and is zero until complete results are known.
	AsOf time.Time
	// Findings lists the job's warnings and errors.
	Findings []Finding
	// Err is the error with which the job has ended in this process, as [Job.Wait] returns it.
	Err error `json:"-"`
}

// A Finding is one thing that is wrong with a job, as the console shows it.
type Finding struct {
	Cause    string // its class, as in the metric flyball_job_finding
	Step     string // empty if it concerns the whole job
	Title    string // a few words, without any data of the flow
	Evidence string // the measurement or error, which may quote keys
	Remedy   string
	Grave    bool // the job makes no progress, or commits nothing
}

// Status returns the status as of at most 100 ms ago. It makes no request, so a handler may call it each time.
func (j *Job) Status() Status {
	var s Status
	select {
	case <-j.over:
		s.Err = j.err
	default:
	}
	h := runnerOf(j).Health()
	s.Leads, s.Leader, s.Ready, s.AsOf = h.Leads, h.Leader, h.Ready, h.AsOf
	for _, f := range h.Findings {
		f.Remedy = withFields(f.Remedy)
		s.Findings = append(s.Findings, Finding(f))
	}
	if refused, ok := errors.AsType[*restore.Error](h.Refusal); ok && len(s.Findings) > 0 {
		f := &s.Findings[len(s.Findings)-1]
		f.Remedy = strings.TrimSuffix(f.Remedy, ".") + "." + discardRemedy(runnerOf(j).Plan.Graph, refused.Refusals)
	}
	return s
}
