package http

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// DescribeSplit implements [operator.SplitDescriber]. It leaves out the path, which some senders use as a secret.
func (s *source) DescribeSplit(_ operator.Split, offset []byte) (name, position string) {
	requests, _, _ := parseOffset(offset) // the first offset is empty
	return "requests to " + s.Address, fmt.Sprint(requests, " accepted")
}
