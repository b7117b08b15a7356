package operator

// A Ledgered is a [GroupCommitter] and [Checker] whose destination records the latest checkpoint that it has, and may
// lose commits, as a database does in a failover.
type Ledgered interface {
	// NeedsPast reports whether lost output comes back only if the flow returns to an earlier commit. The engine then
	// keeps the latest minutes of checkpoints and commits. It must not do I/O.
	NeedsPast() bool
}

// LostOutput is the error of a [Ledgered] sink whose destination lacks committed output.
//
// From [Checker.Check] it must be [Permanent], and the engine adds the remedies: the commit to return to, and
// [Consent.Gaps]. From a commit it must not be, so that the check of the next attempt finds them.
type LostOutput struct {
	Committed uint64 // the latest checkpoint that the destination has, or 0
	Reason    string
}

// Error returns the reason.
func (e *LostOutput) Error() string { return e.Reason }
