package window

import "github.com/flyball-stream/flyball/dataflow/operator"

// These methods implement [operator.Waiter].

func (o *tumbling) Due() operator.Timestamp { return o.next() }
func (o *sliding) Due() operator.Timestamp  { return o.next() }
func (o *session) Due() operator.Timestamp  { return o.next() }
func (r *reviser) Due() operator.Timestamp  { return r.inner.next() }
func (j *joiner) Due() operator.Timestamp   { return j.windows.next() }

func (c *sessionAssigner) next() operator.Timestamp {
	return operator.Timestamp(c.sessions.alarms.Next())
}

func (c *paneAssigner) next() operator.Timestamp {
	if end, ok := c.line.next(); ok {
		return end
	}
	return operator.MaxTimestamp
}
