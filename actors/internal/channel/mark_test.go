package channel

import (
	"reflect"
	"testing"

	"github.com/flyball-stream/flyball/actors/message"
)

// TestBarrierCrossesHosts fails for a field of a barrier that the encoding of marks lacks.
func TestBarrierCrossesHosts(t *testing.T) {
	for field := range reflect.TypeFor[message.Barrier]().Fields() {
		want := Mark{Kind: BarrierMark}
		if v := reflect.ValueOf(&want.Barrier).Elem().FieldByIndex(field.Index); v.Kind() == reflect.Bool {
			v.SetBool(true)
		} else {
			v.SetUint(2)
		}
		if got, err := parseMark(want.append(nil)); err != nil || got != want {
			t.Errorf("%s: got %+v, %v, want %+v", field.Name, got, err, want)
		}
	}
}
