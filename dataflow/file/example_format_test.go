package file_test

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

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

// One flow writes records behind their lengths, and another reads them. The town is only in the path.
func ExampleReadFormat() {
	type dog struct {
		Town string `json:"-"`
		Name string
	}
	dir, _ := os.MkdirTemp("", "dogs")
	defer os.RemoveAll(dir)
	frames := format.Delimited(format.JSON[dog](), ".bin")
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		dogs := dataflowtest.FromSlice(g, "dogs", []dog{{"Biel/Bienne", "Bo"}, {"Biel/Bienne", "Rex"}})
		file.WriteFormat(dogs, "out", dir, frames, file.PartitionBy("town", func(d dog) string { return d.Town }))
	})
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		dogs := file.ReadFormat(g, "dogs", dir, frames,
			file.FromPartition("town", func(d *dog, town string) { d.Town = town }))
		described := dataflow.Map(dogs, "describe", func(d dog) string { return d.Name + " in " + d.Town })
		file.WriteLines(described, "out", "-")
	})
	// Output:
	// Bo in Biel/Bienne
	// Rex in Biel/Bienne
}

// Spark's log of this directory has no batch yet, and one file is damaged. The flow reads all that it can.
func ExampleSkipUnreadable() {
	dir, _ := os.MkdirTemp("", "names")
	defer os.RemoveAll(dir)
	_ = os.Mkdir(dir+"/_spark_metadata", 0o777)
	_ = os.WriteFile(dir+"/a.txt.gz", []byte("\x1f\x8b\x08 is cut off"), 0o666)
	_ = os.WriteFile(dir+"/b.txt", []byte("Bo\nRex\n"), 0o666)

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		names := file.ReadFormat(g, "names", dir, format.Lines(format.Text(), ".txt"),
			file.AllFiles[string](), file.SkipUnreadable[string]())
		file.WriteLines(names, "out", "-")
	})
	// Output:
	// Bo
	// Rex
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

// The town is in the path, and so not in the files.
func ExamplePartitionBy() {
	type dog struct {
		Town string `json:"-"`
		Name string
	}
	dir, _ := os.MkdirTemp("", "dogs")
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		dogs := dataflowtest.FromSlice(g, "dogs", []dog{{"Biel/Bienne", "Bo"}, {"", "Rex"}})
		file.WriteFormat(dogs, "out", dir, format.JSONLines[dog](),
			file.PartitionBy("town", func(d dog) string { return d.Town }),
			file.PartitionBy("initial", func(d dog) string { return d.Name[:1] }))
	})
	printFiles(dir, "town=*/*/*")
	// Output:
	// town=Biel%2FBienne/initial=B .jsonl "{\"Name\":\"Bo\"}\n"
	// town=__HIVE_DEFAULT_PARTITION__/initial=R .jsonl "{\"Name\":\"Rex\"}\n"
}

// The flow writes CSV to a directory for each town.
func ExamplePartition() {
	type dog struct{ Town, Name string }
	dir, _ := os.MkdirTemp("", "dogs")
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		dogs := dataflowtest.FromSlice(g, "dogs", []dog{{"Lund", "Bo"}, {"Ulm", "Rex"}, {"Lund", "Tira"}})
		file.WriteFormat(dogs, "out", dir, format.CSVFile[dog](format.Delimiter(';')),
			file.Partition(func(d dog) string { return "towns/" + d.Town }))
	})
	printFiles(dir, "towns/*/*")
	// Output:
	// towns/Lund .csv "Town;Name\nLund;Bo\nLund;Tira\n"
	// towns/Ulm .csv "Town;Name\nUlm;Rex\n"
}

// A file ends when it has 12 bytes, or after ten minutes. The end of the input finishes the last one.
func ExampleRoll() {
	type dog struct{ Name string }
	dir, _ := os.MkdirTemp("", "dogs")
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		dogs := dataflowtest.FromSlice(g, "dogs", []dog{{"Bo"}, {"Rex"}, {"Luna"}, {"Max"}, {"Pip"}})
		file.WriteCSV(dogs, "out", dir+"/dogs", file.Roll(12, 10*time.Minute))
	})
	printFiles(dir, "dogs-*.csv")
	// Output:
	// . .csv "Name\nBo\nRex\n"
	// . .csv "Name\nLuna\nMax\n"
	// . .csv "Name\nPip\n"
}
