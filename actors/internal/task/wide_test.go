package task

import (
	"testing"
	"time"
)

func TestPauseFilter(t *testing.T) {
	const quick, slow = 100 * time.Microsecond, time.Second
	var f pauseFilter
	for i, c := range [][2]time.Duration{
		{slow, slow}, {quick, quick}, {slow, time.Millisecond}, {quick, quick}, {slow, time.Millisecond}, {slow, slow},
	} {
		if got := f.remove(100, c[0]); got != c[1] {
			t.Errorf("batch %d took %v and counts for %v, want %v", i, c[0], got, c[1])
		}
	}
}
