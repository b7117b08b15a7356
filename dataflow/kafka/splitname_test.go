package kafka

import (
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

func TestDescribeSplit(t *testing.T) {
	const want = "partition 3 of topic orders: offset 1204 of 2000"
	p := partition{Topic: "orders", Number: 3, End: 2000}
	name, at := operator.DescribeSplit(&source[int]{}, p.split(), position{1204, 7}.encode())
	if got := name + ": " + at; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
