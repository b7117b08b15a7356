package operator

import "errors"

// StateLost marks the refusal of a start whose state is missing, older than the output of the flow, or of another
// history than its database. A program that can compute all its state again may then start over. The error is
// [Permanent], or nil for nil.
//
// It is for the engine and the built-in connectors, and may change in any release.
func StateLost(err error) error {
	if err == nil {
		return nil
	}
	return Permanent(&stateLost{err})
}

type stateLost struct{ error }

func (s *stateLost) Unwrap() error { return s.error }

// IsStateLost reports whether err or an error that it wraps is marked with [StateLost].
//
// It is for the engine and the built-in connectors, and may change in any release.
func IsStateLost(err error) bool { return errors.As(err, new(*stateLost)) }
