package task

import (
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// following is a source's part in the event time of idle sources; see following.go in package lead.
type following struct {
	message.Follow                          // the latest
	reported       message.WatermarkReached // likewise
	isAsked        bool
}

func newFollowing(task message.TaskID) following {
	return following{
		Follow:   message.Follow{At: operator.MinTimestamp},
		reported: message.WatermarkReached{Task: task, At: operator.MinTimestamp},
	}
}

// follow takes the watermarks of the other sources.
func (s *source) follow(m message.Follow) error {
	s.following.Follow = m
	if s.life.hasEnded() {
		return nil
	}
	return s.advance()
}

// shareTime ends each message to a source. It reports the watermark, and lets the edges of an idle source follow
// other sources. While a step of the chain holds records back, they wait.
func (s *source) shareTime() error {
	if !s.spec.EventTime || s.life.hasEnded() {
		return nil
	}
	s.reportWatermark(s.time.isIdle)
	if !s.time.isIdle || s.supply.isHeld || s.life.isHalted() || s.chain.holdsRecords() {
		return nil
	}
	for i, at := range s.following.Edges {
		if err := s.chain.outputs[i].advance(at); err != nil {
			return err
		}
	}
	return nil
}

// reportWatermark tells the leader of a change that it may need.
func (s *source) reportWatermark(isIdle bool) {
	f := &s.following
	m := message.WatermarkReached{
		Task: s.taskID, SplitsReceived: s.supply.received, At: s.time.watermark, Idle: isIdle,
	}
	if m == f.reported || !f.isAsked && !m.Idle && !f.reported.Idle {
		return
	}
	if m.Idle != f.reported.Idle {
		s.meter.Silent.Store(m.Idle && !s.life.hasEnded())
	}
	f.reported, f.isAsked = m, false
	s.env.SendToLeader(m)
}

// ownTime returns the watermark that the task would have if no idle source before it followed others. It is
// MaxTimestamp if none can. See [operator.Runtime.OwnWatermark].
func (t *Task) ownTime() operator.Timestamp {
	own := operator.MaxTimestamp
	switch {
	case !t.mayFollow:
	case t.source != nil:
		own = t.source.time.watermark
	default:
		for _, in := range t.inputs {
			if !in.joins && !in.time.isReference && !in.time.hasEnded() {
				own = min(own, in.time.own)
			}
		}
	}
	return own
}

// announceOwnTime passes on a change of ownTime that has not raised the watermark.
func (t *Task) announceOwnTime() error {
	if !t.mayFollow || t.gathered.batch != nil {
		return nil
	}
	for _, o := range t.chain.outputs {
		if err := o.advance(o.watermark); err != nil {
			return err
		}
	}
	return nil
}
