package file

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/charmap"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
)

// checkEmptyRows reads a source, and checks that it has warned once of an empty row at a line, or never if that is 0.
func checkEmptyRows[T any](t *testing.T, name string, line int, add func(*dataflow.Graph)) {
	t.Helper()
	var log strings.Builder
	if got, err := outcome(t, dataflowtest.SourceOf[T](t, add), &log); err != nil || strings.Contains(got, "line") {
		t.Errorf("%s: got %.99q, %v", name, got, err)
	}
	if strings.Count(log.String(), "an empty row") != min(line, 1) ||
		line > 0 && !strings.Contains(log.String(), fmt.Sprintf("f line=%d\n", line)) {
		t.Errorf("%s: want line %d in the log %q", name, line, &log)
	}
}

func TestEmptyRowsGetWarning(t *testing.T) {
	type order struct {
		City   string
		Amount *float64
	}
	many := strings.Repeat("a,1\n", 3000) // they are decoded in blocks
	for content, line := range map[string]int{
		"city,amount\na,1\n,\n,\n":                          3,
		"city;amount\r\na;1\r\n;\r\n":                       3,
		"city\tamount\n\t\na\t1\n":                          2,
		"sep=§\ncity§amount\na§1\n§\n":                      4,
		"city,amount\na,1\n\"\",\"\"\n":                     3,
		"city,amount\na,1\n\" \", \n":                       3,
		"city,amount\na,1\n\u00a0,\n":                       3,
		"city,amount\na,1\n,,,\n":                           3,
		"city,amount\n" + many + ",\n" + many + ",\n":       3002,
		"city,amount\n" + many + "\"\",\"\"\n" + many:       3002,
		"city,amount\n" + many + "\n \n,1\n\"\",2\nä,\n":    0,
		"city,amount\n\",\",\n\"\"\"\",\n":                  0,
		"city,amount,other\n" + "a,1,x\n" + ",,only here\n": 0,
	} {
		name, path := fmt.Sprintf("%.40q", content), put(t, t.TempDir()+"/f", content)
		checkEmptyRows[order](t, name, line, func(g *dataflow.Graph) { ReadCSV[order](g, "in", path) })
		checkEmptyRows[order](t, name+" in pieces", line, func(g *dataflow.Graph) {
			ReadCSV(g, "in", path, Splits[order](1000))
		})
		checkEmptyRows[order](t, name+" as an object", line, func(g *dataflow.Graph) {
			f := container.Handle(format.CSVFile[order]()).Format()
			container.Read[order](g, "in", &container.Source{Store: object(content), Format: f}, nil)
		})
	}

	path := put(t, t.TempDir()+"/f", "a,1\n,\n")
	checkEmptyRows[order](t, "lines of rows", 2, func(g *dataflow.Graph) {
		ReadFormat(g, "in", path, format.Lines(format.CSV[order](), ".csv"))
	})
	checkEmptyRows[offer](t, "skipped rows", 0, func(g *dataflow.Graph) { ReadCSV(g, "in", path, NoHeader[offer]()) })

	put(t, path, "city\xa7amount\n\xa7\n")
	checkEmptyRows[order](t, "another encoding", 2, func(g *dataflow.Graph) {
		ReadCSV(g, "in", path, Delimiter[order]('§'), Encoding[order](charmap.Windows1252))
	})

	type single struct{ Amount *int }
	put(t, path, "amount\n1\n\n")
	checkEmptyRows[single](t, "one column", 3, func(g *dataflow.Graph) { ReadCSV[single](g, "in", path) })
}
