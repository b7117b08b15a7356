package api

import (
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/flyball-stream/flyball/cluster/internal/report"
)

// ErrNameTaken says that a registerer has the metrics of another job with the same name.
var ErrNameTaken = errors.New("the registerer has the metrics of a running job with that name")

// Register adds the metrics of the server's job to a service's registerer. They replace a failed job with
// the same name.
func (s *Server) Register(r prometheus.Registerer) (_ *Registration, err error) {
	set := &jobSet{Collector: report.BuildInfo(), jobs: map[string]*Registration{}}
	if err = r.Register(set); err == nil {
		err = r.Register(uncheckedJobs{set})
	} else if taken, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
		if earlier, ok := taken.ExistingCollector.(*jobSet); ok {
			set, err = earlier, nil
		}
	}
	if err != nil {
		return nil, fmt.Errorf("register metrics: %w", err)
	}

	set.mu.Lock()
	defer set.mu.Unlock()
	earlier := set.jobs[s.Name]
	if earlier != nil && !earlier.hasFailed {
		return nil, ErrNameTaken
	}
	set.jobs[s.Name] = &Registration{set: set, name: s.Name, process: s.Process, replaced: earlier}
	return set.jobs[s.Name], nil
}

// A Registration has the metrics of one job in a registerer. Its methods do nothing for nil.
type Registration struct {
	set     *jobSet
	name    string
	process Process

	// The lock of the set guards these.
	replaced  *Registration // of a failed job, or nil
	hasFailed bool
}

// End says that the job is over. The metrics of a failed job stay, so that alerts can fire. If its start was refused,
// the failed job before it shows again.
func (r *Registration) End(hasStarted bool, err error) {
	if r == nil {
		return
	}
	r.set.mu.Lock()
	defer r.set.mu.Unlock()
	switch {
	case err != nil && hasStarted:
		r.hasFailed, r.replaced = true, nil
	case err != nil && r.replaced != nil:
		r.set.jobs[r.name] = r.replaced
	default:
		delete(r.set.jobs, r.name)
	}
}

// A jobSet has the jobs of one registerer.
//
// The metrics of a job depend on its flow, so their collector is unchecked, and a registry cannot unregister such a
// one. Therefore a registerer gets one for all its jobs, which collects nothing while there are none. Later jobs find
// it through the set, which is the checked collector of the build's metric.
type jobSet struct {
	prometheus.Collector

	mu   sync.Mutex
	jobs map[string]*Registration // by name
}

func (s *jobSet) current() map[string]*Registration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.jobs)
}

// Collect sends the metric of the build while there are jobs.
func (s *jobSet) Collect(ch chan<- prometheus.Metric) {
	if len(s.current()) > 0 {
		s.Collector.Collect(ch)
	}
}

// uncheckedJobs collects the metrics of the jobs in a set.
type uncheckedJobs struct{ set *jobSet }

// Describe sends no descriptions.
func (uncheckedJobs) Describe(chan<- *prometheus.Desc) {}

// Collect sends the metrics, with the label "job_name".
func (c uncheckedJobs) Collect(ch chan<- prometheus.Metric) {
	for name, job := range c.set.current() {
		for _, collector := range jobCollectors(job.process.LedJobs()[0]) {
			prometheus.WrapCollectorWith(prometheus.Labels{"job_name": name}, collector).Collect(ch)
		}
	}
}
