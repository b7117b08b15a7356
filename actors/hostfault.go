package actors

import (
	"cmp"
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/message"
)

// escapeAfter is the number of failures on one host after which a job tries to leave it, even with restarts left. The
// default policy ends there, too.
const escapeAfter = 7

// hostFaults tells the cluster of failures that a host may have caused, as with a missing secret or a firewall rule.
type hostFaults struct {
	job    *Job
	counts map[string]int // failures since the latest progress, by host
}

// report takes the outcome of a failed attempt, and returns its error. In a cluster that names the node. IsLast says
// that no restart follows.
func (f hostFaults) report(stop context.Context, o lead.Outcome, isLast bool) error {
	epoch := f.job.cfg.Epoch
	if epoch == nil || o.Kind == message.Lost || f.job.canceled.Err() != nil { // a loss names its host already
		return o.Err
	}
	host := cmp.Or(message.HostOf(o.Err), f.job.host.Name)
	if epoch.Escape != nil && stop.Err() == nil && mayDependOnHost(o) {
		f.counts[host]++
		if isLast || f.counts[host] >= escapeAfter {
			epoch.Escape(stop, host, o.Err, isLast)
		}
	}
	return fmt.Errorf("node %s: %w", host, o.Err)
}

// mayDependOnHost reports whether an attempt might have succeeded on other hosts.
func mayDependOnHost(o lead.Outcome) bool {
	switch o.Kind {
	case message.User, message.Source, message.Sink, message.Unready, message.Unavailable:
		return true
	case message.State, message.Memory: // unless it concerns the whole job, as a checkpoint that does not fit the flow
		return message.HostOf(o.Err) != ""
	}
	return false
}

// isBarred reports whether another host must get no tasks.
func (c *Config) isBarred(host string) bool {
	return host != c.Name && c.Epoch != nil && c.Epoch.IsBarred != nil && c.Epoch.IsBarred(host)
}

// hasOpenedBefore reports whether the run continues one that could open its sources and sinks.
func (c *Config) hasOpenedBefore() bool { return c.Resumes && (c.Epoch == nil || !c.Epoch.HasEscaped) }
