package window

import (
	"cmp"
	"iter"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// JoinPools are the pools of a join's outputs: results on port 0, late records of the left input on port 1 and of the
// right input on port 2.
type JoinPools[L, R, U any] struct {
	Out   *operator.Pool[U]
	Left  *operator.Pool[L]
	Right *operator.Pool[R]
}

// NewJoin returns the operator that pairs, for every key and window of spec, each record of input port 0, a Keyed[K,
// L], with each record of port 1, a Keyed[K, R]. It emits the pairs when the window ends, in the order of arrival,
// with the window's last instant as event time.
//
// A record within the allowed lateness is paired at once with the records of the windows that have ended. If the
// windows are sessions, all records of its session are paired again, because the record may have joined two sessions.
//
// The states "left" and "right" have one entry for each record, so a checkpoint writes each record once. In memory a
// record costs a few bytes more, also while it is on the disk.
func NewJoin[K comparable, L, R, U any](
	spec window.Spec, f func(K, L, R) U, hash func(K) uint64, pools JoinPools[L, R, U],
) operator.Operator {
	to := operator.NewOutlet(pools.Out, 0)
	return newJoiner(layoutOf(spec), typesOfJoin(hash, pools), &to.Untyped, false,
		func(key unsafe.Pointer, left, right raw.Slice, at operator.Timestamp, out operator.Outbox) error {
			for _, l := range raw.Typed[L](left) {
				for _, r := range raw.Typed[R](right) {
					if err := to.Put(f(*(*K)(key), l, r), at, out); err != nil {
						return err
					}
				}
			}
			return nil
		})
}

// NewCoGroup returns an operator like that of [NewJoin] that calls f with all records of a key's window at once, also
// for keys that only one side has. The slices are in the order of arrival and belong to f. A record within the
// allowed lateness leads to another call of f for its window.
func NewCoGroup[K comparable, L, R, U any](
	spec window.Spec, f func(K, []L, []R) iter.Seq[U], hash func(K) uint64, pools JoinPools[L, R, U],
) operator.Operator {
	to := operator.NewOutlet(pools.Out, 0)
	return newJoiner(layoutOf(spec), typesOfJoin(hash, pools), &to.Untyped, true,
		func(key unsafe.Pointer, left, right raw.Slice, at operator.Timestamp, out operator.Outbox) error {
			for u := range f(*(*K)(key), raw.Typed[L](left), raw.Typed[R](right)) {
				if err := to.Put(u, at, out); err != nil {
					return err
				}
			}
			return nil
		})
}

// A joinFunc emits the results of the records that a key has in a window, with the event time at.
type joinFunc func(key unsafe.Pointer, left, right raw.Slice, at operator.Timestamp, out operator.Outbox) error

// joinTypes has all that a joiner needs to know about the type arguments of its inputs, by port.
type joinTypes struct {
	in      [2]operator.Batch // nil pointers
	late    [2]operator.Shape
	stamped [2]any // nil pointers
	key     any    // a nil pointer to numbered
	hash    func(key unsafe.Pointer) uint64
}

func typesOfJoin[K comparable, L, R, U any](hash func(K) uint64, pools JoinPools[L, R, U]) joinTypes {
	return joinTypes{
		in:      [2]operator.Batch{(*operator.Keyed[K, L])(nil), (*operator.Keyed[K, R])(nil)},
		late:    [2]operator.Shape{pools.Left, pools.Right},
		stamped: [2]any{(*stamped[L])(nil), (*stamped[R])(nil)},
		key:     (*numbered[K])(nil), hash: raw.ByPointer(hash),
	}
}

// joiner keeps the records of both sides and matches them when its assigner says that a window has ended.
type joiner struct {
	spec    layout
	keys    *keys
	join    joinFunc
	coGroup bool // see NewCoGroup: one side may have no records, and join owns its slices
	windows assigner

	rt          *operator.Runtime
	watermark   operator.Timestamp
	groupTimes  *operator.GroupTimes    // restored key groups that are ahead of the watermark; nil if none is
	advancing   bool                    // match is called for windows that end, not for late records
	out         *operator.UntypedOutlet // of join
	left, right side
	number      uint64    // of the next record
	current     raw.Slice // has the key that is matched, for errors
}

func newJoiner(spec layout, t joinTypes, out *operator.UntypedOutlet, coGroup bool, join joinFunc) operator.Operator {
	j := &joiner{spec: spec, join: join, coGroup: coGroup, out: out, left: newSide(t, 0), right: newSide(t, 1)}
	j.keys = newKeys(j.left.in.Key.Reflect(), t.hash)
	if spec.growing {
		j.windows = newSessionAssigner(spec, j.keys, j)
	} else {
		j.windows = newPaneAssigner(spec, j.keys, j, coGroup)
	}
	return j
}

func (j *joiner) OpenState(b *state.Backend) error {
	if err := j.left.open(b, "left", j.keys, j.spec); err != nil {
		return err
	}
	return j.right.open(b, "right", j.keys, j.spec)
}

func (j *joiner) Open(rt *operator.Runtime) error {
	j.rt, j.watermark, j.groupTimes = rt, rt.Watermark, rt.Groups
	if err := j.OpenState(rt.State); err != nil {
		return err
	}
	j.windows.open(rt.State, rt.Watermark)
	rt.State.Derive(state.Derivation{Add: j.addGroups})
	return nil
}

// Derives reports that the operator reads all entries of the key groups that it gets; see [operator.Derives].
func (j *joiner) Derives() bool { return true }

// addGroups assigns the records of some key groups to their windows, those of each key in the order of arrival. The
// next record gets a number above theirs.
func (j *joiner) addGroups(groups []int) {
	var records listing
	for _, group := range groups {
		records.reset()
		records.add(&j.left.table, group, j.left.port, 0)
		records.add(&j.right.table, group, j.right.port, 0)
		slices.SortFunc(records.entries, func(a, b listed) int { return cmp.Compare(a.part, b.part) })
		for _, r := range records.entries {
			a := arrival{j.keys.At(records.keys, int(r.key)), r.hash, operator.Timestamp(r.word), int(r.port), r.part}
			j.windows.assign(a, operator.MinTimestamp)
			j.number = max(j.number, a.number+1)
		}
	}
}

func (j *joiner) Process(port int, b operator.Batch, out operator.Outbox) error {
	s := &j.left
	if port != 0 {
		s = &j.right
	}
	if err := j.apply(s, s.in.Keyed(b), out); err != nil {
		return err
	}
	b.Release()
	return j.flush(out)
}

// apply processes the records of one side.
func (j *joiner) apply(s *side, in *operator.UntypedKeyed, out operator.Outbox) (err error) {
	i := 0
	defer operator.GuardUntyped(&err, &i, s.in.Value, &in.Values)
	for ; i < len(in.Times); i++ {
		if s.table.mustFetch(i) {
			j.windows.fetchKeys(ahead(in.Hashes, i))
		}

		value := s.in.Value.At(in.Values, i)
		if j.spec.lacksTime(in.Times[i]) {
			return j.spec.noTimeError(s.in.Value.Value(value))
		}
		if j.spec.isBetween(in.Times[i]) {
			s.late.between++
			continue
		}

		a := arrival{j.keys.At(in.Keys, i), in.Hashes[i], in.Times[i], s.port, j.number}
		watermark := j.groupTimes.Watermark(a.hash, j.watermark)
		if !j.windows.assign(a, watermark) {
			if err := s.late.add(in, i, value, out); err != nil {
				return err
			}
			continue
		}

		j.number++
		s.put(a, value)
		if err := j.windows.matchAgain(a, watermark, out); err != nil {
			return err
		}
	}
	return nil
}

// Watermark matches the windows that have ended and deletes the records that no window needs any more.
func (j *joiner) Watermark(at operator.Timestamp, out operator.Outbox) error {
	if at <= j.watermark {
		return nil
	}
	j.watermark = at
	if err := j.advance(out); err != nil {
		return err
	}
	j.groupTimes = j.groupTimes.Later(at)
	return j.flush(out)
}

func (j *joiner) advance(out operator.Outbox) (err error) {
	i := 0
	defer operator.GuardUntyped(&err, &i, j.keys.Type, &j.current)
	j.advancing = true
	defer func() { j.advancing = false }()
	return j.windows.advance(j.watermark, out)
}

func (j *joiner) match(
	key unsafe.Pointer, hash uint64, records recordNumbers, end operator.Timestamp, out operator.Outbox,
) error {
	// A pair needs both sides. A window that had fired before a restore must not fire again.
	if !j.coGroup && (len(records[0]) == 0 || len(records[1]) == 0) || j.advancing && j.groupTimes.Passed(hash, end) {
		return nil
	}
	j.current = raw.One(key)
	left, right := j.left.gather(key, hash, records[0], j.coGroup), j.right.gather(key, hash, records[1], j.coGroup)
	if err := j.join(key, left, right, end.Add(-1), out); err != nil {
		return err
	}
	j.left.reset(j.coGroup)
	j.right.reset(j.coGroup)
	return nil
}

func (j *joiner) forget(key unsafe.Pointer, hash uint64, records recordNumbers) {
	j.left.drop(key, hash, records[0])
	j.right.drop(key, hash, records[1])
}

func (j *joiner) willNeed(hash uint64, records *recordLists) {
	j.left.willNeed(hash, &records[0])
	j.right.willNeed(hash, &records[1])
}

func (j *joiner) fetch() {
	j.left.table.fetch()
	j.right.table.fetch()
}

func (j *joiner) hasEvicted() bool {
	return j.left.table.entries.HasEvicted() || j.right.table.entries.HasEvicted()
}

func (j *joiner) flush(out operator.Outbox) error {
	if err := j.out.Flush(out); err != nil {
		return err
	}
	if err := j.left.late.flush(j.rt, out); err != nil {
		return err
	}
	return j.right.late.flush(j.rt, out)
}
