package operator

import (
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

// KeyBy returns an operator that gives every record v the key f(v), in canonical
// form, and the key's hash.
func KeyBy[K comparable, T any](out *KeyedPool[K, T], f func(T) K, hash func(K) uint64) Operator {
	pool, canonical := out.pool, codec.CanonicalFor[K]()
	return newKeyer(pool, (*Records[T])(nil), func(values raw.Slice, batch *UntypedKeyed, i *int) {
		in, to, bytes := raw.Typed[T](values), (*Keyed[K, T])(unsafe.Pointer(batch)), 0
		keys, hashes, n := to.Keys[:len(in)], to.Hashes[:len(in)], 0
		for ; n < len(in) && bytes < BatchBytes; n++ {
			*i = n
			key := f(in[n])
			hashes[n] = hash(key)
			if canonical != nil {
				key = canonical(key)
			}
			keys[n] = key
			if pool.keySizer != nil {
				bytes += pool.keySizer.Of(unsafe.Pointer(&keys[n]))
			}
		}
		to.Keys, to.Hashes = keys[:n], hashes[:n]
	})
}

// A keyFunc puts the keys and hashes of values into an empty batch, which has the capacity, until the
// keys fill it. The values themselves came from one batch and need no limit. It sets *i to the index of
// the value in progress.
type keyFunc func(values raw.Slice, to *UntypedKeyed, i *int)

type keyer struct {
	in   View
	out  *pool
	keys keyFunc
	at   int                    // index of the value whose key is computed
	owns func(hash uint64) bool // nil if the subtask may get any key
}

//go:noinline
func newKeyer(out *pool, in Batch, keys keyFunc) Operator {
	return &keyer{in: ViewOf(in), out: out, keys: keys}
}

func (k *keyer) Process(_ int, b Batch, out Outbox) error {
	in, value := k.in.Records(b), k.in.Value
	for from := 0; from < in.Len(); {
		to := keyedOf(k.out.get())
		if err := k.apply(value.Sub(in.Values, from, min(in.Len(), from+k.out.limit)), to); err != nil {
			return err
		}
		next := from + to.Keys.Len
		if to.Keys.Len == in.Len() && mayTrade(in, &to.UntypedRecords) {
			in.Values, in.Times, to.Values, to.Times = to.Values, to.Times, in.Values, in.Times
		} else {
			value.AppendAll(&to.Values, value.Sub(in.Values, from, next))
			to.Times = append(to.Times, in.Times[from:next]...)
		}
		if err := k.checkKeys(to); err != nil {
			return err
		}

		if err := out.Emit(0, to.self); err != nil {
			return err
		}
		from = next
	}
	in.Release()
	return nil
}

// mayTrade reports whether two batches may exchange the memory of their records: both pools would keep it.
func mayTrade(a, b *UntypedRecords) bool {
	return a.pool != nil && a.pool.keeps(b) && b.pool.keeps(a)
}

func (k *keyer) apply(values raw.Slice, to *UntypedKeyed) (err error) {
	k.out.Key.Grow(&to.Keys, values.Len) // a link may have decoded into smaller slices
	to.Hashes, k.at = slices.Grow(to.Hashes, values.Len), 0
	defer GuardUntyped(&err, &k.at, k.in.Value, &values)
	k.keys(values, to, &k.at)
	return nil
}
