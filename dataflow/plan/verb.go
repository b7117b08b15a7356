package plan

// A Verb is the operation of a step. Checks use the verb and its properties, never [Step.Kind], which is text for
// people. Options do not change the verb of a step. The numeric values of verbs are not stored.
type Verb int

// The verbs. Most are named after the function of package dataflow that adds them.
const (
	// Undeclared is the verb of a step that has named none. It has no property.
	Undeclared Verb = iota

	Read
	Write // also Through
	Serve
	Hold // keeps the updates of a table back for a sink; see dataflow.Publish

	Map
	Filter
	FilterMap
	FlatMap
	TryMap
	Call // also CallBatch
	Branch
	Union // also Late
	Lookup
	Consult
	ShareTable // stores the table of a Lookup or Consult
	Retime
	KeyBy
	KeepKey

	Process
	Connect
	Sort
	Dedupe
	Top
	Improving
	Match
	Attach
	Over
	Pattern
	Rolling
	LatestAtBarrier
	LatestAtEnd
	LatestEvery

	Aggregate
	AggregateEarly
	Combine // the partial aggregates of Combine and SplitHotKeys
	Join    // also CoGroup
	Within
	AsOf

	Upsert
	ApplyChanges // keeps the rows of a table from the log of its changes
	Fold
	WindowTable
	MapRows
	Regroup
	Rank
	JoinTables
	MatchRows // the first step of JoinOn
	JoinOn    // also JoinBy

	Spatial // a step of package spatial
	Query   // a step of SQL that has state
	Calc    // a step of SQL that computes keys and columns

	verbCount
)

// A Property is a fact about the steps of a verb on which a check may rely. A step that lacks a property gets the
// stricter treatment, so a verb that forgets one causes a needless refusal or warning, and not a wrong result.
type Property uint

// The properties.
const (
	// PassesAll says that the step emits one record for each that it gets, in the order of its input. If it has a
	// second output, that is for failures, and a failure ends the flow unless a step reads that output.
	PassesAll Property = 1 << iota
	// Fans says that a function of the user turns each record into any number of records, in the order of the input.
	Fans
	// Recordwise says that the step emits all results of a batch before it takes the next one.
	Recordwise
	// OnlyDelays says that the state of the step is nothing but records that it has yet to emit.
	OnlyDelays
	// Flushes says that the step emits the updates that it holds without waiting for the end of its input.
	Flushes
	// RunsProcessor says that the step calls a processor of the user, which may take some records for signals.
	RunsProcessor
	// TakesReference says that one input may be reference data, whose event times do not matter.
	TakesReference
	// Joins says that the step emits results of its inputs, and not their records.
	Joins
	// KeepsTimes says that no result is made of records that are later than its own event time.
	KeepsTimes
)

var properties = [verbCount]Property{
	Map:       PassesAll | Recordwise,
	Filter:    Recordwise,
	FilterMap: Recordwise,
	FlatMap:   Fans | Recordwise,
	TryMap:    PassesAll | Recordwise,
	Call:      PassesAll,
	Branch:    Recordwise,
	Union:     PassesAll,
	Lookup:    Recordwise,
	Consult:   Fans,
	Retime:    PassesAll,
	KeyBy:     PassesAll,
	KeepKey:   PassesAll,

	Process:         RunsProcessor,
	Connect:         RunsProcessor | TakesReference,
	Sort:            OnlyDelays,
	Match:           TakesReference,
	Attach:          TakesReference,
	LatestAtBarrier: Flushes,
	LatestEvery:     Flushes,

	Aggregate:      KeepsTimes,
	AggregateEarly: KeepsTimes,
	Combine:        KeepsTimes,
	Join:           Joins,

	ApplyChanges: KeepsTimes,
	ShareTable:   KeepsTimes,

	Spatial: Joins | KeepsTimes,
	Query:   Joins,
}

// Has reports whether the verb of the step has a property.
func (s *Step) Has(p Property) bool { return properties[s.Verb]&p != 0 }
