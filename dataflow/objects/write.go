package objects

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// A WriteOption is an option of [Write] or [WriteFiles], such as [Prefix], or of any step, such as
// [dataflow.OnRefused].
type WriteOption interface{ Adjust(*plan.Step) }

type writeOption func(*options) error

// Adjust does nothing, because the option is for the sink and not for the step.
func (writeOption) Adjust(*plan.Step) {}

// options has the bucket and the options of a sink.
type options struct {
	bucket Bucket
	prefix string
	key    func(transfer.File) string

	keepsOthers bool
	skipsLost   bool
	whenStored  func(context.Context, []transfer.File) error // may be nil
	stall       time.Duration                                // 0 for stallTime
}

// WriteFiles writes files to a bucket, exactly once. The key of an object is the path of its file,
// see [Prefix] and [KeyFunc]. Objects appear when the checkpoint after their files is complete.
//
// The result has the files that are written, without those whose keys no store would accept. A sink
// that writes these receipts shows them with the same checkpoint as the objects. The stream need
// not be used. A file that the store refuses, or that is lost, has a receipt, too; see [WhenStored].
//
// A file replaces any object at its key; [KeepOthers] protects other writers' objects. Never let
// two flows write the same keys. Versions of a file stay in order if the sink directly follows
// transfer.Files.
func WriteFiles(
	files dataflow.Stream[transfer.File], name string, to Bucket, opts ...WriteOption,
) dataflow.Stream[transfer.File] {
	w := options{bucket: to, key: func(f transfer.File) string { return f.Path }}
	others, err := w.adjust(opts)
	if to.Name == "" {
		err = errors.Join(err, errors.New("the bucket has no name"))
	}
	if err != nil {
		files.Graph().Fail(name, err)
	}
	return dataflow.Through[transfer.File, transfer.File](files, name, &sink{options: w}, others...)
}

// adjust applies the options for the sink and returns those for the step.
func (w *options) adjust(opts []WriteOption) (others []dataflow.Option, err error) {
	for _, o := range opts {
		switch o := o.(type) {
		case nil:
			err = errors.Join(err, errors.New("an option is nil"))
		case dataflow.Option:
			others = append(others, o)
		case writeOption:
			err = errors.Join(err, o(w))
		case recordOption:
			err = errors.Join(err, errors.New("options for records, such as objects.Roll, apply only to objects.Write"))
		default:
			err = errors.Join(err, fmt.Errorf("option %T is not for objects", o))
		}
	}
	return others, err
}

// Prefix puts a string in front of all keys, such as "microscope/". For [Write] it is a directory.
func Prefix(prefix string) WriteOption {
	return writeOption(func(w *options) error {
		w.prefix = prefix
		return nil
	})
}

// KeyFunc sets the function that returns the key of a file, without the prefix. The default is the
// path of the file. If two files have the same key, the later one replaces the other.
func KeyFunc(key func(transfer.File) string) WriteOption {
	return writeOption(func(w *options) error {
		if key == nil {
			return errors.New("option objects.KeyFunc: the function is nil")
		}
		w.key = key
		return nil
	})
}

// KeepOthers refuses a file if the bucket has an object with its key and another content, and no run
// with the flow's state directory has written that object. [dataflow.OnRefused] then decides. Without
// the option the object is replaced.
//
// The sink also logs objects that have the name of a file's directory. It needs one more request for
// each file and directory of a checkpoint, and the permissions s3:GetObject and s3:ListBucket. Without
// them it refuses all files whose keys are in use, even later versions of its own.
func KeepOthers() WriteOption {
	return writeOption(func(w *options) error {
		w.keepsOthers = true
		return nil
	})
}

// SkipLost continues without the files whose uploads the store has removed before their commit,
// because the flow was down for too long. It logs them and adds them to the step's counter "lost".
// By default the flow stops.
func SkipLost() WriteOption {
	return writeOption(func(w *options) error {
		w.skipsLost = true
		return nil
	})
}

// WhenStored calls a function with the files that a commit has made visible. In contrast to the result
// of [WriteFiles], they are certain to be in the bucket. If the function returns an error, the flow
// restarts. After a restart it may get the same files again. Several goroutines may call it at the
// same time.
func WhenStored(f func(context.Context, []transfer.File) error) WriteOption {
	return writeOption(func(w *options) error {
		w.whenStored = f
		return nil
	})
}
