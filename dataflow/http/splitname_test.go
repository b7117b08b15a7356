package http

import (
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

func TestDescribeSplit(t *testing.T) {
	const want = "requests to localhost:80: 12 accepted"
	s := &source{Listener: Listener{Address: "localhost:80", Path: "/secret"}}
	name, at := operator.DescribeSplit(s, operator.Split{}, []byte("12"))
	if got := name + ": " + at; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
