package kafka

import (
	"fmt"
	"slices"
	"strings"
)

// A sweep fences the producers of a step's earlier attempts at brokers that do not list transactions. It computes
// their IDs. Fencing an ID raises its epoch, and so shows whether the ID has existed.
//
// An attempt opens writers only after it has recovered, that is, fenced all attempts before it. So the sweep goes back
// from the present generation to the latest one that is known to have recovered: from an ID in a token or the ledger,
// or from its mark at the brokers. In each generation it counts up subtasks and producers, beyond the known ones,
// until several IDs in a row are new. It never touches the present generation or a later one, which may be running.
//
// Fencing creates an ID, so each sweep of a generation goes further than the one before, and none can skip what an
// interrupted one has left. Marks keep a generation from being swept at each start. Reading a mark creates it too,
// so a mark is an ID whose epoch was raised markEpochs times.
//
// IDs without the generation would need no search. But a paused process could then abort the prepared transactions
// of its successor, and lose their records.
//
// A sweep misses IDs behind a wide gap, with a prefix that nothing tells any more, or behind a mark that markEpochs
// interrupted sweeps have made. No checkpoint has their transactions, so these only hide later records until they time
// out; see watchLeftovers.
type sweep struct {
	prefix, path string // see transactionID
	present      uint64
	known        []producerName // of the latest earlier generation of which any are known

	// fence fences an ID. It returns 0 for a new one, and otherwise how often its epoch was raised before.
	fence func(id string) (uses int, err error)
}

const (
	// sweepGap is the number of new IDs in a row that ends a count. A kill can leave gaps, because producers get their
	// epochs at the same time.
	sweepGap = 8
	// sweepDepth limits how many attempts of one epoch, and how many epochs, a sweep goes back.
	sweepDepth = 256
	// maxSweepCount ends a count at a service whose epochs do not show which IDs are new.
	maxSweepCount = 1 << 16
	markEpochs    = 16
	// attemptBits is the number of low bits of a generation that count attempts. The others count a cluster's epochs.
	attemptBits = 32
)

// learn notes the ID of a producer that an attempt has had. It ignores other steps' IDs.
func (s *sweep) learn(id string) {
	prefix, rest, _ := strings.Cut(id, s.path)
	p := producerName{prefix: prefix}
	if _, err := fmt.Sscanf(rest, "%d/%d/%d", &p.generation, &p.subtask, &p.number); err != nil {
		return
	}
	switch {
	case p.generation >= s.present:
	case p.generation > s.oldest():
		s.known = []producerName{p}
	case p.generation == s.oldest():
		s.known = append(s.known, p)
	}
}

// oldest returns the generation before which all producers are known to be fenced, or 0.
func (s *sweep) oldest() uint64 {
	if len(s.known) == 0 {
		return 0
	}
	return s.known[0].generation
}

// run fences the earlier attempts, and then marks the present one.
func (s *sweep) run() error {
	prefixes := []string{s.prefix}
	if len(s.known) > 0 {
		prefixes = slices.Compact(append(prefixes, s.known[0].prefix))
	}
	for _, prefix := range prefixes {
		isComplete, err := s.fenceEarlier(prefix)
		if err != nil {
			return err
		}
		if isComplete {
			break // the user may have lost the permission for the old prefix since
		}
	}
	return s.markPresent()
}

// markPresent marks the present generation. In a cluster it also bridges the attempts of this epoch that have created
// no IDs with this prefix, because the next epoch must count up to the present one.
func (s *sweep) markPresent() error {
	if epoch := s.present >> attemptBits; epoch > 0 {
		for g := epoch<<attemptBits + sweepGap; g < s.present; g += sweepGap {
			if _, err := s.fenceOne(producerName{prefix: s.prefix, generation: g}); err != nil {
				return err
			}
		}
	}
	for range markEpochs {
		if _, err := s.fence(s.markID(s.prefix, s.present)); err != nil {
			return err
		}
	}
	return nil
}

// markID returns the ID that marks a generation. It is no ID of a producer for generationOf.
func (s *sweep) markID(prefix string, generation uint64) string {
	return fmt.Sprintf("%s%srecovered-%d", prefix, s.path, generation)
}

// fenceEarlier fences the generations with a prefix, latest first. It reports whether it has ended at a marked one.
func (s *sweep) fenceEarlier(prefix string) (isMarked bool, err error) {
	oldest, epoch := s.oldest(), s.present>>attemptBits
	for back := uint64(0); back <= min(epoch-oldest>>attemptBits, sweepDepth); back++ {
		first, end := max(oldest, (epoch-back)<<attemptBits+1), s.present
		if back > 0 {
			attempts, err := countUsed(0, func(i int) (bool, error) {
				return s.fenceOne(producerName{prefix: prefix, generation: first + uint64(i)})
			})
			if err != nil {
				return false, err
			}
			end = first + uint64(attempts) + 1 // the last one may lack only its first ID
		}
		for g := end; g > first && end-g < sweepDepth; g-- {
			if isMarked, err = s.fenceGeneration(prefix, g-1); isMarked || err != nil || g-1 == oldest {
				return isMarked, err
			}
		}
	}
	if oldest == 0 {
		return false, nil
	}
	return s.fenceGeneration(prefix, oldest)
}

// fenceGeneration fences the producers of one attempt, and reports whether that is marked.
func (s *sweep) fenceGeneration(prefix string, generation uint64) (isMarked bool, err error) {
	subtasks, producers := 0, map[int]int{}
	for _, p := range s.known {
		if p.prefix == prefix && p.generation == generation {
			subtasks, producers[p.subtask] = max(subtasks, p.subtask+1), max(producers[p.subtask], p.number)
		}
	}
	_, err = countUsed(subtasks, func(subtask int) (bool, error) {
		isUsed, err := s.fenceOne(producerName{prefix, generation, subtask, 0})
		if err != nil || !isUsed && subtask >= subtasks {
			return false, err
		}
		_, err = countUsed(producers[subtask], func(i int) (bool, error) {
			return s.fenceOne(producerName{prefix, generation, subtask, i + 1})
		})
		return true, err
	})
	if err != nil {
		return false, err
	}
	uses, err := s.fence(s.markID(prefix, generation))
	return uses >= markEpochs, err
}

func (s *sweep) fenceOne(p producerName) (isUsed bool, err error) {
	uses, err := s.fence(p.id(s.path))
	return uses > 0, err
}

// countUsed calls try with 0, 1 and so on, until it is sweepGap numbers beyond both the first n and the last one that
// is used. It returns where that gap begins.
func countUsed(n int, try func(int) (isUsed bool, err error)) (int, error) {
	limit := n + maxSweepCount
	for i := 0; i < n+sweepGap; i++ {
		isUsed, err := try(i)
		if err != nil {
			return 0, err
		}
		if isUsed {
			n = max(n, i+1)
		}
		if n > limit {
			return 0, fmt.Errorf("the brokers list no transactions, and %d IDs in a row seem to be in use", n)
		}
	}
	return n, nil
}
