package nats

import (
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"
)

// Each case has a source at sequence 10 of a stream that ended at 20 when the flow first started.
func TestGaps(t *testing.T) {
	filtered := Stream{filters: []string{"a"}}
	for name, c := range map[string]struct {
		sieve     sieve
		view      view
		sequences []int // negative for a heartbeat
		want      string
	}{
		"removed long ago": {sequences: []int{10, 15}, want: "2 read, next 16"},
		"removed later":    {sequences: []int{10, 25}, want: "2 read, next 26, 4 removed"},
		"other subjects":   {sieve: sieve{stream: filtered}, sequences: []int{25, -30}, want: "1 read, next 31"},
		"expired behind":   {view: view{first: 30}, sequences: []int{10, 11}, want: "2 read, next 12"},
		"expired":          {view: view{first: 15}, sequences: []int{10, 15}, want: "1 read, next 11, lost"},
		"all expired":      {view: view{first: 15}, sequences: []int{-14}, want: "0 read, next 10, lost"},
		"skipped": {
			sieve: sieve{skipsExpired: true}, view: view{first: 23}, sequences: []int{25},
			want: "1 read, next 26, 13 expired, 2 removed",
		},
		"excused": {
			sieve: sieve{excused: 10}, view: view{first: 15}, sequences: []int{15}, want: "1 read, next 16, 5 expired",
		},
		"expired after the excuse": {
			sieve: sieve{excused: 10}, view: view{first: 15}, sequences: []int{10, 15}, want: "1 read, next 11, lost",
		},
		"replaced": {
			view: view{first: 25, retention: retention{replaces: true}}, sequences: []int{25}, want: "1 read, next 26",
		},
		"the start of a full stream": {
			sieve: sieve{stream: filtered, isBeginning: true}, view: view{first: 18}, sequences: []int{12, 16},
			want: "2 read, next 17",
		},
		"purged at the start": {
			sieve: sieve{stream: filtered, isBeginning: true}, view: view{first: 21}, sequences: []int{10, -20},
			want: "1 read, next 11, lost",
		},
		"expired since the start": {
			sieve: sieve{isBeginning: true}, view: view{first: 22}, sequences: []int{22}, want: "0 read, next 10, lost",
		},
		"expired beyond the end": {
			sieve: sieve{isBounded: true}, view: view{first: 30},
			sequences: []int{10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 30}, want: "11 read, next 21",
		},
	} {
		s := c.sieve
		s.at.next, s.scanned, s.origin.End = 10, 10, 20
		var deliveries []delivery
		for _, n := range c.sequences {
			d := delivery{sequence: uint64(max(n, -n))}
			if n > 0 {
				d.Msg = &nats.Msg{Subject: "a"}
			}
			deliveries = append(deliveries, d)
		}
		b, err := s.sift(deliveries, c.view)
		got := fmt.Sprintf("%d read, next %d", len(b.messages), b.at.next)
		if b.expired > 0 {
			got += fmt.Sprintf(", %d expired", b.expired)
		}
		if b.removed > 0 {
			got += fmt.Sprintf(", %d removed", b.removed)
		}
		if err != nil {
			got += ", lost"
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
