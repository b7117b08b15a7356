package format_test

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
)

// The flow writes the same record in four formats of files.
func ExampleFile() {
	type dog struct{ Name string }
	dir, _ := os.MkdirTemp("", "dogs")
	defer os.RemoveAll(dir)

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		dogs := dataflowtest.FromSlice(g, "dogs", []dog{{"Bo"}})
		file.WriteFormat(dogs, "a", dir+"/", format.JSONLines[dog]())
		file.WriteFormat(dogs, "b", dir+"/", format.CSVFile[dog]())
		file.WriteFormat(dogs, "c", dir+"/", format.Lines(format.CSV[dog](), ".txt"))
		file.WriteFormat(dogs, "d", dir+"/", format.Delimited(format.CSV[dog](), ".bin"))
	})

	paths, _ := filepath.Glob(dir + "/?-*")
	for _, path := range paths {
		content, _ := os.ReadFile(path)
		fmt.Printf("%s %q\n", filepath.Ext(path), content)
	}
	// Output:
	// .jsonl "{\"Name\":\"Bo\"}\n"
	// .csv "Name\nBo\n"
	// .txt "Bo\n"
	// .bin "\x02Bo"
}

// These formats are for objects.Read. Exports that were concatenated have several headers, but in a list of words
// "word" is a record.
func ExampleCSVFile() {
	type entry struct{ Word string }
	_ = format.CSVFile[entry](format.SkipRepeatedHeaders())
	_ = format.CSVFile[entry](format.KeepRepeatedHeaders())
	// Output:
}
