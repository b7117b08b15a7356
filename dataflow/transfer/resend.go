package transfer

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/names"
)

// Resend sends the files that match one of the patterns as new versions, although they have not
// changed. It applies once each time that the program starts. See [Include] for the patterns.
func Resend(patterns ...string) dataflow.ReadOption[Chunk] {
	return optionCalled(remedy.Say(remedy.Resend), func(d *directory) error {
		d.resending.hasPatterns = d.resending.hasPatterns || len(patterns) > 0
		return d.resending.patterns.Include(patterns...)
	})
}

// ResendFiles is like [Resend] for the files that a function lists when the program starts, such as
// those that a receiver has missed. The new version of each Path is greater than its Version, so
// it replaces that version even if a clock was wrong. Other fields are ignored.
func ResendFiles(list func(context.Context) ([]File, error)) dataflow.ReadOption[Chunk] {
	return option("ResendFiles", func(d *directory) error {
		if list == nil {
			return errors.New("the function is nil")
		}
		d.resending.list = list
		return nil
	})
}

// resending has the options for files that are sent again.
type resending struct {
	patterns    names.Filter
	hasPatterns bool
	list        func(context.Context) ([]File, error) // may be nil
	isDone      atomic.Bool                           // in an earlier attempt
}

// choose returns a function that chooses the files to send again, or nil, and the version that new
// ones must exceed.
func (r *resending) choose(ctx context.Context) (chosen func(path string) bool, after uint64, err error) {
	if r.isDone.Load() || !r.hasPatterns && r.list == nil {
		return nil, 0, nil
	}
	listed := map[string]bool{}
	if r.list != nil {
		files, err := r.list(ctx)
		if err != nil {
			return nil, 0, fmt.Errorf("list the files to send again: %w", err)
		}
		for _, f := range files {
			listed[f.Path], after = true, max(after, f.Version)
		}
	}
	return func(path string) bool { return listed[path] || r.hasPatterns && r.patterns.Selects(path) }, after, nil
}
