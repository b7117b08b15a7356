package stats

// Filled is the name of the counter of a sink that says how often a writer has asked for an early checkpoint.
const Filled = "filled"

// explainFullSink explains a source that waits because a sink is full until the next checkpoint. It returns false if no
// sink has been full.
func (s Job) explainFullSink(h *Hop) bool {
	var sink string
	var most int64
	for k, n := range s.Counters {
		if k.Name == Filled && (n > most || n == most && k.Step < sink) {
			sink, most = k.Step, n
		}
	}
	if most == 0 || s.Checkpoints.Interval <= 0 {
		return false
	}

	waited := percent(s.Tasks[h.Task].Lately.Limited)
	h.Step = sink
	if w, task := s.outsideWaitAmong(s.Checkpoints.Missing); task >= 0 {
		h.explain(CauseOutside, "whatever ends this wait; the flow then goes on by itself",
			"waits %s of the time because %s is full, and %s waits for %s", waited, sink, w.Step, w.For)
		return true
	}
	h.explain(CauseSink, "a faster destination",
		"waits %s of the time because %s is full until the checkpoint before is committed", waited, sink)
	return true
}
