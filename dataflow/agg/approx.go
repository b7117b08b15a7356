package agg

import (
	"math"
	"math/bits"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// Registers is the accumulator of [ApproxDistinct]. It has the hashes of a few values, and
// the registers of HyperLogLog (Flajolet, Fusy, Gandouet and Meunier, 2007) for more.
type Registers struct {
	Hashes []uint64 // ascending; nil if there are ranks
	Ranks  []uint8
}

// Stored registers depend on these constants.
const (
	registerBits = 14
	registers    = 1 << registerBits
	maxHashes    = registers / 16
)

// ApproxDistinct returns an aggregate that estimates the number of distinct values of f,
// in at most 16 KiB. It counts up to 1,024 values exactly, by their 64-bit hashes. Above
// that, its standard error is about 0.8 %. The result does not depend on the order of the
// records. V must be a type that can be a key.
func ApproxDistinct[T any, V comparable](f func(T) V) Aggregate[T, Registers, int64] {
	hash, err := codec.HashFor[V]()
	return withFunction(Aggregate[T, Registers, int64]{
		Add:   func(r Registers, v T) Registers { return r.add(hash(f(v))) },
		Merge: Registers.merge, Result: Registers.count,
		Name: "approximately distinct", Commutative: true, mistake: err,
	}, f)
}

func (r Registers) add(hash uint64) Registers {
	if r.Ranks != nil {
		i, rank := hash>>(64-registerBits), bits.LeadingZeros64(hash<<registerBits|1<<(registerBits-1))+1
		r.Ranks[i] = max(r.Ranks[i], uint8(rank))
		return r
	}
	if i, found := slices.BinarySearch(r.Hashes, hash); !found {
		r.Hashes = slices.Insert(r.Hashes, i, hash)
	}
	if len(r.Hashes) > maxHashes {
		return Registers{Ranks: make([]uint8, registers)}.merge(r)
	}
	return r
}

func (r Registers) merge(other Registers) Registers {
	if r.Ranks == nil && other.Ranks != nil {
		r, other = Registers{Ranks: slices.Clone(other.Ranks)}, r
	}
	for i, rank := range other.Ranks {
		r.Ranks[i] = max(r.Ranks[i], rank)
	}
	for _, hash := range other.Hashes {
		r = r.add(hash)
	}
	return r
}

// count uses Ertl's estimator (2017), which needs no table of corrections for small counts.
func (r Registers) count() int64 {
	if r.Ranks == nil {
		return int64(len(r.Hashes))
	}
	var sum, empty float64
	for _, rank := range r.Ranks {
		if rank == 0 {
			empty++
		} else {
			sum += 1 / float64(uint64(1)<<rank)
		}
	}
	x := empty / registers
	sigma := x
	for weight := 1.0; x > 0 && x < 1; weight *= 2 {
		x *= x
		sigma += x * weight
	}
	return int64(math.Round(registers * registers / (2 * math.Ln2) / (sum + registers*sigma)))
}
