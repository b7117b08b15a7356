package remote

import (
	"sync/atomic"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Login applies the rule for outages: once a step has logged in to a service, any failure to connect is waited
// for. Error codes cannot decide this. A rotated password looks like a wrong one, and proxies have codes of their own.
//
// A step keeps one Login for each attempt; [operator.Denied] carries the rule across attempts. The zero value has not
// logged in, and a nil Login never does. Any goroutine may call its methods.
type Login struct{ hasSucceeded atomic.Bool }

// Succeed records that the service has accepted the step's credentials.
func (l *Login) Succeed() {
	if l != nil {
		l.hasSucceeded.Store(true)
	}
}

// HasSucceeded reports whether Succeed has been called.
func (l *Login) HasSucceeded() bool { return l != nil && l.hasSucceeded.Load() }

// Refused marks the error of a refused login, which must not be marked yet. It is [operator.Unavailable] after a
// success, and [operator.Denied] before.
func (l *Login) Refused(err error) error {
	if l.HasSucceeded() {
		return operator.Unavailable(err)
	}
	return operator.Denied(err)
}
