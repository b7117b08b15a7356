package rowformat

import (
	"io"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// allocations returns the allocations for each line of a file.
func allocations[T any](t *testing.T, l Lines[T], header, line string) float64 {
	const n = 1000
	text := header + strings.Repeat(line+"\n", 2*n)
	in := io.NewSectionReader(strings.NewReader(text), 0, int64(len(text)))
	d, err := container.Handle(l.File()).Format().Open(in, container.Position{})
	if err != nil {
		t.Fatal(err)
	}
	record := new(T)
	return testing.AllocsPerRun(1, func() {
		for range n {
			if err := d.Next(unsafe.Pointer(record)); err != nil {
				t.Fatal(err)
			}
		}
	}) / n
}

func TestLinesShareMemory(t *testing.T) {
	for _, v := range []string{"x", strings.Repeat("x", 700)} {
		object, keyed := `{"id":1,"v":"`+v+`"}`, tableOf(row.Text, "")
		keyed.Key = []int{0}
		for format, got := range map[string]float64{
			"csv":      allocations(t, CSVInput(tableOf(row.Text, "")), "id,v\n", "1,"+v),
			"json":     allocations(t, JSONInput(tableOf(row.Text, "")), "", object),
			"debezium": allocations(t, DebeziumInput(keyed), "", `{"op":"u","before":`+object+`,"after":`+object+`}`),
		} {
			if got > 0.1 {
				t.Errorf("%s with %d bytes: %v allocations for each line", format, len(v), got)
			}
		}
	}
}
