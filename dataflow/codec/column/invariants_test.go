//go:build invariants

package column

import (
	"reflect"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

func TestWrongColumns(t *testing.T) {
	c, err := Of(reflect.TypeFor[struct {
		N    int64
		Name string
	}]())
	if err != nil {
		t.Fatal(err)
	}
	for want, f := range map[string]func(){
		"no 16 bytes of numbers": func() { c.check(newNumbers(0, 16)) },
		"no string at offset 0":  func() { c.check(text{}) },
		"no string at offset 8":  func() { _, _ = c.Append(nil, raw.SliceOf([][3]int64{{1, 2, 3}})) },
	} {
		if got := invariants.Catch(f); !strings.Contains(got, want) {
			t.Errorf("got %q, want a violation with %q", got, want)
		}
	}
}
