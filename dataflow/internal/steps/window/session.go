package window

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// session aggregates sessions. The state has one entry for each session, under a number that stays the same while the
// session grows, so that a record changes one entry.
type session struct {
	aggregation
	sessions sessions[struct{}]
	other    unsafe.Pointer // accumulator of a session that is merged into another
	current  raw.Slice      // has the key of the session that fires, for errors
	number   uint64         // of the session that is emitted
}

// sitting is the state of one session. (Schemas contain the name of the type, so it stays.)
type sitting[A any] struct {
	Start, End operator.Timestamp
	Acc        A
}

// bounds is the beginning of a sitting.
type bounds struct{ start, end operator.Timestamp }

func newSession(a aggregation) windower {
	o := &session{aggregation: a, other: a.agg.New()}
	o.sessions = newSessions(a.spec, a.keys, sessionHandler[struct{}](o))
	return o
}

func (o *session) OpenState(b *state.Backend) error { return o.openCells(b, "Numbered", "Sitting") }

func (o *session) Open(rt *operator.Runtime) error {
	o.begin(rt)
	if err := o.OpenState(rt.State); err != nil {
		return err
	}
	o.sessions.open(rt.State)
	rt.State.Derive(state.Derivation{Add: o.addGroups})
	return nil
}

// addGroups adds the sessions of some key groups. The next session gets a number above theirs, because a key must not
// have two sessions of one number.
func (o *session) addGroups(groups []int) {
	o.cells.each(groups, func(key unsafe.Pointer, number uint64, c unsafe.Pointer) {
		k, b := o.sessions.of(key, o.keys.hash(key)), (*bounds)(c)
		at, _ := k.touching(b.start, b.end)
		o.sessions.insert(k, at, newSpan[struct{}](b.start, b.end, number), o.watermark)
		o.sessions.nextNumber = max(o.sessions.nextNumber, number+1)
	})
}

func (o *session) memoryOf(*span[struct{}]) int64 { return 0 }

func (o *session) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in := o.in.Keyed(b)
	if err := o.apply(in, out); err != nil {
		return err
	}
	in.Release()
	return o.flush(out)
}

func (o *session) apply(in *operator.UntypedKeyed, out operator.Outbox) (err error) {
	i := 0
	defer operator.GuardUntyped(&err, &i, o.in.Value, &in.Values)
	for ; i < len(in.Times); i++ {
		if o.cells.mustFetch(i) {
			o.fetchSessions(in, i)
		}

		at := in.Times[i]
		key, value := o.record(in, i)
		if o.spec.lacksTime(at) {
			return o.noTimeError(value)
		}

		k := o.sessions.of(key, in.Hashes[i])
		watermark := o.watermarkOf(k.hash)
		if o.reviser != nil {
			if err := o.reviser.beforeSession(k, key, at, out); err != nil {
				return err
			}
		}
		s, merged := o.sessions.place(k, at, watermark)
		if s == nil {
			if err := o.late.add(in, i, value, out); err != nil {
				return err
			}
			continue
		}

		o.number = s.number
		if o.reviser != nil {
			o.reviser.mark(key, k.hash, s.number)
		}
		c := o.cell(k, s, merged)
		*(*bounds)(c) = bounds{s.start, s.end}
		acc := o.cells.lastField(c)
		o.agg.add(acc, value)
		if s.end <= watermark {
			if err := o.emit(key, s.start, s.end, acc, out); err != nil {
				return err
			}
		}
	}
	return nil
}

// fetchSessions fetches the sessions of some records, from i on.
func (o *session) fetchSessions(in *operator.UntypedKeyed, i int) {
	o.sessions.byKey.fetch(ahead(in.Hashes, i))
	for j, hash := range ahead(in.Hashes, i) {
		if k, at := o.sessions.byKey.get(o.keys.At(in.Keys, i+j), hash), in.Times[i+j]; k != nil {
			from, to := k.touching(at, at.Add(o.spec.Gap))
			for _, s := range k.all[from:to] {
				o.cells.willNeed(hash, s.number)
			}
		}
	}
	o.cells.fetch()
}

// cell returns the state of session s for change, after it has merged the accumulators of other sessions into it.
func (o *session) cell(k *keySessions[struct{}], s *span[struct{}], merged []*span[struct{}]) unsafe.Pointer {
	key := o.sessions.keyOf(k)
	for _, old := range merged {
		o.agg.Copy(o.other, o.cells.lastField(o.cells.get(key, k.hash, old.number)))
		o.cells.delete(key, k.hash, old.number)
		c, _ := o.cells.update(key, k.hash, s.number)
		o.agg.merge(o.cells.lastField(c), o.other)
		o.agg.Zero(o.other)
	}

	c, created := o.cells.update(key, k.hash, s.number)
	if created {
		o.agg.init(o.cells.lastField(c))
	}
	return c
}

// Watermark emits the sessions that have ended and deletes those that accept no more records.
func (o *session) Watermark(at operator.Timestamp, out operator.Outbox) error {
	if at <= o.watermark {
		return nil
	}
	last := o.watermark
	o.watermark = at
	if err := o.advance(last, out); err != nil {
		return err
	}
	o.groupTimes = o.groupTimes.Later(at)
	return o.flush(out)
}

// next may be too early for a session that has grown. The session then gets another alarm.
func (o *session) next() operator.Timestamp { return operator.Timestamp(o.sessions.alarms.Next()) }

func (o *session) advance(last operator.Timestamp, out operator.Outbox) (err error) {
	i := 0
	defer operator.GuardUntyped(&err, &i, o.keys.Type, &o.current)
	return o.sessions.advance(last, o.watermark, out)
}

func (o *session) prefetch(next []ending[struct{}]) {
	if !o.cells.isLarge() {
		return
	}
	for _, e := range next {
		o.cells.willNeed(e.key.hash, e.s.number)
	}
	o.cells.fetch()
}

func (o *session) fire(k *keySessions[struct{}], s *span[struct{}], out operator.Outbox) error {
	if o.groupTimes.Passed(k.hash, s.end) {
		return nil
	}
	key := o.sessions.keyOf(k)
	o.current, o.number = raw.One(key), s.number
	return o.emit(key, s.start, s.end, o.cells.lastField(o.cells.get(key, k.hash, s.number)), out)
}

func (o *session) drop(k *keySessions[struct{}], s *span[struct{}]) {
	o.cells.delete(o.sessions.keyOf(k), k.hash, s.number)
}
