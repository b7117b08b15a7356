package transfer_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// spectrum returns the chunks of a small file.
func spectrum() []transfer.Chunk {
	text := "400 nm: 0.1\n500 nm: 0.7\n"
	first, whole := sha256.Sum256([]byte(text[:12])), sha256.Sum256([]byte(text))
	return []transfer.Chunk{
		{Path: "run1/a.txt", Version: 1, Size: 24, Count: 2, Hash: first[:], Data: []byte(text[:12])},
		{Path: "run1/a.txt", Version: 1, Size: 24, Count: 2, Index: 1, Offset: 12, Hash: whole[:],
			Data: []byte(text[12:])},
	}
}

func ExampleWriteDirectory() {
	dir, _ := os.MkdirTemp("", "archive")
	defer os.RemoveAll(dir)

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		chunks := dataflowtest.FromSlice(g, "chunks", spectrum()) // usually from a broker
		transfer.WriteDirectory(chunks, "archive", dir)
	})

	content, _ := os.ReadFile(filepath.Join(dir, "run1", "a.txt"))
	fmt.Print(string(content))
	// Output:
	// 400 nm: 0.1
	// 500 nm: 0.7
}

// countLines stands for any analysis of a file.
func countLines(f transfer.File) (string, error) {
	content, err := f.Open()
	if err != nil {
		return "", err
	}
	defer content.Close()
	b, err := io.ReadAll(content)
	return fmt.Sprintf("%s has %d lines", f.Path, bytes.Count(b, []byte("\n"))), err
}

// The results could go to another topic, exactly once.
func ExampleFiles() {
	dir, _ := os.MkdirTemp("", "spool")
	defer os.RemoveAll(dir)

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		chunks := dataflowtest.FromSlice(g, "chunks", spectrum())
		files := transfer.Files(chunks, "files", dir)
		lines, _ := dataflow.TryMap(files, "count-lines", countLines)
		file.WriteLines(lines, "results", "-")
	})
	// Output: run1/a.txt has 2 lines
}

// A marker would wait until the step has confirmed its files. Usually a sink does that, with objects.WhenStored.
func ExampleAwaitReceipts() {
	dir, _ := os.MkdirTemp("", "spool")
	defer os.RemoveAll(dir)

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		await, confirm := transfer.AwaitReceipts()
		files := transfer.Files(dataflowtest.FromSlice(g, "chunks", spectrum()), "files", dir, await)
		confirmed, _ := dataflow.TryMap(files, "confirm", func(f transfer.File) (string, error) {
			return f.Path, confirm(context.Background(), []transfer.File{f})
		})
		file.WriteLines(confirmed, "confirmed", "-")
	})
	// Output: run1/a.txt
}

// The archive may have files from an earlier system, which newer versions replace.
func ExampleReplace() {
	dir, _ := os.MkdirTemp("", "archive")
	defer os.RemoveAll(dir)
	_ = os.Mkdir(filepath.Join(dir, "run1"), 0o777)
	_ = os.WriteFile(filepath.Join(dir, "run1", "a.txt"), []byte("old"), 0o666)

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		chunks := dataflowtest.FromSlice(g, "chunks", spectrum())
		transfer.WriteDirectory(chunks, "archive", dir, transfer.Replace())
	})

	info, _ := os.Stat(filepath.Join(dir, "run1", "a.txt"))
	fmt.Println(info.Size(), "bytes")
	// Output: 24 bytes
}

// Spectra go to one archive, and pictures may go to another.
func ExampleSelect() {
	dir, _ := os.MkdirTemp("", "archive")
	defer os.RemoveAll(dir)

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		chunks := dataflowtest.FromSlice(g, "chunks", spectrum())
		spectra := transfer.Select(chunks, "spectra", []string{"*.txt"}, []string{"calibration/**"})
		files := transfer.WriteDirectory(spectra, "archive", dir)
		file.WriteLines(dataflow.Map(files, "path", func(f transfer.File) string { return f.Path }), "paths", "-")
	})
	// Output: run1/a.txt
}

// A catalogue lists the files that are certain to be in the archive.
func ExampleWhenStored() {
	dir, _ := os.MkdirTemp("", "archive")
	defer os.RemoveAll(dir)

	catalogue := transfer.WhenStored(func(_ context.Context, files []transfer.File) error {
		fmt.Println("stored", files[0].Path)
		return nil
	})
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		transfer.WriteDirectory(dataflowtest.FromSlice(g, "chunks", spectrum()), "archive", dir, catalogue)
	})
	// Output: stored run1/a.txt
}

// The last chunk of the file never comes.
func ExampleWhenPending() {
	dir, _ := os.MkdirTemp("", "archive")
	defer os.RemoveAll(dir)
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		first := spectrum()[0]
		first.Count, first.Size = first.Count+1, first.Size+1
		chunks := dataflowtest.FromSlice(g, "chunks", []transfer.Chunk{first})
		transfer.WriteDirectory(chunks, "archive", dir,
			transfer.WhenPending(func(_ context.Context, pending []transfer.Pending) error {
				for _, p := range pending {
					fmt.Println("version", p.Version, "is incomplete")
				}
				return nil
			}))
	})
	// Output: version 1 is incomplete
}

func ExampleSelection() {
	selects, _ := transfer.Selection([]string{"*.txt"}, []string{"calibration/**"})
	fmt.Println(selects("run1/a.txt"), selects("calibration/a.txt"))
	// Output: true false
}
