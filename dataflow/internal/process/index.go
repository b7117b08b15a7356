package process

import (
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A timeIndex holds a [state.TimeIndex] without naming its type.
//
// Go compiles the methods of a generic instance in each package that can reach it through fields or the signatures of
// methods, even unexported ones. Every flow can reach a Scope, so only functions may name its indexes. Unlike an
// interface with the index's methods, a type assertion keeps their calls inlined.
type timeIndex any

func timersIn(x timeIndex) *state.TimeIndex[key] { return x.(*state.TimeIndex[key]) }

func holdsIn(x timeIndex) *state.TimeIndex[hold] { return x.(*state.TimeIndex[hold]) }

func deadlinesIn(x timeIndex) *state.TimeIndex[raw.Box] { return x.(*state.TimeIndex[raw.Box]) }

func ticketsIn(x timeIndex) *state.TimeIndex[struct{}] { return x.(*state.TimeIndex[struct{}]) }
