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
//   - [Of1] to [Of4] name the results of several aggregates. [Where], [On] and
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
// Accumulators are stored in checkpoints, so package codec must be able to encode
// A. Sliding and session windows use Merge to combine partial results. Merge must be
// associative and consistent with Add, and merging with the accumulator of no
// records must change nothing.
//
// Floats are compared like keys: all NaN are equal and come before all numbers, and
// -0 equals 0.
package agg
