package main

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/governor/replay"
)

// burstLoad is the rate of a burst, in percent of the capacity.
const burstLoad = 150

// burstOrders has the policies of the rounds of section bursts. Each has each place and each predecessor equally often.
var burstOrders = [][]policy{
	{nonePolicy, ourPolicy, controlPolicy}, {controlPolicy, ourPolicy, nonePolicy},
	{ourPolicy, controlPolicy, nonePolicy}, {nonePolicy, controlPolicy, ourPolicy},
	{controlPolicy, nonePolicy, ourPolicy}, {ourPolicy, nonePolicy, controlPolicy},
}

// inBursts runs section bursts. The capacity need only be so exact that the burst exceeds it, so several rounds share
// one measurement of it.
func (s *survey) inBursts(ctx context.Context, home setting) error {
	at, capacity := home, 0.0
	at.Section, at.Load = bursts, burstLoad
	for run := range s.runs {
		if run%len(burstOrders) == 0 {
			full, err := s.try(ctx, s.trial(home, nonePolicy, run, 0))
			if err != nil {
				return err
			}
			s.aim(home, full)
			capacity = full.perSecond()
		}
		for _, law := range burstOrders[run%len(burstOrders)] {
			t := s.trial(at, law, run, capacity)
			t.Rate = capacity * burstLoad / 100
			// The burst of each round meets another phase of the checkpoints.
			t.Warm = (t.Warm + max(0, at.Interval)*time.Duration(3*run%10)/10).Round(replay.BurstStep)
			if _, err := s.measure(ctx, t); err != nil {
				return err
			}
		}
	}
	return nil
}

// A burstTimer measures the time from the start of a burst until its last record has been taken. So all trials of a
// round are timed over the same records, with the same firings of windows.
type burstTimer struct {
	start       time.Duration // since the start of the input
	first, last int64         // records that are due at the start and at the end of the burst

	at    time.Duration // of the latest sample
	taken int64
}

func newBurstTimer(pace replay.Shape, start time.Duration) *burstTimer {
	return &burstTimer{start: start, first: pace.Count(start), last: pace.Count(start + replay.BurstLength)}
}

// speed takes a sample. It returns the records a second within the burst, or 0 while some of them are left.
func (b *burstTimer) speed(at time.Duration, taken int64) float64 {
	if taken < b.last {
		b.at, b.taken = at, taken
		return 0
	}
	rest := (at - b.at).Seconds() * float64(b.last-b.taken) / float64(taken-b.taken)
	return float64(b.last-b.first) / ((b.at - b.start).Seconds() + rest)
}

// medianInterval returns the median of some values with an interval that has the true median with a probability of
// at least 95 %, by the sign test. Fewer than six values have no such interval, and get their range.
func medianInterval(v []float64) measure.Spread {
	if len(v) == 0 {
		return measure.Spread{}
	}
	v = slices.Sorted(slices.Values(v))
	n, outside := len(v), 0
	p := math.Pow(0.5, float64(n)) // that exactly k values are below the true median
	for k, sum := 0, p; sum <= 0.025; k++ {
		outside = k
		p *= float64(n-k) / float64(k+1)
		sum += p
	}
	return measure.Spread{Mid: measure.Median(v), Least: v[outside], Most: v[n-1-outside]}
}

// burstTable writes the table of section bursts.
func burstTable(b *strings.Builder, results []result) {
	some := slices.DeleteFunc(rows(results), func(r row) bool { return r.Section != bursts || r.policy == nonePolicy })
	if len(some) == 0 {
		return
	}
	ratio := func(title string, of func(result) float64) measure.Column[row] {
		return measure.NewColumn(title, func(r row) string {
			fixed := having(results, r.setting, nonePolicy)
			return medianInterval(measure.Ratios(measure.Each(r.results, of), measure.Each(fixed, of))).Cell(1, 2)
		})
	}
	b.WriteString("## Bursts\n\nRatios to fixed windows are medians with their 95 % confidence interval, " +
		"or below six runs with their range. The control is fixed windows again.\n\n")
	measure.Table(b, slices.Concat(what[:3], []measure.Column[row]{
		ratio("speed ÷ fixed windows", func(r result) float64 { return r.BurstSpeed }),
		ratio("p99 ÷ fixed windows", func(r result) float64 { return r.Due.P99 }),
		metric("speed ÷ input, with its range", func(r result) float64 { return r.BurstSpeed / r.Rate }, 1, 2),
	}), some)
	b.WriteByte('\n')
}
