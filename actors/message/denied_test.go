package message

import (
	"errors"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A leader must tell another host's refused login from its other permanent errors.
func TestDeniedOnWire(t *testing.T) {
	cause := errors.New("wrong password")
	for sent, want := range map[error]bool{operator.Denied(cause): true, operator.Permanent(cause): false} {
		if got := errorFromWire(errorToWire(sent)); operator.IsDenied(got) != want || !IsLasting(got) {
			t.Errorf("IsDenied = %t, want %t; IsLasting = %t", operator.IsDenied(got), want, IsLasting(got))
		}
	}
}
