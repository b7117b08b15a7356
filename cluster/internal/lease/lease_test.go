package lease

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
)

// TestExpiry plays reads that are half a second apart. A letter is a held value, - a released one, 0 a missing one, ! a
// failed read, and z a pause of a minute. Only the last read finds the lease free.
func TestExpiry(t *testing.T) {
	for name, reads := range map[string]string{
		"first start":      "0",
		"released":         "aab-",
		"silent":           "aaaaaaa",
		"renewed":          "aaaaaabbbbbbb",
		"outage":           "aaaaaa!aaaaaaa",
		"lost in a crash":  "aa0000000",
		"written again":    "aa000bbbbbbb",
		"sleeping machine": "azaaaaaa",
	} {
		var e expiry
		now := time.Unix(1, 0)
		for i, c := range reads {
			now = now.Add(500 * time.Millisecond)
			switch c {
			case '!':
				e.interrupt()
			case 'z':
				now = now.Add(time.Minute)
			default:
				if got := e.observe(now, strings.Trim(string(c), "0"), c >= 'a'); got != (i == len(reads)-1) {
					t.Errorf("%s: read %d of %q: free is %t", name, i, reads, got)
				}
			}
		}
	}
}

func TestOneOfManyTakesAnObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, leases := blobtest.NewMemory(), make([]*Lease, 5)
		for i := range leases {
			leases[i] = New(store, "same name")
			if _, isFree, err := leases[i].Poll(t.Context()); !isFree {
				t.Fatal(err)
			}
		}
		holders := make(chan *Lease, len(leases))
		var all sync.WaitGroup
		for _, l := range leases {
			all.Go(func() {
				if l.Take(t.Context(), nil) == nil {
					holders <- l
				}
			})
		}
		all.Wait()
		if len(holders) != 1 {
			t.Fatalf("%d hold the lease", len(holders))
		}
		holder := <-holders
		for _, l := range leases {
			if err := l.Release(t.Context(), nil); errors.Is(err, ErrLost) == (l == holder) {
				t.Errorf("release by the holder (%t): %v", l == holder, err)
			}
		}
	})
}

func TestLostAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blobtest.NewMemory()
		l := New(store, "a")
		store.After(func(context.Context, blobtest.Op, string) error { return errors.New("connection reset") })
		if l.Take(t.Context(), nil) == nil {
			t.Fatal("the answer was not lost")
		}
		store.After(nil)
		if r, isFree, err := l.Poll(t.Context()); r.Holder != "a" || !isFree {
			t.Errorf("got %+v, %t, %v; want its own lease", r, isFree, err)
		}
	})
}
