// Package agg provides aggregates: functions that combine many records into one
// result, one record at a time.
//
// The main types and functions:
//
//   - [Aggregate] adds records of type T to an accumulator A and computes a result
//     R from it. It is a struct of functions. To write your own, set Add, Merge and
//     Result.
//   - [Count], [Sum], [Mean], [Min], [Max], [MaxAll], [MinBy], [MaxBy], [First],
//     [Last], [TopN], [List], [Distinct], [DistinctValues], [Variance], [Quantile],
//     [Quantiles] and [ApproxDistinct] are predefined.
//   - [Of1] to [Of6] name the results of several aggregates. [Where], [On] and
//     [OfLatest] choose what an aggregate sees.
//   - [Tuple] combines two aggregates. [Partial] aggregates accumulators.
//
// An aggregate of your own, for the range of a value:
//
//	type span struct{ N, Min, Max int64 }
//
//	var spread = agg.Aggregate[Flight, span, int64]{
//		Add:    func(s span, f Flight) span { return s.and(span{1, f.Delay, f.Delay}) },
//		Merge:  span.and,
//		Result: func(s span) int64 { return s.Max - s.Min },
//	}
//
//	func (s span) and(t span) span {
//		if s.N == 0 { // s is the zero accumulator
//			return t
//		}
//		if t.N == 0 {
//			return s
//		}
//		return span{s.N + t.N, min(s.Min, t.Min), max(s.Max, t.Max)}
//	}
//
// # Rules
//
// Accumulators are stored in checkpoints, so A must be one of the [stored types].
// Sliding and session windows use Merge to combine partial results. Merge must be
// associative and consistent with Add, and merging with the accumulator of no
// records must change nothing.
//
// Floats are compared like keys: all NaN are equal and come before all numbers, and
// -0 equals 0.
//
// # Costs
//
// Fold and Rolling compute a result for each record, and AggregateEarly for each
// changed window. Over, Regroup and sliding windows must also take records out
// again. The time for one result depends on the aggregate:
//
//   - [Count], and [Sum] and [Mean] of integers, take constant time everywhere.
//   - [Quantile] and [Quantiles] scan their buckets.
//   - [Min], [Max], [MinBy], [MaxBy], [First], [Last], [Variance], and Sum and Mean
//     of floats take constant time, except in Regroup. That aggregates a group of up
//     to 256 rows again. In a larger one it adds about 130 rows again, and merges an
//     accumulator for every 64 others.
//   - [TopN] takes time for n records, and in Regroup that for every 64 rows.
//   - [ApproxDistinct] and [Distinct] take constant time where records are only
//     added. In Over and sliding windows, the first takes two merges of up to 16 KiB,
//     and the second takes time for all values. In Regroup both take time for all
//     rows of the group, ApproxDistinct much less.
//   - [DistinctValues], [List], [MaxAll] and [OfLatest] take time for all that the
//     accumulator holds, and in Regroup for all rows of the group.
//
// So count thousands of distinct values in a frame or a group with ApproxDistinct.
// An exact count for each group is fast in two steps: Regroup by group and value
// with Count, and then by group with Count.
//
// In Regroup, an insertion costs as much as a change if the aggregate is not
// Commutative. A sliding window without Subtract keeps merged accumulators for its
// slides; if they grow, as sets do, only for about the square root of their number.
//
// [stored types]: https://pkg.go.dev/github.com/flyball-stream/flyball/dataflow#hdr-Stored_types
package agg
