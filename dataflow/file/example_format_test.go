package file_test

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
)

// printFiles prints the files that match a pattern below a directory, and removes that.
func printFiles(dir, pattern string) {
	paths, _ := filepath.Glob(filepath.Join(dir, pattern))
	for _, path := range paths {
		content, _ := os.ReadFile(path)
		below, _ := filepath.Rel(dir, filepath.Dir(path))
		fmt.Printf("%s %s %q\n", below, filepath.Ext(path), content)
	}
	_ = os.RemoveAll(dir)
}

// Each format has its own extension.
func ExampleWriteFormat() {
	dir, _ := os.MkdirTemp("", "words")
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		words := dataflowtest.FromSlice(g, "words", []string{"sit", "stay"})
		file.WriteFormat(words, "a", dir+"/", format.JSONLines[string]())
		file.WriteFormat(words, "b", dir+"/", format.Lines(format.Text(), ".txt"))
		file.WriteFormat(words, "c", dir+"/", format.Delimited(format.Text(), ".bin"))
	})
	printFiles(dir, "[abc]-*")
	// Output:
	// . .jsonl "\"sit\"\n\"stay\"\n"
	// . .txt "sit\nstay\n"
	// . .bin "\x03sit\x04stay"
}

// The flow writes CSV to a directory for each town.
func ExamplePartition() {
	type dog struct{ Town, Name string }
	dir, _ := os.MkdirTemp("", "dogs")
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		dogs := dataflowtest.FromSlice(g, "dogs", []dog{{"Lund", "Bo"}, {"Ulm", "Rex"}, {"Lund", "Tira"}})
		file.WriteFormat(dogs, "out", dir, format.CSVFile[dog](format.Delimiter(';')),
			file.Partition(func(d dog) string { return "town=" + d.Town }))
	})
	printFiles(dir, "town=*/*")
	// Output:
	// town=Lund .csv "Town;Name\nLund;Bo\nLund;Tira\n"
	// town=Ulm .csv "Town;Name\nUlm;Rex\n"
}
