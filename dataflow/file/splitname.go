package file

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// DescribeSplit implements [operator.SplitDescriber]. A followed file has the path at which it was found.
func (s *source) DescribeSplit(of operator.Split, offset []byte) (name, position string) {
	if of.ID == standard {
		return "standard input", ""
	}
	p, err := split.Parse(of)
	if err != nil {
		return "", ""
	}
	if p.IsNote() {
		return "list of missing files", ""
	}
	if p.IsTrace() {
		return "trace of forgotten files", ""
	}
	name = p.Path
	if p.From > 0 {
		name += " from " + roughSize(p.From)
	}

	at, err := split.ParsePosition(offset)
	switch {
	case err != nil:
		return name, ""
	case p.Format > text.PlainFormat: // the size is that of the file, and the position is in its text
		return name, roughSize(at.Pos) + " of text"
	case p.IsFollowed():
		return name, fmt.Sprintf("%s of %s", roughSize(at.Pos), roughSize(max(at.Pos, at.Size)))
	}
	return name, fmt.Sprintf("%s of %s", roughSize(min(at.Pos, p.To)-p.From), roughSize(p.To-p.From))
}

// roughSize formats bytes with up to three digits, such as "25.1 kB".
func roughSize(bytes int64) string {
	n, unit := float64(max(0, bytes)), 0
	for ; n >= 999.5; unit++ {
		n /= 1000
	}
	return fmt.Sprintf("%.3g %s", n, [...]string{"B", "kB", "MB", "GB", "TB", "PB", "EB"}[unit])
}
