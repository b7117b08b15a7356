package operator

// KeepKey returns an operator that gives every record v the key f(v), as [KeyBy] does.
// The record must be in the subtask that owns the key, or the operator returns an error.
func KeepKey[K comparable, T any](out *KeyedPool[K, T], f func(T) K, hash func(K) uint64) Operator {
	return newKeyKeeper(KeyBy(out, f, hash))
}

type keyKeeper struct{ *keyer }

func newKeyKeeper(k Operator) Operator { return &keyKeeper{k.(*keyer)} }

// Open lets the keyer check the keys.
func (k *keyKeeper) Open(rt *Runtime) error {
	k.owns = rt.OwnsKey
	return nil
}

// checkKeys returns an error for the first record whose key belongs to another subtask.
func (k *keyer) checkKeys(to *UntypedKeyed) error {
	if k.owns == nil {
		return nil
	}
	for i, hash := range to.Hashes {
		if !k.owns(hash) {
			value, key := k.out.Value, k.out.Key
			record := value.Value(value.At(to.Values, i))
			return Permanent(Conceal(Errorf("record %s: the key %s is not the one that the record had in the keyed "+
				"step before; return that key, or use KeyBy to change it",
				Quote(record), Quote(key.Value(key.At(to.Keys, i)))), record))
		}
	}
	return nil
}
