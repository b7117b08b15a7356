//go:build invariants

package operator

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// shifted is a batch whose fields are not where those of a [Records] are.
type shifted struct {
	Batch
	Values []int
}

func TestWrongBatches(t *testing.T) {
	view := ViewOf((*Keyed[int, string])(nil))
	for want, f := range map[string]func(){
		"not where an untyped batch has it": func() { ViewOf(new(shifted)) },
		"used as a batch with keys":         func() { keyedOf(NewPool[int]().pool.get()) },
		"not as many": func() {
			view.Keyed(&Keyed[int, string]{Values: []string{"a"}, Times: []Timestamp{1}, Keys: []int{1}})
		},
	} {
		if got := invariants.Catch(f); !strings.Contains(got, want) {
			t.Errorf("got %q, want a violation with %q", got, want)
		}
	}
}
