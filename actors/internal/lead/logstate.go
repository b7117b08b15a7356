package lead

import "fmt"

// logState is the part of the coordinator for commits between checkpoints.
type logState struct {
	isOpen     bool   // commits may follow
	marker     uint64 // the number that no commit may have
	hasCommits bool   // since the barrier of the latest checkpoint
	isLong     bool   // a checkpoint is due, and commits wait if it cannot start
	storing    uint64 // the overlapped checkpoint, 0 for none
	isWanted   bool   // a commit is due, or a checkpoint in its place
	isUrgent   bool   // senders wait for it
}

// openLog lets commits follow a durable checkpoint.
//
// A cluster does not see commits. It takes the second checkpoint of an attempt as the sign that the job does not end
// processes, and holds the job back after a few deaths without that sign. So an attempt that resumes takes it early.
func (c *coordinator) openLog(checkpoint uint64) {
	if c.cfg.Resumes && c.log.marker == 0 {
		c.shortenInterval()
	}
	c.log.isOpen, c.log.marker = true, checkpoint+1
}

// closeLog makes a checkpoint take the place of the next commit.
func (c *coordinator) closeLog() { c.log.isOpen, c.log.isLong = false, false }

// requestCommit asks for a commit as soon as possible.
func (c *coordinator) requestCommit(isUrgent bool) []command {
	c.log.isWanted, c.log.isUrgent = true, c.log.isUrgent || isUrgent
	return c.start()
}

// startOverlapping starts a commit while a checkpoint is being written. It also serves a sink that is full.
func (c *coordinator) startOverlapping() []command {
	if !c.log.isOpen || c.log.isLong || !c.log.isWanted && !c.requested {
		return nil
	}
	return c.begin(inject{Logged: true, Interim: true})
}

// takeNumber gives a barrier its number.
func (c *coordinator) takeNumber(in *inject) {
	if in.Logged && c.cfg.Next == c.log.marker {
		c.cfg.Next++
	}
	in.Checkpoint = c.cfg.Next
	c.cfg.Next++
	if in.Logged && !in.Interim { // it gets a marker even if no commit follows
		c.log.storing = in.Checkpoint
		c.cfg.Next++
	}
}

// fallBack gives up the commit under way. It is not counted as a failure, because the checkpoint in its place meets the
// cause again if that lasts.
func (c *coordinator) fallBack(err error) []command {
	c.isUrged = c.isUrged || !c.barrier.Interim || c.barrier.IsUrgent
	c.giveUp()
	return append([]command{fallBack{c.id, err}}, c.start()...)
}

// handleStored says that the overlapped checkpoint is durable, or why it cannot be.
func (c *coordinator) handleStored(err error) []command {
	id := c.log.storing
	c.log.storing = 0
	if err == nil {
		c.failures = 0
		return c.start()
	}
	c.closeLog()
	if c.failures++; c.failures > c.cfg.Tolerate {
		c.life = finished
		return []command{fail{fmt.Errorf("checkpoint %d: %w", id, err)}}
	}
	return c.start()
}

// repeatStored is retry for the overlapped checkpoint.
func (c *coordinator) repeatStored() []command {
	c.log.storing = 0
	c.closeLog()
	return c.urge()
}
