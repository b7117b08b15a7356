// Package keyset stores the primary keys of a table in little space if they are consecutive numbers. Its types and its
// hash are a stored format.
package keyset

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sort"
	"strconv"
)

// blockBits is the number of low bits in which the numbers of a block differ.
const blockBits = 12

// A Block identifies the keys that share a [Set].
type Block struct{ High, Low uint64 }

// A Scheme divides the keys of a table into blocks.
type Scheme struct {
	// Number is the place of a column of integers in the key, from 1, or 0 if there is none.
	Number int `json:"number,omitempty"`
	// IsUnique says that this column identifies a row without the others.
	IsUnique bool `json:"unique,omitempty"`
}

// Locate returns the block of a key, given the text of its columns, and its index there.
func (s Scheme) Locate(key [][]byte) (Block, uint16) {
	var number int64
	if s.Number > 0 {
		number, _ = strconv.ParseInt(string(key[s.Number-1]), 10, 64) // the server has formatted it
	}
	high, index := uint64(number>>blockBits), uint16(number&(1<<blockBits-1))
	if s.IsUnique {
		return Block{Low: high}, index
	}

	text := binary.BigEndian.AppendUint64(make([]byte, 0, 128), high)
	for i, column := range key {
		if i+1 != s.Number {
			text = append(append(text, column...), 0)
		}
	}
	sum := sha256.Sum256(text)
	return Block{binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])}, index
}

// A Set has the indexes of a block's keys. The zero value is empty.
type Set struct {
	Epoch uint32
	Runs  []Run // in ascending order, and not adjacent
}

// A Run is the indexes from First to Last.
type Run struct{ First, Last uint16 }

// Add adds an index, and reports whether it is new. It first empties a set of another epoch.
func (s *Set) Add(epoch uint32, index uint16) bool {
	if s.Epoch != epoch {
		*s = Set{Epoch: epoch}
	}
	i := sort.Search(len(s.Runs), func(i int) bool { return s.Runs[i].Last >= index })
	if i < len(s.Runs) && s.Runs[i].First <= index {
		return false
	}

	follows := i > 0 && s.Runs[i-1].Last+1 == index
	precedes := i < len(s.Runs) && s.Runs[i].First == index+1
	switch {
	case follows && precedes:
		s.Runs[i-1].Last = s.Runs[i].Last
		s.Runs = slices.Delete(s.Runs, i, i+1)
	case follows:
		s.Runs[i-1].Last = index
	case precedes:
		s.Runs[i].First = index
	default:
		s.Runs = slices.Insert(s.Runs, i, Run{index, index})
	}
	return true
}
