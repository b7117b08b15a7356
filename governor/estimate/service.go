package estimate

import (
	"cmp"
	"time"
)

// Service learns the working time of a task: a fixed cost for each batch and a cost for
// each record. It fits both together, because the fixed cost of small batches would
// otherwise look like slow records. The time of checkpoints is not included. Service
// learns separately how much slower the task works while a checkpoint is being written.
// The zero value is ready to use.
type Service struct {
	// Forget is the weight that earlier samples keep when a new one arrives, between 0
	// and 1. 0 means 0.9.
	Forget float64

	fit             Linear
	persistSlowdown float64       // relative slowdown while a checkpoint is being written
	carriedBusy     time.Duration // busy time since the last completed batch
	samples         Usual         // of the busy time
}

// Work holds the work of a task in a period.
type Work struct {
	Records, Batches int64
	Busy             time.Duration // time in operators, without checkpoint work
	// Persisting is the share of the period in which a checkpoint was being written,
	// from 0 to 1.
	Persisting float64
}

const (
	serviceForget = 0.9
	maxSlowdown   = 20 // times
)

// Observe learns from a period. If no batch was completed, its busy time is added to
// the next period with a completed batch. A batch may take longer than a period, and a
// window that fires works for earlier records. A stall says nothing about the speed.
func (s *Service) Observe(w Work) {
	if w.Busy < 0 {
		return
	}
	w.Busy += s.carriedBusy
	if w.Records <= 0 || w.Batches <= 0 {
		s.carriedBusy = min(w.Busy, time.Hour)
		return
	}
	s.carriedBusy = 0
	if _, isStall := s.samples.Observe(w.Busy); w.Busy <= 0 || isStall && s.Known() {
		return
	}

	s.fit.Forget, s.fit.Expect = cmp.Or(s.Forget, serviceForget), Vector{0.1, 0.4}

	n, size := float64(w.Records), float64(w.Records)/float64(w.Batches)
	busy := w.Busy.Seconds()
	expected := s.Seconds(n, size)
	if w.Persisting > 0.5 && expected > 0 {
		now := min(max(busy/expected-1, 0), maxSlowdown-1)
		s.persistSlowdown += movingGain * (now/w.Persisting - s.persistSlowdown)
		return
	}

	busy /= 1 + s.persistSlowdown*min(max(w.Persisting, 0), 1)
	// Errors are proportional to the time, so each sample is divided by its expected
	// time. If that is far too high, for example because the task was slow for a while,
	// the actual time is used; otherwise the sample would have too little weight.
	unit := min(expected, 2*busy)
	if unit <= 0 {
		unit = busy
	}
	s.fit.Update(Vector{float64(w.Batches) / unit, n / unit}, busy/unit)
}

// Known reports whether the model has any samples.
func (s *Service) Known() bool { return s.fit.samples > 0 }

// Seconds returns the time for a number of records in batches of the given mean size.
func (s *Service) Seconds(records, size float64) float64 {
	return dot(s.fit.theta, Vector{records / max(size, 1), records})
}

// Rate returns the speed of the task in records per second, in batches of the given
// size. It is 0 while nothing is known.
func (s *Service) Rate(size float64) float64 {
	one := s.Seconds(1, size)
	if one <= 0 {
		return 0
	}
	return 1 / one
}

// Batch returns the fixed cost of a batch in seconds.
func (s *Service) Batch() float64 { return s.fit.theta[0] }

// Record returns the cost of a record in seconds.
func (s *Service) Record() float64 { return s.fit.theta[1] }

// Slowdown returns the factor by which work takes longer while a checkpoint is being
// written. It is at least 1.
func (s *Service) Slowdown() float64 { return 1 + max(0, s.persistSlowdown) }

// Margin returns the mean relative error of Seconds.
func (s *Service) Margin() float64 { return s.fit.errors.dev }

// Samples returns the number of samples.
func (s *Service) Samples() int { return s.fit.samples }
