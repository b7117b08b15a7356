package operator

// A Witness is an [Outbox] that keeps some late records, for people to look at.
type Witness interface {
	// Late is called for record i of a batch of the step's input. Port is the output port on which the step emits the
	// record, or -1. The batch stays the operator's.
	Late(b Batch, i, port int)
}

// ReportLate passes a record that an operator counts as late to its outbox, if that is a [Witness].
//
//go:noinline
func ReportLate(out Outbox, b Batch, i, port int) {
	if w, ok := out.(Witness); ok && b != nil {
		w.Late(b, i, port)
	}
}
