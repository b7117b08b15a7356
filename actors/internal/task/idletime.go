package task

// An idleTime measures for how long no records have waited for a task. All times are monotonic nanoseconds.
type idleTime struct {
	since   int64 // when the task ended a message without waiting records, or 0
	sum     int64 // up to since
	spell   int64 // the part of sum since records last waited
	longest int64 // spell of the control period
}

// at returns the idle time up to now.
func (i *idleTime) at(now int64) int64 {
	if i.since == 0 {
		return i.sum
	}
	return i.sum + now - i.since
}

// pause is called at the beginning of a message. A tick does not end a spell.
func (i *idleTime) pause(now int64, hasRecords bool) {
	more := i.at(now) - i.sum
	i.since, i.sum, i.spell = 0, i.sum+more, i.spell+more
	i.longest = max(i.longest, i.spell)
	if hasRecords {
		i.spell = 0
	}
}
