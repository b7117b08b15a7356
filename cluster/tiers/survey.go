package tiers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/meter"
)

// A Place can keep checkpoints, and perhaps a spill file. Sizes are bytes of encoded state.
type Place interface {
	// Describe returns its tier without measurements.
	Describe() Tier
	// Checkpoint times a checkpoint and its restore.
	Checkpoint(ctx context.Context, bytes int64) (Checkpoint, error)
}

// A Spiller is a place that can hold a spill file.
type Spiller interface {
	Place
	// Misses times misses. It uses at most 100 MB of state.
	Misses(ctx context.Context, bytes int64) (Misses, error)
}

const (
	// MinBytes is the least size of a survey. Less state would not fill the pages of a spill file.
	MinBytes = 2_000_000
	// tinyBytes is the size of a checkpoint whose time is that of its syncs and requests.
	tinyBytes = 10_000
	// repeatedBytes is the size up to which a checkpoint is taken three times, and the median counts.
	repeatedBytes = 10_000_000
	// spilledBytes limits the state with which misses are measured, and so the memory for it.
	spilledBytes = 100_000_000
)

// A Survey says what to measure.
type Survey struct {
	Places []Place
	// Bytes is the size of the largest checkpoint, at least MinBytes. The others have 10 kB, and 10 MB, 100 MB and so
	// on as far as they are smaller.
	Bytes int64
	// Begin, if not nil, is called with a description of each step before it begins. The function that it returns is
	// called after the step.
	Begin func(step string) (end func())
}

// sizes returns the sizes of the checkpoints, the smallest first.
func (s Survey) sizes() []int64 {
	all := []int64{tinyBytes}
	for n := int64(repeatedBytes); n < s.Bytes && n < 1e18; n *= 10 {
		all = append(all, n)
	}
	return append(all, s.Bytes)
}

// Measure measures one place after the other. After an error it goes on with the next place; see [Report.Err]. When ctx
// ends, it returns what it has.
func Measure(ctx context.Context, s Survey) *Report {
	r := &Report{}
	for i, p := range s.Places {
		if ctx.Err() != nil {
			break
		}
		t := p.Describe()
		err := s.measure(ctx, p, &t, fmt.Sprintf("tier %d of %d, %s", i+1, len(s.Places), t.Name))
		if errors.Is(err, context.Canceled) {
			t.Error = "interrupted: " + err.Error()
		} else if err != nil {
			t.Error = err.Error()
		}
		t.addNotes()
		r.Tiers = append(r.Tiers, t)
	}
	return r
}

// measure adds the measurements of a place to its tier.
func (s Survey) measure(ctx context.Context, p Place, t *Tier, title string) error {
	if spiller, ok := p.(Spiller); ok && t.Spills {
		end := s.begin(title + ": misses")
		m, err := spiller.Misses(ctx, s.Bytes)
		end()
		if err != nil {
			return fmt.Errorf("misses: %w", err)
		}
		t.Misses = &m
	}
	for _, bytes := range s.sizes() {
		end := s.begin(title + ": checkpoint and restore of " + sizeText(bytes))
		c, err := medianCheckpoint(ctx, p, bytes)
		end()
		if err != nil {
			return fmt.Errorf("checkpoint of %s: %w", sizeText(bytes), err)
		}
		t.Checkpoints = append(t.Checkpoints, c)
	}
	return nil
}

func (s Survey) begin(step string) (end func()) {
	if s.Begin == nil {
		return func() {}
	}
	return s.Begin(step)
}

// medianCheckpoint measures a large checkpoint once, and a small one three times.
func medianCheckpoint(ctx context.Context, p Place, bytes int64) (c Checkpoint, err error) {
	all := make([]Checkpoint, 1)
	if bytes <= repeatedBytes {
		all = make([]Checkpoint, 3)
	}
	for i := range all {
		if all[i], err = p.Checkpoint(ctx, bytes); err != nil {
			return c, err
		}
	}
	median := func(cost func(Checkpoint) Cost) Checkpoint {
		slices.SortFunc(all, func(a, b Checkpoint) int { return cmp.Compare(cost(a).Seconds, cost(b).Seconds) })
		return all[len(all)/2]
	}
	c = median(Checkpoint.Total)
	c.Restore = median(func(c Checkpoint) Cost { return c.Restore }).Restore
	return c, nil
}

// A threadUsage says for how long a thread has run, and for how long it has waited for a CPU.
type threadUsage struct{ ran, queued time.Duration }

// timed returns the cost of f.
func timed(f func() error) (Cost, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	clock, cpu, before := env.NewClock(), meter.CPUTime(), readThread()
	err := f()
	after := readThread()
	c := Cost{
		CPU: (meter.CPUTime() - cpu).Seconds(), Queued: (after.queued - before.queued).Seconds(),
		Seconds: time.Duration(clock.Mono()).Seconds(),
	}
	c.Waited = max(0, c.Seconds-c.Queued-(after.ran-before.ran).Seconds())
	return c, err
}

// add adds the cost of f to c.
func (c *Cost) add(f func() error) error {
	more, err := timed(f)
	*c = c.plus(1, more)
	return err
}

// omit subtracts the cost of f, which is called during the work that c is for. The CPU time of other threads still
// counts, because the garbage collector may use the pause for that work.
func (c *Cost) omit(f func() error) error {
	less, err := timed(f)
	less.CPU = min(less.CPU, less.Unqueued()-less.Waited)
	*c = c.plus(-1, less)
	return err
}
