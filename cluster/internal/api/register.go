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

// Register adds the metrics of the server's job to a service's registerer, until unregister is called.
func (s *Server) Register(r prometheus.Registerer) (unregister func(), err error) {
	set := &jobSet{Collector: report.BuildInfo(), jobs: map[string]Process{}}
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
	if set.jobs[s.Name] != nil {
		return nil, ErrNameTaken
	}
	set.jobs[s.Name] = s.Process
	return func() {
		set.mu.Lock()
		defer set.mu.Unlock()
		delete(set.jobs, s.Name)
	}, nil
}

// A jobSet has the jobs of one registerer.
//
// The metrics of a job depend on its flow, so their collector is unchecked, and a registry cannot unregister such a
// one. Therefore a registerer gets one for all its jobs, which collects nothing while there are none. Later jobs find
// it through the set, which is the checked collector of the build's metric.
type jobSet struct {
	prometheus.Collector

	mu   sync.Mutex
	jobs map[string]Process // by name
}

func (s *jobSet) current() map[string]Process {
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
	for name, p := range c.set.current() {
		for _, collector := range jobCollectors(p.LedJobs()[0]) {
			prometheus.WrapCollectorWith(prometheus.Labels{"job_name": name}, collector).Collect(ch)
		}
	}
}
