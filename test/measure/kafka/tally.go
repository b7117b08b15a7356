package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A tally checks the totals that one consumer gets, and keeps the times of their arrival.
type tally struct {
	begin     int64 // of the first window
	mayRepeat bool  // the consumer also sees transactions that are aborted
	changed   chan struct{}

	mu       sync.Mutex
	arrivals map[int64]map[int64]time.Time // by window and user
}

func newTally(begin int64, mayRepeat bool) *tally {
	return &tally{
		begin: begin, mayRepeat: mayRepeat, changed: make(chan struct{}, 1), arrivals: map[int64]map[int64]time.Time{},
	}
}

func (t *tally) add(value []byte, now time.Time) error {
	var got total
	if err := json.Unmarshal(value, &got); err != nil {
		return fmt.Errorf("the total %s: %w", value, err)
	}
	window := (got.Start - t.begin) / 1000
	user, err := strconv.ParseInt(strings.TrimPrefix(got.User, "user-"), 10, 64)
	if want := sumsOf(window, user); err != nil || want != (sums{got.Sales, got.Cents}) {
		return fmt.Errorf("the total %s is wrong; want %+v", value, want)
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.arrivals[window] == nil {
		t.arrivals[window] = make(map[int64]time.Time, users)
	}
	if _, isKnown := t.arrivals[window][user]; isKnown && t.mayRepeat {
		return nil
	} else if isKnown {
		return fmt.Errorf("the total %s is committed twice", value)
	}
	t.arrivals[window][user] = now
	if len(t.arrivals[window]) == users {
		select {
		case t.changed <- struct{}{}:
		default:
		}
	}
	return nil
}

// await waits for all totals of a window, and returns the seconds from a time to the arrival of each.
func (t *tally) await(ctx context.Context, window int64, from time.Time) (seconds []float64, err error) {
	for {
		t.mu.Lock()
		arrivals := t.arrivals[window]
		n := len(arrivals)
		t.mu.Unlock()
		if n == users { // the map no longer changes
			for _, at := range arrivals {
				seconds = append(seconds, at.Sub(from).Seconds())
			}
			return seconds, nil
		}
		select {
		case <-t.changed:
		case <-ctx.Done():
			return nil, fmt.Errorf("window %d has %d of %d totals: %w", window, n, users, context.Cause(ctx))
		}
	}
}
