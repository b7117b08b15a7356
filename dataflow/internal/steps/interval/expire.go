package interval

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Watermark removes the records whose partners have all come, and emits the results of those without a pair.
func (j *join) Watermark(at operator.Timestamp, out operator.Outbox) (err error) {
	passed := at // a record at the watermark may still come, except at the end of the input
	if at != operator.MaxTimestamp {
		passed = at.Add(-1)
	}
	x := expiry{join: j, passed: passed, out: out}
	defer operator.GuardRecord(&err, x.current)
	for n := 1; ; n++ {
		m, ok := j.nextDue(passed)
		if !ok {
			break
		}
		if m != nil {
			err = x.expire(m)
		}
		if err == nil && n%operator.BatchSize == 0 && j.rt.Stopped != nil {
			err = j.rt.Stopped()
		}
		if err != nil {
			return err
		}
	}
	j.watermark, j.groups = at, j.groups.Later(at)
	return j.out.Flush(out)
}

// An expiry is the work of one watermark.
type expiry struct {
	*join
	passed operator.Timestamp // the latest time that no record can have any more
	out    operator.Outbox

	side   *side          // of record
	record unsafe.Pointer // the one that the user's function has got, or nil
}

func (x *expiry) current() any {
	if x.record == nil {
		return nil
	}
	return x.side.Value.Value(x.record)
}

// expire removes the due records of a member. It removes the member, or makes it due again.
func (x *expiry) expire(m *member) error {
	next, hasMore := operator.MaxTimestamp, false
	for port := range m.times {
		if err := x.expireSide(m, port); err != nil {
			return err
		}
		if times := &m.times[port]; !times.isEmpty() {
			next, hasMore = min(next, times.leaves[0][0].at.Add(x.sides[port].last)), true
		}
	}
	m.isQueued = false
	if hasMore {
		x.schedule(m, next)
		x.park(m)
	} else {
		x.forget(m)
	}
	return nil
}

func (x *expiry) expireSide(m *member, port int) error {
	s, times := &x.sides[port], &m.times[port]
	for !times.isEmpty() {
		moments, n := times.leaves[0], 0
		for n < len(moments) && moments[n].at.Add(s.last) <= x.passed {
			n++
		}
		if n == 0 {
			break
		}
		s.fetch(m, moments[:n], operator.MaxTimestamp)
		for _, due := range moments[:n] {
			if err := s.each(m, due, func(r ref) error { return x.remove(m, port, r) }); err != nil {
				return err
			}
		}
		x.index.moments -= times.dropFirst(n)
	}
	return nil
}

// remove removes a record. If it has had no pair, it emits its result.
func (x *expiry) remove(m *member, port int, r ref) error {
	s := &x.sides[port]
	stored, _ := s.get(m, r)
	hasResult := false
	if !*s.isPaired(stored) {
		x.side, x.record = s, stored
		hasResult = x.call(s.keys.In(&m.key), port, stored, nil)
		x.record = nil
	}
	if !s.young.Delete(r.number) {
		s.table.Delete(s.locate(m, r.place))
	}
	if !hasResult {
		return nil
	}

	// The watermark matters only if the bounds are narrower than when the record was stored.
	end := max(r.At, r.At.Add(s.last), x.groups.Watermark(m.hash, x.watermark))
	return x.join.out.Put(x.result, min(end, operator.MaxTimestamp-1), x.out)
}
