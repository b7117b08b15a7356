package governor

import (
	"testing"
	"time"
)

// commits returns the number of commits in ten minutes, if each writes some rows and input arrives at a rate.
func commits(rows int64, inputRate float64, took time.Duration) (n int) {
	var b WriteBudget
	for now, last := time.Second, time.Duration(0); now < 10*time.Minute; n++ {
		gap := took
		if b.Spend(now, int64(inputRate*(now-last).Seconds()), rows) {
			gap = max(gap, b.Pause(took))
		}
		now, last = now+gap, now
	}
	return n
}

func TestWriteBudget(t *testing.T) {
	for name, c := range map[string]struct {
		rows        int64
		inputRate   float64
		took        time.Duration
		least, most int
	}{
		"in proportion":   {1000, 100, time.Second, 599, 599},
		"within the rate": {100, 0, time.Second, 599, 599},
		"a small table":   {1000, 0, 100 * time.Millisecond, 120, 135}, // 200 rows a second, and the burst
		"a large table":   {50_000, 5, time.Second, 59, 61},
		"a slow commit":   {1_000_000, 5, 10 * time.Second, 8, 10},
		"a very slow one": {1_000_000, 5, 2 * time.Minute, 3, 3},
	} {
		if n := commits(c.rows, c.inputRate, c.took); n < c.least || n > c.most {
			t.Errorf("%s: got %d commits, want %d to %d", name, n, c.least, c.most)
		}
	}
}

func TestWriteBudgetForgivesOneChange(t *testing.T) {
	var b WriteBudget
	for _, began := range []time.Duration{time.Hour, 2 * time.Hour} {
		if !b.Spend(began, 1, 200_000) || b.Pause(time.Minute) != debtPause {
			t.Errorf("a single large change is followed by a pause of %v, want %v", b.Pause(time.Minute), debtPause)
		}
		if b.Spend(began+2*time.Minute, 1, 1) {
			t.Error("a small commit exceeds the budget")
		}
	}
}
