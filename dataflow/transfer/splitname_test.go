package transfer

import (
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

func TestDescribeSplit(t *testing.T) {
	const want = "/in, lane 1 of 4: after chunk 5 of a file"
	s := operator.Split{Payload: []byte(`{"dir":"/in","lanes":4}`)}
	name, at := operator.DescribeSplit(&directory{}, s, []byte(`{"done":1,"version":2,"chunks":5}`))
	if got := name + ": " + at; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
