// Package pattern finds sequences of records in a keyed stream, as Flink's CEP library and
// SQL's MATCH_RECOGNIZE do.
//
//	// Three to five small payments and then a large one, within an hour.
//	p := pattern.Begin("small", isSmall).Times(3, 5).Then("large", isLarge)
//	found, timedOut := pattern.Find(byCard, "fraud", p, time.Hour)
//
// A [Pattern] is a list of named steps. [Pattern.Next] wants the very next record of the key,
// [Pattern.Then] the next one that fits, and [Pattern.Without] forbids records. At the end of a
// pattern, Without detects absence, such as an order that is not paid in time.
//
// [Find] sees the records of each key in the order of event time. It emits a [Match], whose
// [Steps] have the records that each step has taken.
package pattern
