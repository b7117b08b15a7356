package stack

import (
	"testing"

	"github.com/flyball-stream/flyball/test/kit/planted"
)

func TestPatchesApply(t *testing.T) { planted.Check(t, "testdata/planted", 12) }
