package container

import (
	"encoding/json"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// DescribeSplit implements [operator.SplitDescriber]. Sections and rows count from 1.
func (s *Source) DescribeSplit(split operator.Split, offset []byte) (name, position string) {
	p, err := parsePayload(split)
	if err != nil || p.Note != nil {
		return "", ""
	}
	name = p.Name
	if p.End > 0 {
		name += fmt.Sprintf(", section %d", p.Section+1)
	}
	var at Position
	if json.Unmarshal(offset, &at) != nil {
		return name, ""
	}
	position = fmt.Sprintf("row %d", at.Row)
	if at.Section > p.Section {
		position += fmt.Sprintf(" of section %d", at.Section+1)
	}
	return name, position
}
