package file

import (
	"fmt"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

func TestDescribeSplit(t *testing.T) {
	at := split.Position{Pos: 25_100, Identity: split.Identity{Size: 2e6}}.Append(nil)
	for want, p := range map[string]split.Piece{
		"a: 25.1 kB of 2 MB":           {Path: "a", FirstRecord: 1, Format: text.PlainFormat},
		"a from 25 kB: 100 B of 500 B": {Path: "a", From: 25_000, To: 25_500, Format: text.PlainFormat},
		"a: 25.1 kB of text":           {Path: "a", To: 900, Format: text.UTF16Format},
	} {
		s, _ := p.Split()
		if name, position := (&source{}).DescribeSplit(s, at); fmt.Sprint(name, ": ", position) != want {
			t.Errorf("got %q and %q, want %q", name, position, want)
		}
	}
}
