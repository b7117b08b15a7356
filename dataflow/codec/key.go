package codec

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// A KeyType compares keys of a type that is known only at run time. It is safe for concurrent use.
type KeyType struct {
	*raw.Type
	words  int          // see Words
	steps  equalProgram // compares as == does, except for NaN and times
	floats equalProgram
	deep   equalFunc // compares keys that differ by steps; nil if such keys always differ
}

// KeyTypeOf returns the KeyType of t, which must be comparable. It returns an error if t cannot be encoded.
func KeyTypeOf(t reflect.Type) (*KeyType, error) {
	if _, err := shapeOf(t); err != nil {
		return nil, err
	}
	k := &KeyType{Type: raw.TypeOf(t), floats: floatsOf(t)}
	if equalityOf(t) == equalDeep {
		k.steps.addFields(t, t, 0)
		k.deep = (&equalCompiler{funcs: map[reflect.Type]*equalFunc{}}).compile(t)
		return k, nil
	}

	k.steps.add(t, t, 0)
	var covered uintptr
	for _, s := range k.steps {
		if s.op == equalMemory {
			covered += s.size
		}
	}
	if covered == t.Size() && covered%8 == 0 {
		k.words = int(covered / 8)
	}
	return k, nil
}

// addFields is like add, but includes the fields that are left out: a type that encodes itself may encode them.
func (g *equalProgram) addFields(whole, t reflect.Type, off uintptr) {
	switch {
	case t.Kind() == reflect.Struct:
		for f := range t.Fields() {
			g.addFields(whole, f.Type, off+f.Offset)
		}
	case t.Kind() == reflect.Array && !rawBytes(t.Elem()):
		step := equalStep{off: off, op: equalRepeat, count: t.Len(), size: t.Elem().Size()}
		step.body.addFields(t.Elem(), t.Elem(), 0)
		*g = append(*g, step)
	default:
		g.add(whole, t, off)
	}
}

// Words returns n if a key consists of n words of 8 bytes, and keys are equal exactly if their words are. Otherwise it
// returns 0.
func (k *KeyType) Words() int { return k.words }

// Canonicalize makes the key at p canonical; see [CanonicalFor].
func (k *KeyType) Canonicalize(p unsafe.Pointer) {
	if len(k.floats) > 0 {
		k.floats.canonicalize(p)
	}
}

// Equal reports whether the keys at p and q are ==, or equal as [EqualFor] says. Neither pointer escapes to the heap.
func (k *KeyType) Equal(p, q unsafe.Pointer) bool {
	if invariants.Enabled {
		k.Check(p)
		k.Check(q)
	}
	for i := range k.steps {
		s := &k.steps[i]
		a, b := unsafe.Add(p, s.off), unsafe.Add(q, s.off)
		var same bool
		switch {
		case s.op == equalString:
			same = *(*string)(a) == *(*string)(b)
		case s.op == equalMemory && s.size == 8:
			same = *(*uint64)(a) == *(*uint64)(b)
		default:
			same = s.same(a, b)
		}
		if !same {
			return k.deep != nil && k.equalDeep(p, q)
		}
	}
	return true
}

// equalDeep compares copies, because the arguments of a function value escape.
func (k *KeyType) equalDeep(p, q unsafe.Pointer) bool {
	a, b := k.New(), k.New()
	k.Copy(a, p)
	k.Copy(b, q)
	return k.deep(a, b, 0)
}
