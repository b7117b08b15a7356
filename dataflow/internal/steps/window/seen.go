package window

// A seenSet remembers hashes, up to a limit at which it forgets them all. Its zero value is empty.
type seenSet struct {
	slots []uint64 // probed linearly; 0 is free
	n     int
}

// The least and the most slots of a seenSet.
const leastSeen, mostSeen = 1 << 10, 1 << 19

// has reports whether the set has a hash in its first slot, where most are. It is small enough to be inlined.
func (s *seenSet) has(hash uint64) bool {
	return s.n > 0 && s.slots[hash&uint64(len(s.slots)-1)] == hash|1<<63
}

// add adds a hash and reports whether it is new.
func (s *seenSet) add(hash uint64) bool {
	if 4*s.n >= len(s.slots) {
		s.grow()
	}
	hash |= 1 << 63
	mask := uint64(len(s.slots) - 1)
	i := hash & mask
	for ; s.slots[i] != 0; i = (i + 1) & mask {
		if s.slots[i] == hash {
			return false
		}
	}
	s.slots[i] = hash
	s.n++
	return true
}

func (s *seenSet) grow() {
	if len(s.slots) == mostSeen {
		s.reset()
		return
	}
	old := s.slots
	s.slots, s.n = make([]uint64, max(leastSeen, 2*len(old))), 0
	for _, hash := range old {
		if hash != 0 {
			s.add(hash)
		}
	}
}

// reset empties the set. It takes time in proportion to the hashes that were added.
func (s *seenSet) reset() {
	switch {
	case len(s.slots) > max(leastSeen, 32*s.n):
		s.slots = nil
	case s.n > 0:
		clear(s.slots)
	}
	s.n = 0
}

func (s *seenSet) memory() int64 { return 8 * int64(len(s.slots)) }
