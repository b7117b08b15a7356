package message

import (
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Completeness says whether the records before a barrier add up to the result for a state that the sources have had.
// Of several inputs the highest value counts.
type Completeness uint8

// The degrees of completeness.
const (
	Complete Completeness = iota
	Flawed                // they lack the results of bad rows
	Loading               // they lack rows that will come, so even errors mean nothing yet
)

// A Publication is a task's report, at a barrier, of the results that are held back.
type Publication struct {
	Incomplete []string // steps whose output is not complete
	Partial    []string // servers and sinks that do not have the rows of a complete barrier
	BadRows    *stats.Hold
}

// A Vote tells the other subtasks of a step whether one has found bad rows at a barrier.
type Vote struct {
	Checkpoint uint64
	IsFlawed   bool
}

// Loaded is like [Urged], for a source that has completed a load.
type Loaded struct{ Captured uint64 }

// Publishing tells the leader that a task is emitting the results that it has held back, which its barrier waits for.
type Publishing struct{}

// HoldOf describes the bad rows of a step.
func HoldOf(step string, bad operator.BadRows) *stats.Hold {
	h := &stats.Hold{Step: step, BadRows: int64(bad.Count), Example: bad.Example.Error()}
	h.Cause, _ = operator.Redact(bad.Example)
	return h
}

// A BadRowError is the example of a hold as an error.
type BadRowError stats.Hold

// Error returns the text with the values of the row.
func (e BadRowError) Error() string { return e.Example }

// Redact implements [operator.Redacter].
func (e BadRowError) Redact() (text string, values []string) { return e.Cause, []string{e.Example} }
