package transfer

import (
	"context"
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A WriteOption is an option of [WriteDirectory], such as [Replace], or of any step, such as
// [dataflow.OnRefused].
type WriteOption interface{ Adjust(*plan.Step) }

type writeOption func(*store)

// Adjust does nothing, because the option is for the sink and not for the step.
func (writeOption) Adjust(*plan.Step) {}

// Replace lets the sink replace files that it has not written. Without the option it refuses to
// store a file if another one with the same path and another content is there already.
//
// If a file takes the name of a directory, or a directory that of a file, the sink with this option
// adds ".before-" and a number to the name of the older one.
func Replace() WriteOption { return writeOption(func(s *store) { s.replaces = true }) }

// WhenStored calls a function with the files that a commit has put at their paths. In contrast to the
// result of [WriteDirectory], they are durably there, and none of them can be refused any more. If the
// function returns an error, the flow restarts. After a restart it may get the same files again.
// Several goroutines may call it at the same time.
func WhenStored(f func(context.Context, []File) error) WriteOption {
	return writeOption(func(s *store) { s.whenStored = f })
}

// WriteDirectory assembles chunks to files in a directory. The files have the paths, contents and
// times of change that the sender saw.
//
// A file appears when all of its chunks have been received and verified and their checkpoint is
// complete. A later version replaces it in one step. Until then, chunks are in hidden files in the
// directory .flyball below dir. State holds which chunks have been received, not their data, and
// about 84 bytes for each file. Chunks may come in any order and more than once.
//
// If a file cannot be stored, because its content was damaged on the way or its path is not allowed
// here, the option [dataflow.OnRefused] decides whether the flow fails or continues without the
// version. While the volume is full, the step waits. If .flyball has vanished, the flow takes dir for
// a mount point without its volume, and stores nothing until it is back.
//
// A marker appears after the files that it waits for; see [Markers]. The sink knows them by a list in .flyball, with 24
// bytes for each stored file. A file that is not in this list counts as stored if it is at its path with the size and
// modification time that the sender saw, when the marker arrives or the flow starts.
//
// The step counts "versions outdated", which come after a later version of their file. The gauges
// "versions incomplete" and "markers held" count pending versions; see [WhenPending].
//
// The result has a record for each file that appears, with its path in Location. A sink that writes
// these receipts shows them with the same checkpoint as the file. The stream need not be used.
// A file that only the commit finds impossible to store has a receipt, too, and so has a marker that is
// still held; see [WhenStored].
//
// If the flow runs on several machines, they must share the directory.
func WriteDirectory(
	chunks dataflow.Stream[Chunk], name, dir string, opts ...WriteOption,
) dataflow.Stream[File] {
	s := &store{step: name, dir: dir, shows: true}
	var others []dataflow.Option
	for _, o := range opts {
		switch o := o.(type) {
		case writeOption:
			o(s)
		case dataflow.Option:
			others = append(others, o)
		default:
			chunks.Graph().Fail(name, fmt.Errorf("option %T is not for directories", o))
		}
	}
	return dataflow.Through[piece, File](assemble(chunks, name, s), name, s, others...)
}

// Files assembles chunks to a stream of whole files, for steps that analyse or store them. The
// content of each file is on the disk of this machine, in hidden files in the directory .flyball
// below dir, and not in memory. A step must read the content when it gets the record, because
// Flyball removes it once the next checkpoint is complete. If the following steps run on several
// machines, the machines must share the directory.
//
// A marker is emitted after a checkpoint with the files that it waits for is complete; see [Markers]. So sinks commit
// its results after theirs. If a sink may drop files, use [AwaitReceipts]. If the input ends before that checkpoint,
// the marker is refused.
//
// See [WriteDirectory] for files that cannot be stored.
func Files(chunks dataflow.Stream[Chunk], name, dir string, opts ...dataflow.Option) dataflow.Stream[File] {
	s := &store{step: name, dir: dir}
	return dataflow.Through[piece, File](assemble(chunks, name, s), name, s, opts...)
}

func assemble(chunks dataflow.Stream[Chunk], name string, s *store) dataflow.Stream[piece] {
	if s.dir == "" {
		chunks.Graph().Fail(name, errors.New("the directory is empty; use . for the current one"))
	}
	byPath := dataflow.KeyBy(chunks, name+"/path", func(k Chunk) string { return k.Path })
	if !s.shows {
		return dataflow.Process(byPath, name+"/chunks", func() *releaser { return newReleaser(s) })
	}
	return dataflow.Process(byPath, name+"/chunks", newAssembler)
}
