package failpoint_test

import (
	"errors"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

var (
	write = failpoint.New("test.write")
	_     = failpoint.New("test.never")
)

func TestHandler(t *testing.T) {
	before := failpoint.Hits()["test.write"]
	remove := failpoint.Handle(func(point, where string) error { return errors.New(point + " at " + where) })
	if err := write.At("a"); err == nil || err.Error() != "test.write at a" {
		t.Errorf("with a handler: %v", err)
	}
	remove()
	if err := write.At("a"); err != nil {
		t.Errorf("without a handler: %v", err)
	}
	write.Hit()

	hits := failpoint.Hits()
	if n := hits["test.write"] - before; n != 3 {
		t.Errorf("%d hits, want 3", n)
	}
	if n, listed := hits["test.never"]; n != 0 || !listed {
		t.Errorf("a point that was never reached has %d hits; listed: %v", n, listed)
	}
}
