package wait

import (
	"errors"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestUntil(t *testing.T) {
	closed := make(chan struct{})
	close(closed)
	for name, c := range map[string]struct {
		ended   chan struct{}
		check   func(minutes int) (bool, any)
		want    error
		minutes int
	}{
		"slow progress": {nil, func(m int) (bool, any) { return m == 20, m / 2 }, nil, 20},
		"stall":         {nil, func(m int) (bool, any) { return false, min(m, 7) }, ErrStalled, 10},
		"crash loop":    {nil, func(m int) (bool, any) { return m == 20, m % 2 }, ErrStalled, 4},
		"busy machine":  {nil, func(m int) (bool, any) { time.Sleep(time.Second); return m == 20, 0 }, nil, 20},
		"ended":         {closed, func(int) (bool, any) { return false, 0 }, ErrEnded, 0},
		"ended in time": {closed, func(int) (bool, any) { return true, 0 }, nil, 0},
	} {
		virtual.Test(t, func(t *testing.T) {
			start := time.Now()
			minutes := func() int { return int(time.Since(start).Minutes()) }
			err := Until(c.ended, func() (bool, any) { return c.check(minutes()) })
			if !errors.Is(err, c.want) || minutes() != c.minutes {
				t.Errorf("%s: got %v after %d minutes, want %v after %d", name, err, minutes(), c.want, c.minutes)
			}
		})
	}
}
