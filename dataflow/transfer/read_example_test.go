package transfer_test

import (
	"context"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// The directory has the files 2024/run.csv and 2024/run.log. UntilEnd ends the flow when they have
// been sent. Without it, the flow goes on with new and changed files.
func ExampleReadDirectory() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		chunks := transfer.ReadDirectory(g, "chunks", "testdata/lab",
			transfer.Settle(time.Millisecond), transfer.UntilEnd())
		writeChunks(chunks)
	})
	// Unordered output:
	// 2024/run.csv, bytes 0 to 22
	// 2024/run.log, bytes 0 to 8
}

// Patterns choose among the files, here with the temporary file 2024/run.tmp.
func ExampleReadDirectory_names() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		chunks := transfer.ReadDirectory(g, "chunks", "testdata/lab",
			transfer.Include("run.*"), transfer.Exclude("**/*.log"), transfer.Hidden(), transfer.ChunkSize(16),
			transfer.Settle(0), transfer.UntilEnd())
		writeChunks(chunks)
	})
	// Unordered output:
	// 2024/run.csv, bytes 0 to 16
	// 2024/run.csv, bytes 16 to 22
	// 2024/run.tmp, bytes 0 to 3
}

// The files that exist at the first start are not sent. On a network drive, others would be found
// within a minute.
func ExampleReadDirectory_newOnly() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		chunks := transfer.ReadDirectory(g, "chunks", "testdata/lab",
			transfer.NewOnly(), transfer.Poll(time.Minute), transfer.UntilEnd())
		writeChunks(chunks)
	})
	// Output:
}

// The receiver is a program of OpenMSIStream, which expects SHA-512 hashes.
func ExampleHashFirst() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		chunks := transfer.ReadDirectory(g, "chunks", "testdata/lab",
			transfer.HashFirst(), transfer.Include("*.log"), transfer.Settle(0), transfer.UntilEnd())
		lines := dataflow.Map(chunks, "lines", func(c transfer.Chunk) string {
			return fmt.Sprintf("%d bytes of hash for the file %s", len(c.FileHash), c.Path)
		})
		file.WriteLines(lines, "out", "-")
	})
	// Output:
	// 64 bytes of hash for the file 2024/run.log
}

// NewOnly would leave out both files, but they are asked for: one by a pattern, and one by a list.
func ExampleResend() {
	missed := func(context.Context) ([]transfer.File, error) { return []transfer.File{{Path: "2024/run.log"}}, nil }
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		writeChunks(transfer.ReadDirectory(g, "chunks", "testdata/lab", transfer.Resend("*.csv"),
			transfer.ResendFiles(missed), transfer.NewOnly(), transfer.Settle(0), transfer.UntilEnd()))
	})
	// Unordered output:
	// 2024/run.csv, bytes 0 to 22
	// 2024/run.log, bytes 0 to 8
}

// Steps of your own must tell withdrawals from chunks with data.
func ExampleWithdraw() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		chunks := transfer.ReadDirectory(g, "chunks", "testdata/lab",
			transfer.Withdraw(), transfer.Include("*.log"), transfer.Settle(0), transfer.UntilEnd())
		writeChunks(dataflow.Filter(chunks, "data", func(c transfer.Chunk) bool { return !c.Withdraws() }))
	})
	// Output: 2024/run.log, bytes 0 to 8
}

// The log follows a manifest, which lists the other file of its directory.
func ExampleMarkers() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		chunks := transfer.ReadDirectory(g, "chunks", "testdata/lab",
			transfer.Markers("*.log"), transfer.Settle(0), transfer.UntilEnd())
		markers := dataflow.FilterMap(chunks, "markers", func(c transfer.Chunk) (string, bool) {
			return fmt.Sprintf("%s, index %d", c.Path, c.Index), c.ManifestParts > 0
		})
		file.WriteLines(markers, "out", "-")
	})
	// Output:
	// 2024/run.log, index -2
	// 2024/run.log, index 0
}

// All files are quiet, so the source holds no marker.
func ExampleWhenHeld() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		chunks := transfer.ReadDirectory(g, "chunks", "testdata/lab",
			transfer.Markers("*.log"), transfer.Settle(0), transfer.UntilEnd(),
			transfer.WhenHeld(func(_ context.Context, held []transfer.Pending) error {
				fmt.Println("held markers:", len(held))
				return nil
			}))
		dataflowtest.Collect(chunks, "out")
	})
	// Output: held markers: 0
}

func writeChunks(chunks dataflow.Stream[transfer.Chunk]) {
	lines := dataflow.Map(chunks, "lines", func(c transfer.Chunk) string {
		return fmt.Sprintf("%s, bytes %d to %d", c.Path, c.Offset, c.Offset+int64(len(c.Data)))
	})
	file.WriteLines(lines, "out", "-")
}
