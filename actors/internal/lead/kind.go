package lead

// A barrierKind says what a barrier makes durable, and whether commits wait for that.
//
//	kind                 in the log  saves state  commits wait  taken when
//	commitKind           yes         no           -             output waits
//	urgentCommit         yes         no           -             senders wait
//	overlappedCheckpoint yes         changed      no            one is due, and the job has committed since the last
//	overlappedSavepoint  yes         all          no            one is requested, and the job has committed lately
//	checkpointKind       no          changed      yes           one is due otherwise, or something waits for it
//	earlyCheckpoint      no          changed      yes           output waits, and the log is closed
//	savepointKind        no          all          yes           one is requested otherwise
//	switchCheckpoint     no          changed      yes           the next assignment is prepared
//	finalCheckpoint      no          changed      yes           the attempt ends
//	finalSavepoint       no          all          yes           the same, and a savepoint is requested
//
// A checkpoint for which commits wait is not paced; see deadline.go.
type barrierKind uint8

const (
	noBarrier barrierKind = iota
	commitKind
	urgentCommit
	overlappedCheckpoint
	overlappedSavepoint
	checkpointKind
	earlyCheckpoint
	savepointKind
	switchCheckpoint
	finalCheckpoint
	finalSavepoint
)

// isInterim reports whether the barrier is only a commit.
func (k barrierKind) isInterim() bool { return k == commitKind || k == urgentCommit }

// isOverlapped reports whether the barrier is a commit, and a checkpoint that is written while further commits pass.
func (k barrierKind) isOverlapped() bool {
	return k == overlappedCheckpoint || k == overlappedSavepoint
}

// isLogged reports whether the barrier becomes durable in the log.
func (k barrierKind) isLogged() bool { return k.isInterim() || k.isOverlapped() }

// isSavepoint reports whether the barrier serves a request for a savepoint.
func (k barrierKind) isSavepoint() bool {
	return k == overlappedSavepoint || k == savepointKind || k == finalSavepoint
}

// isFinal reports whether sources read no more behind the barrier.
func (k barrierKind) isFinal() bool { return k == finalCheckpoint || k == finalSavepoint }

// isOrdinary reports whether the barrier is a checkpoint for which commits wait, and nothing else.
func (k barrierKind) isOrdinary() bool { return k == checkpointKind || k == earlyCheckpoint }

// nextKind returns the kind of the barrier that is due while none is under way, or noBarrier.
func (c *coordinator) nextKind() barrierKind {
	x := &c.log
	switch {
	case x.storing != 0:
		if x.isOpen && !x.isFull && (x.isWanted || c.requested) { // a commit also serves a sink that is full
			return x.commitKind()
		}
		return noBarrier
	case len(c.savepoints) > 0:
		return c.savepointKind()
	case c.life == finishing:
		return finalCheckpoint
	case c.requested || c.holdsFrom != 0 || c.isUrged:
		return checkpointKind
	case !c.isResting && (x.isLong || c.isPeriodicDue()):
		if x.isOpen && c.barrier.isInterim() { // an idle job or a backfill would encode its changes twice in vain
			return overlappedCheckpoint
		}
		return checkpointKind
	case !x.isWanted:
		return noBarrier
	case x.isOpen:
		return x.commitKind()
	case x.isUrgent:
		return checkpointKind
	}
	return earlyCheckpoint
}

func (c *coordinator) savepointKind() barrierKind {
	switch {
	case c.life == finishing:
		return finalSavepoint
	case c.log.isOpen && c.barrier.isLogged() && !c.isUrged:
		return overlappedSavepoint
	}
	return savepointKind
}

func (c *coordinator) isPeriodicDue() bool {
	return !c.isDeferred && c.cfg.Interval > 0 && c.now.Sub(c.started) >= c.cfg.Interval
}

func (x *logState) commitKind() barrierKind {
	if x.isUrgent {
		return urgentCommit
	}
	return commitKind
}
