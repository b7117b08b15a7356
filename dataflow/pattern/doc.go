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
//
// # Conditions on earlier records
//
// If records can be assigned to steps in several ways, earlier steps get as many as they can.
// Of the assignments that reach the same point of the pattern, only that one goes on, and
// [Pattern.If] sees no other. With If, a record costs time for all records that each partial
// match of its key has taken.
//
// # Compared with Flink
//
//	Then         followedBy
//	Next         next
//	Without      notFollowedBy
//	Times        times, optional, oneOrMore
//	Consecutive  consecutive
//	If           IterativeCondition
//	Overlapping  skipToNext
//
// There is no followedByAny, allowCombinations, notNext, until, skipToFirst, skipToLast or
// group of steps.
package pattern
