package kafka

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// DescribeSplit implements [operator.SplitDescriber]. The offset is that of the next record.
func (r *reading) DescribeSplit(s operator.Split, offset []byte) (name, position string) {
	p, err := partitionOf(s)
	if err != nil {
		return "", ""
	}
	name = fmt.Sprintf("partition %d of topic %s", p.Number, p.Topic)
	switch at, err := parsePosition(offset); {
	case err != nil:
		return name, ""
	case p.End >= 0:
		return name, fmt.Sprintf("offset %d of %d", at.offset, p.End)
	default:
		return name, fmt.Sprintf("offset %d", at.offset)
	}
}
