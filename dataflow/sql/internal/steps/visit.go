package steps

import (
	"errors"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A visitor lets a processor work on keys without a record: at a barrier, and for a fill. The processor embeds it, and
// its method for the first input looks at reason before anything else.
//
// The changed keys are not state. A barrier leaves none, and state is captured and moved only at barriers. A step that
// publishes misses the incomplete ones, and so finds its changed keys again in one of its states.
type visitor struct {
	reason  reason
	changed []row.Row
	bytes   int64
	keys    row.Builder
	runs    runs // while the reason is draining
	// pending names the state that has an entry for each changed key, if the step publishes. IsUnlisted says that only
	// that state has them all.
	pending    string
	isUnlisted bool
	drops      bool // rows that fail are counted and left out
	// hasRoot says that the empty key must be settled once, even if it has had no record.
	hasRoot bool
	err     error // fails the step
}

type reason int

const (
	arrived  reason = iota // a record has come
	settling               // the key has changed since the last barrier
	listing                // emit all rows that the key has emitted so far
	draining               // apply the records of the key that have waited in a backlog
)

func (v *visitor) self() *visitor { return v }

// touch has a key settled at the next barrier.
func (v *visitor) touch(key row.Row) {
	if v.isUnlisted {
		return
	}
	v.changed = append(v.changed, v.keys.End(append(v.keys.Begin(), key...)))
	v.bytes += int64(len(key)) + 2*int64(unsafe.Sizeof(key))
}

// unlist gives up the list of changed keys, if a state has them.
func (v *visitor) unlist() {
	if v.pending != "" {
		v.changed, v.bytes, v.isUnlisted = nil, 0, true
	}
}

func visitorOf(op operator.Operator) *visitor {
	return op.(*process.Operator).User.(interface{ self() *visitor }).self()
}

// DropFailures is an option for a step whose input updates. It counts the rows that fail, and leaves them out.
func DropFailures(s *plan.Step) {
	inner := s.New
	s.New = func() operator.Operator {
		op := inner()
		visitorOf(op).drops = true
		return op
	}
}

// visited returns opts and an option for a processor with a visitor.
func visited(opts []dataflow.Option) []dataflow.Option {
	return append(slices.Clip(opts), func(s *plan.Step) {
		inner, pool := s.New, operator.NewKeyedPool[row.Row, Change]()
		s.New = func() operator.Operator {
			p := inner().(*process.Operator)
			return &visiting{Operator: p, v: visitorOf(p), pool: pool}
		}
	})
}

// visiting is the operator of a processor with a visitor.
type visiting struct {
	*process.Operator
	v        *visitor
	pool     operator.Shape
	rt       *operator.Runtime
	failures failures
	entrance entrance
}

// OpenState implements [operator.Stateful].
func (o *visiting) OpenState(b *state.Backend) error {
	if err := o.Operator.OpenState(b); err != nil {
		return err
	}
	return o.openErrors(b)
}

// flawsState begins the names of the states in which processors keep failed values.
const flawsState = "flaws"

// openErrors opens the states for errors, and hides them from users.
func (o *visiting) openErrors(b *state.Backend) error {
	for _, t := range b.Tables() {
		if strings.HasPrefix(t.Name(), flawsState) {
			t.Presenter().Hidden = true
		}
	}
	return errors.Join(o.failures.open(b), o.entrance.open(b))
}

// Open implements [operator.Opener].
func (o *visiting) Open(rt *operator.Runtime) error {
	o.rt = rt
	if err := o.Operator.Open(rt); err != nil {
		return err
	}
	regroup := func([]int) {
		o.failures.isUnchecked, o.entrance.isUnchecked = true, true
		if o.entries(o.v.pending) > 0 {
			o.v.unlist()
		}
	}
	rt.State.Derive(state.Derivation{
		Add: regroup, Remove: func(groups []int, _ func(uint64) bool) { regroup(groups) },
		Memory: func() int64 { return o.v.bytes },
	})
	if d, ok := o.User.(interface{ derive(*state.Backend) }); ok {
		d.derive(rt.State)
	}
	return o.openErrors(rt.State)
}

// entries returns the number of entries of a state, or 0 if the step has none of that name.
func (o *visiting) entries(name string) int {
	for _, t := range o.rt.State.Tables() {
		if t.Name() == name {
			return t.Len()
		}
	}
	return 0
}

// maxListed is the memory for the changed keys of a step that can do without the list.
const maxListed = 16 << 20

// Process implements [operator.Operator].
func (o *visiting) Process(port int, b operator.Batch, out operator.Outbox) error {
	o.screen(port, b.(*keyedBatch))
	if o.v.bytes > maxListed || o.rt.State.IsCrowdedBy(o.v.bytes) {
		o.v.unlist()
	}
	return o.Operator.Process(port, b, out)
}

// screen takes the failures and the tickets out of a batch, and adds them up.
func (o *visiting) screen(port int, b *keyedBatch) {
	n := 0
	for i, key := range b.Keys {
		if hasTicket(b.Values[i].Row) {
			if b.Values[i] = o.entrance.enter(port, key, b.Values[i]); b.Values[i].Weight == 0 {
				continue
			}
		} else if isFailure(key) {
			o.failures.add(key, b.Hashes[i], decodeFailure(b.Values[i]))
			continue
		}
		if n < i {
			b.Keys[n], b.Hashes[n], b.Values[n], b.Times[n] = key, b.Hashes[i], b.Values[i], b.Times[i]
		}
		n++
	}
	b.Keys, b.Hashes, b.Values, b.Times = b.Keys[:n], b.Hashes[:n], b.Values[:n], b.Times[:n]
}

// dropFlawed drops the rows that have entered despite errors, if the script now says so. Op is the whole operator.
func (o *visiting) dropFlawed(op operator.Operator, out operator.Outbox) error {
	if !o.v.drops {
		return nil
	}
	dropped, err := o.entrance.expel(o.pool, func(port int, b *keyedBatch) error { return op.Process(port, b, out) })
	if dropped > 0 {
		o.rt.Count("dropped", int(dropped))
	}
	return err
}

// Audit implements [operator.Auditor].
func (o *visiting) Audit() operator.BadRows {
	o.entrance.audit(&o.failures)
	bad, dropped := o.failures.audit(o.v.drops)
	if dropped > 0 {
		o.rt.Count("dropped", int(dropped))
	}
	duplicates := o.entries(duplicatesState)
	bad.Count += duplicates
	for groups := o.rt.State.Owned(); duplicates > 0 && bad.Example == nil; groups = groups[1:] {
		if keys := must(o.keysOf(groups[0], duplicatesState)); len(keys) > 0 {
			bad.Example = o.User.(*updates).duplicate(keys[0])
		}
	}
	return bad
}

// Barrier implements [operator.Barrierer].
func (o *visiting) Barrier(out operator.Outbox) error {
	if err := o.dropFlawed(o, out); err != nil {
		return err
	}
	v, b := o.v, o.rt.State
	keys, isUnlisted := v.changed, v.isUnlisted
	v.changed, v.bytes, v.isUnlisted = nil, 0, false
	if v.hasRoot && b.Owns(state.GroupOf(Hash(""), uint64(b.Groups()))) {
		v.hasRoot, keys = false, append(keys, "")
	}
	err := o.visit(settling, keys, out)
	for groups := b.Owned(); isUnlisted && err == nil && len(groups) > 0; groups = groups[1:] {
		if keys, err = o.keysOf(groups[0], v.pending); err == nil {
			err = o.visit(settling, keys, out)
		}
	}
	return err
}

// keysOf returns the keys that a key group has in a state, or in all for "". They share the memory of the state, which
// never overwrites a string.
func (o *visiting) keysOf(group int, name string) (keys []row.Row, err error) {
	err = o.RangeKeys(group, name, func(key unsafe.Pointer) { keys = append(keys, *(*row.Row)(key)) })
	return keys, err
}

// Finish implements [operator.Finisher].
func (o *visiting) Finish(out operator.Outbox) error { return o.Barrier(out) }

// EmitRows implements [operator.RowEmitter].
func (o *visiting) EmitRows(group int, out operator.Outbox) error {
	keys, err := o.keysOf(group, "")
	if err != nil {
		return err
	}
	slices.Sort(keys)
	return o.visit(listing, slices.Compact(keys), out)
}

// visit passes keys to the processor as records without a weight.
func (o *visiting) visit(why reason, keys []row.Row, out operator.Outbox) error {
	o.v.reason = why
	defer func() { o.v.reason = arrived }()
	for len(keys) > 0 && o.v.err == nil {
		b := o.pool.New().(*keyedBatch)
		for ; len(keys) > 0 && len(b.Keys) < cap(b.Keys); keys = keys[1:] {
			appendRecord(b, keys[0], Change{Row: keys[0]})
		}
		if err := o.Operator.Process(0, b, out); err != nil {
			return err
		}
		if o.rt.Stopped != nil && o.v.err == nil {
			o.v.err = o.rt.Stopped()
		}
	}
	return o.v.err
}

// A Closing returns the latest event time that a row with a key can have. A step with one emits the result of a key
// once, when the watermark is past that time, and forgets the key.
type Closing func(key row.Row) time.Time

// open sets the timer for a key without state. It returns false if the key has closed, and counts the row as late.
func (until Closing) open(c *context) bool {
	last := until(c.Key())
	if last.Before(c.Watermark()) {
		c.Count("late", 1)
		return false
	}
	c.SetTimer(last.Add(1))
	return true
}
