package postgres

import (
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

func TestDescribeSplit(t *testing.T) {
	const want = "slot s at db:5432: LSN 1/A0"
	p := position.Position{Head: position.Head{LSN: 1<<32 | 0xa0, System: "1"}}
	name, at := operator.DescribeSplit(&source{}, operator.Split{ID: "s", Payload: []byte("db:5432")}, p.Encode())
	if got := name + ": " + at; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
