package window

import (
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// presentCell shows a [cell] or a [sitting] as its bounds and its accumulator; see [state.Presenter].
func (s layout) presentCell(key, value reflect.Value, yield func(state.Item)) {
	switch {
	case s.growing:
		yield(state.Item{Start: new(value.Field(0).Int()), End: new(value.Field(1).Int()), Value: value.Field(2)})
	case s.endless:
		yield(state.Item{Value: value.Field(0)})
	default:
		start := key.Field(1).Int()
		yield(state.Item{Start: &start, End: new(int64(s.paneEnd(operator.Timestamp(start)))), Value: value.Field(0)})
	}
}

// presentRecord shows a [stamped] record of a join.
func presentRecord(key, value reflect.Value, yield func(state.Item)) {
	yield(state.Item{Label: key.Field(1), At: new(value.Field(0).Int()), Value: value.Field(1)})
}
