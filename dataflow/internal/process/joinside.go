package process

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A JoinSide is the list of dated records that a join keeps of one input.
//
// With a TTL in event time, each [life] of the list is a chain: a run of records in which each
// comes less than the TTL after the one before. In the order of event time, a record would meet
// the earlier records of the chain that is alive at its time. The methods find the same pairs in
// any order of arrival.
type JoinSide struct {
	cell *ListCell
	at   uintptr // offset of the event time in a record
}

// NewJoinSide returns the side that keeps its records in a list. Their second field is the event time.
//
//go:noinline
func NewJoinSide(l *ListCell) JoinSide { return JoinSide{l, l.value.Field(1).Offset} }

// ByEventTime reports whether the records expire in event time.
func (j JoinSide) ByEventTime() bool { return j.cell.byEventTime() }

func (j JoinSide) timeOf(record unsafe.Pointer) operator.Timestamp {
	return *(*operator.Timestamp)(unsafe.Add(record, j.at))
}

// Add stores a record.
func (j JoinSide) Add(s *Scope, record unsafe.Pointer) error {
	return j.cell.Append(s, raw.One(record))
}

// Match calls pair for the pairs that a new record of this side makes, and stores the record.
//
// The record meets the other side's records from the chain that is alive at its time up to the end
// of its own chain. If it makes that chain last longer, the chain's earlier records also meet the
// other side's records of the added time.
func (j JoinSide) Match(s *Scope, record unsafe.Pointer, other JoinSide, pair func(own, other unsafe.Pointer)) error {
	if err := j.cell.usableIn(s); err != nil {
		return err
	}

	before, after := j.chainEnds(s)
	other.eachUntil(s, after, func(o unsafe.Pointer) {
		at := other.timeOf(o)
		if at >= after {
			return
		}
		if at >= before {
			j.each(s, func(earlier unsafe.Pointer) { pair(earlier, o) })
		}
		pair(record, o)
	})
	return j.Add(s, record)
}

// chainEnds returns the end of the chain that is alive at the time of the call in progress, and its
// end after a write. The first is MaxTimestamp if there is no such chain, and both are if the list
// does not expire in event time.
func (j JoinSide) chainEnds(s *Scope) (before, after operator.Timestamp) {
	l := j.cell
	if !l.byEventTime() {
		return operator.MaxTimestamp, operator.MaxTimestamp
	}

	later := l.expiry.later.of(s.entry, s.hash)
	i, until := firstAfter(later, s.EventNow), operator.MinTimestamp
	if i > 0 {
		until = later[i-1].until
	} else if p := l.expiry.table.Get(s.entry, s.hash); p != nil {
		until = *(*operator.Timestamp)(p)
	}

	before, after = operator.MaxTimestamp, s.EventNow.Add(l.ttl)
	if i < len(later) && later[i].from < after {
		after = later[i].until
	}
	if s.EventNow < until {
		before = until
	}
	return before, max(after, until)
}

// each calls f with the records that the call in progress sees.
func (j JoinSide) each(s *Scope, f func(record unsafe.Pointer)) {
	l := j.cell
	l.ChunksOf(s, func(_ int, chunk raw.Slice) bool {
		for i := range chunk.Len {
			f(l.element.At(chunk, i))
		}
		return true
	})
}

// eachUntil calls f with the records of the chains that are alive at some time from that of the call in
// progress up to end.
func (j JoinSide) eachUntil(s *Scope, end operator.Timestamp, f func(record unsafe.Pointer)) {
	l := j.cell
	if !l.byEventTime() {
		j.each(s, f)
		return
	}

	visit := func(_ int, chunk raw.Slice) bool {
		for i := range chunk.Len {
			f(l.element.At(chunk, i))
		}
		return true
	}
	later := l.expiry.later.of(s.entry, s.hash)
	i := firstAfter(later, s.EventNow)
	if i == 0 && l.expiry.isLive(s.entry, s.hash) {
		l.currentChunks(s, visit)
	} else if i > 0 && s.EventNow < later[i-1].until {
		i--
	}
	for ; i < len(later) && later[i].from < end; i++ {
		visit(0, later[i].values)
	}
}

// Take calls f with the records that wait for a record of the call's time, and removes them. With a
// TTL in event time, records that are a TTL or more ahead go on waiting.
func (j JoinSide) Take(s *Scope, f func(record unsafe.Pointer)) error {
	l := j.cell
	if err := l.usableIn(s); err != nil {
		return err
	}
	if !l.byEventTime() {
		j.each(s, f)
		return l.Clear(s)
	}

	var rest raw.Slice
	now, end := s.EventNow, s.EventNow.Add(l.ttl)
	_, touched := j.chainEnds(s) // the end of the lives that clear removes
	j.eachUntil(s, touched, func(record unsafe.Pointer) {
		if j.timeOf(record) < end {
			f(record)
		} else {
			l.element.Append(&rest, record)
		}
	})
	err := l.Clear(s)

	for i := 0; i < rest.Len && err == nil; i++ {
		record := l.element.At(rest, i)
		s.EventNow = j.timeOf(record)
		err = j.Add(s, record)
	}
	s.EventNow = now
	return err
}
