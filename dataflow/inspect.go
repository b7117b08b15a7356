package dataflow

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
)

// optionalMethod describes an optional method of a processor.
type optionalMethod struct {
	name          string
	interfaceType reflect.Type // interface that a correct method satisfies
}

func timerMethods[K comparable, U any]() []optionalMethod {
	return []optionalMethod{
		{"OnTimer", reflect.TypeFor[TimerProcessor[K, U]]()},
		{"OnProcessingTimer", reflect.TypeFor[ProcessingTimerProcessor[K, U]]()},
		{"Open", reflect.TypeFor[ProcessorOpener]()},
	}
}

// inspect creates two processors, as two subtasks would, and records mistakes in them:
// state that could be lost or shared, and optional methods that have the wrong type and
// would never be called. It reports whether the processors depend on event time, through
// timers or state that expires.
func inspect(g *Graph, step string, new func() any, optional ...optionalMethod) (byEventTime bool) {
	at := caller()
	defer func() {
		if v := recover(); v != nil {
			where, p := describePanic(v)
			g.errs = append(g.errs,
				&BuildError{step, at, fmt.Errorf("create a processor, at %v: %w", where, p)})
		}
	}()
	first, second := new(), new()
	if isNil(first) || isNil(second) {
		g.Fail(step, errors.New("the function that makes processors returned nil"))
		return false
	}

	expires, errs := process.CheckHandles(first, second)
	for _, m := range optional {
		has, ok := reflect.TypeOf(first).MethodByName(m.name)
		if ok && !has.Type.In(0).Implements(m.interfaceType) {
			want, _ := m.interfaceType.MethodByName(m.name)
			errs = append(errs, fmt.Errorf("method %s would never be called: it is not a %v",
				m.name, want.Type))
		}
	}

	for _, err := range errs {
		g.Fail(step, err)
	}
	_, timers := reflect.TypeOf(first).MethodByName("OnTimer")
	return timers || expires
}
