package main

import (
	"slices"
	"time"

	"github.com/flyball-stream/flyball/test/measure"
)

// row has the stats of a setting and a policy over all of their trials.
type row struct {
	setting
	policy  policy
	results []result
	fixed   float64 // ms; below 0 if unknown
}

// goal is the goal of the last trial. The first trial may have none.
func (r row) goal() time.Duration { return r.results[len(r.results)-1].Goal }

// rows groups results by setting and policy, in the order in which they first occur.
func rows(results []result) (all []row) {
	fixed := map[setting]float64{}
	for _, r := range results {
		if r.Policy == varyPolicy {
			fixed[r.setting] = r.Batches.Fixed
			continue // this trial only provides results for others
		}
		at := slices.IndexFunc(all, func(one row) bool { return one.setting == r.setting && one.policy == r.Policy })
		if at < 0 {
			at = len(all)
			all = append(all, row{setting: r.setting, policy: r.Policy, fixed: -1})
		}
		all[at].results = append(all[at].results, r)
	}
	for i, one := range all {
		if a, ok := fixed[one.setting]; ok {
			all[i].fixed = a
		}
	}
	return all
}

func saves(results []result) (v []float64) {
	for _, r := range results {
		for _, c := range r.Checkpoints {
			v = append(v, c.Took)
		}
	}
	return v
}

// comparison has the ratios between the governor and another policy in one setting, from trials that ran one after
// the other.
type comparison struct {
	setting
	with                   policy
	speed, latency, saving measure.Ratio
}

// compare compares the governor with the other policies in each setting. It uses the latency since due if the input
// has a rate, the delay of micro-batches, and otherwise the latency inside.
func compare(results []result) (all []comparison) {
	var settings []setting
	for _, r := range results {
		if !slices.Contains(settings, r.setting) {
			settings = append(settings, r.setting)
		}
	}
	for _, s := range settings {
		ours := having(results, s, ourPolicy)
		for _, with := range []policy{nonePolicy, pidPolicy} {
			theirs := having(results, s, with)
			if len(ours) == 0 || len(theirs) == 0 {
				continue
			}
			against := func(f func(result) float64) measure.Ratio {
				return measure.RatioOf(measure.Each(ours, f), measure.Each(theirs, f))
			}
			all = append(all, comparison{
				setting: s, with: with, speed: against(result.perSecond), latency: against(p99),
				saving: against(saving),
			})
		}
	}
	return all
}

func p99(r result) float64 {
	if r.Mode == batched {
		return r.Batches.Delay.P99
	}
	if r.Shape != "" {
		return r.Due.P99
	}
	return r.Inside.P99
}

// saving returns the median duration of a checkpoint.
func saving(r result) float64 { return measure.Median(saves([]result{r})) }

func having(results []result, s setting, p policy) (some []result) {
	for _, r := range results {
		if r.setting == s && r.Policy == p {
			some = append(some, r)
		}
	}
	return some
}
