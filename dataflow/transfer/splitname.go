package transfer

import (
	"encoding/json"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// DescribeSplit implements [operator.SplitDescriber].
func (d *directory) DescribeSplit(s operator.Split, offset []byte) (name, progress string) {
	l, err := parseLane(s)
	if err != nil {
		return "", ""
	}
	name = fmt.Sprintf("%s, lane %d of %d", l.Dir, l.Lane+1, l.Lanes)
	var at position
	switch {
	case json.Unmarshal(offset, &at) != nil:
		return name, ""
	case at.Chunks > 0:
		return name, fmt.Sprintf("after chunk %d of a file", at.Chunks)
	}
	return name, "between files"
}
