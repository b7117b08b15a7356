package parquet

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
)

// A stamp and a level have a text form, and are not exported.
type (
	stamp struct{ text string }
	level int
)

func (s stamp) MarshalText() ([]byte, error)  { return []byte(s.text), nil }
func (s *stamp) UnmarshalText(b []byte) error { s.text = string(b); return nil }
func (l level) MarshalText() ([]byte, error)  { return fmt.Append(nil, int(l)), nil }
func (l *level) UnmarshalText(b []byte) error { _, err := fmt.Sscan(string(b), l); return err }

// wantOmitted builds a flow that reads and writes T as Parquet and CSV. Each of the steps must warn of the fields.
func wantOmitted[T any](t *testing.T, fields ...string) {
	t.Helper()
	g, err := dataflow.Define("copy", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		Write(Read[T](g, "read", "in"), "write", "out/a")
		file.WriteCSV(file.ReadCSV[T](g, "read-csv", "in.csv"), "write-csv", "out/b")
	}).Build(&struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(g.Warnings)
	if strings.Count(got, "left out") != 4*len(fields) {
		t.Errorf("got the warnings %s, want four for each of %q", got, fields)
	}
	for _, name := range fields {
		if strings.Count(got, "embedded field "+name+" of") != 4 {
			t.Errorf("got the warnings %s, want four for %s", got, name)
		}
	}
}

func TestEmbeddedValueGetsWarning(t *testing.T) {
	type inner struct {
		stamp
		level
		N int
	}
	type hidden struct{ n int }
	_, _ = inner{stamp: stamp{}, level: 0}, hidden{n: 0} // otherwise only reflection uses the fields
	wantOmitted[inner](t, "stamp", "level")
	wantOmitted[struct{ inner }](t, "inner.stamp", "inner.level")
	wantOmitted[struct{ A, B inner }](t, "stamp", "level")

	// The remedies, and fields that are no values:
	wantOmitted[struct {
		Stamp      stamp
		level      `parquet:"-" csv:"-"`
		sync.Mutex `csv:"-"`
		hidden
	}](t)
}
