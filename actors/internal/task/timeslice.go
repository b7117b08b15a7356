package task

import "time"

// maxTimeSlice is the time for which a source emits batches before it handles the other messages in its mailbox.
const maxTimeSlice = 100 * time.Millisecond

// A timeSlice is the time for which a source emits batches without looking at its mailbox.
type timeSlice struct {
	used       time.Duration // by the chain since the source last yielded
	isYielding bool          // the source emits nothing until its resume message arrives
}

// resume is a message from a source to itself. It arrives after all messages that were waiting when the source yielded.
type resume struct{}

// countTimeSlice adds the time for a batch to the source's time slice, and yields at the end of the slice. The mailbox
// may have a batch of each split. Without yielding, each message about a checkpoint would wait until a slow step has
// processed all of them.
func (s *source) countTimeSlice(took time.Duration) {
	s.slice.used += took
	if s.slice.used < maxTimeSlice || len(s.splits) < 2 || s.slice.isYielding {
		return
	}
	s.slice.used, s.slice.isYielding = 0, true
	s.mailbox.Send(resume{})
}

// resume begins the next time slice.
func (s *source) resume() error {
	s.slice.isYielding = false
	return s.proceed()
}
