package http

import (
	"cmp"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// DescribeSplit implements [operator.SplitDescriber]. It leaves out the path, which some senders use as a secret.
func (s *source) DescribeSplit(_ operator.Split, offset []byte) (name, position string) {
	count, _, _ := strings.Cut(string(offset), " ")
	return "requests to " + s.Address, cmp.Or(count, "0") + " accepted"
}
