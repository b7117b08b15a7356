// Package wait lets a test wait for a condition in real time, without a limit that depends on the machine's speed.
//
//	err := wait.Until(flow.ended, func() (bool, any) {
//		n := flow.rows()
//		return n == 1000, n
//	})
//
// In virtual time a deadline is exact, so tests there keep theirs.
package wait

import (
	"errors"
	"flag"
	"fmt"
	"hash/maphash"
	"time"
)

// The reasons for which Until gives up.
var (
	ErrStalled = errors.New("no progress")
	ErrEnded   = errors.New("the subject has ended")
	ErrTimeout = errors.New("the tests are about to exceed their -timeout")
)

const (
	// patience limits the sum of the pauses since the last progress. Delays by a busy machine do not count.
	patience = 3 * time.Minute
	maxPause = 100 * time.Millisecond
)

var began = time.Now()

// Until calls check until it reports that it is done. Check also returns the state of the subject, such as a number of
// rows, which should contain no clock. Any state that prints differently from all earlier ones is progress.
//
// Until returns an error with the last state after three minutes without progress, or if check fails after ended was
// closed. That channel may be nil.
func Until(ended <-chan struct{}, check func() (done bool, state any)) error {
	seen := map[uint64]bool{}
	seed := maphash.MakeSeed()
	var stalled time.Duration
	for pause := time.Millisecond; ; pause = min(pause*5/4, maxPause) {
		hasEnded := isClosed(ended)
		done, state := check()
		if done {
			return nil
		}
		text := fmt.Sprint(state)
		if h := maphash.String(seed, text); !seen[h] {
			seen[h] = true
			stalled = 0
		}

		switch {
		case hasEnded:
			return fmt.Errorf("%w: %s", ErrEnded, text)
		case stalled >= patience:
			return fmt.Errorf("%w for %v: %s", ErrStalled, patience, text)
		case isNearTimeout():
			return fmt.Errorf("%w: %s", ErrTimeout, text)
		}
		time.Sleep(pause)
		stalled += pause
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// isNearTimeout reports whether package testing will soon panic. The test could then neither print its logs nor stop
// its processes.
func isNearTimeout() bool {
	timeout, _ := time.ParseDuration(flag.Lookup("test.timeout").Value.String()) // the flag is a duration
	return timeout > 0 && time.Since(began) > timeout*19/20
}
