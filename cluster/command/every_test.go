package command

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// TestEveryOrSooner has calls that are urgent from 125 to 145 ms, in periods of 100 ms. The last call is at the stop.
func TestEveryOrSooner(t *testing.T) {
	for end, want := range map[time.Duration][]int64{135: {100, 130, 135}, 255: {100, 130, 140, 240, 255}} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			now := func() int64 { return time.Since(began).Milliseconds() }
			var got []int64
			stop := everyOrSooner(100*time.Millisecond,
				func() bool { return 125 < now() && now() < 145 }, func() { got = append(got, now()) })
			time.Sleep(end * time.Millisecond)
			stop()
			if !slices.Equal(got, want) {
				t.Errorf("calls at %v ms, want %v", got, want)
			}
		})
	}
}
