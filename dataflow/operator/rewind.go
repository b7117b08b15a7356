package operator

import "context"

// A Rewinder is a source whose input can be read again from its start. If the stored rows of its table no longer fit
// the flow, the engine discards them together with the source's positions.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Rewinder interface {
	// CheckRewind returns an error if a start without positions would miss input that the source has read up to them.
	// It is called like [Checker.Check].
	CheckRewind(ctx context.Context, positions []Committed) error
}
