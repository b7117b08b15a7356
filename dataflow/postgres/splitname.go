package postgres

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// DescribeSplit implements [operator.SplitDescriber].
func (s *source) DescribeSplit(split operator.Split, offset []byte) (name, at string) {
	name = fmt.Sprintf("slot %s at %s", split.ID, split.Payload)
	switch head, err := position.DecodeHead(offset); {
	case err != nil:
		return name, ""
	case head.Loading:
		return name, fmt.Sprintf("LSN %v, while tables are being read", head.LSN)
	default:
		return name, fmt.Sprintf("LSN %v", head.LSN)
	}
}
