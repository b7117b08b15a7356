package process

import (
	"math/rand/v2"
	"testing"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestExpiryAsModelled writes and deletes entries at random times and compares those that are left
// after each watermark with a Go map of their deadlines.
func TestExpiryAsModelled(t *testing.T) {
	for _, ttl := range []time.Duration{1, 7, 1000} {
		for _, begin := range []operator.Timestamp{operator.MinTimestamp, -500, 1 << 60} {
			rng := rand.New(rand.NewPCG(uint64(ttl), 3))
			s, b := opened(t)
			v := &ValueCell{Handle: NewHandle("v", (*int)(nil), WithTTL(ttl, false))}
			if err := v.bind(s, b); err != nil {
				t.Fatal(err)
			}

			until, now := map[uint64]operator.Timestamp{}, begin
			for range 3000 {
				i := rng.Uint64N(50)
				s.key = key{pair: pair{lo: i}}
				w, hash := s.entry, s.keys.hash(s.key)
				if rng.IntN(5) == 0 {
					v.table.Delete(w, hash)
					v.expiry.table.Delete(w, hash)
					delete(until, i)
				} else {
					s.EventNow = now + operator.Timestamp(rng.IntN(5))
					v.table.Put(w, hash, unsafe.Pointer(new(int)))
					at := s.EventNow.Add(ttl)
					v.expiry.extend(w, hash, at)
					if old, ok := until[i]; !ok || at > old {
						until[i] = at
					}
				}

				now += operator.Timestamp(rng.IntN(3 + int(ttl)/20))
				s.eventClock.expire(now)
				for i, at := range until {
					if at <= now {
						delete(until, i)
					}
				}
				if got := v.table.Len(); got != len(until) {
					t.Fatalf("TTL %d, time %d: %d entries are left, want %d", ttl, now, got, len(until))
				}
			}
		}
	}
}
