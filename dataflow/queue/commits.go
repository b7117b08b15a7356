package queue

// A commits value tells how far the sinks are. The engine acknowledges a commit while they still make their part of
// it, but begins the next one only when they have.
type commits struct {
	durable  uint64 // the position of the latest commit
	written  uint64 // the position of the commit before it, which all sinks have finished
	isWanted bool   // the source has asked for another one
}

func (c *commits) add(taken uint64) { *c = commits{durable: taken, written: c.durable} }

// urge reports whether to ask for a commit, so that the sinks are known to have the results of some deliveries.
func (c *commits) urge(taken uint64) bool {
	if c.isWanted || c.written >= taken {
		return false
	}
	c.isWanted = true
	return true
}
