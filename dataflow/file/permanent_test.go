package file

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestMarkPermanent distinguishes errors that a restart may remove from permanent ones.
func TestMarkPermanent(t *testing.T) {
	_, missing := os.Open(filepath.Join(t.TempDir(), "none"))
	for err, want := range map[error]bool{
		fmt.Errorf("line 1: the header has no column %s", "x"): true,
		missing:        true,
		text.ErrCutOff: true,
		syscall.EACCES: true,
		syscall.EEXIST: true,
		fmt.Errorf("read: %w", &os.PathError{Op: "read", Path: "x", Err: syscall.EIO}): false,
		syscall.EMFILE:   false,
		io.EOF:           false, // the end of the input
		context.Canceled: false,
	} {
		if got := operator.IsPermanent(markPermanent(err)); got != want {
			t.Errorf("%v: permanent %v, want %v", err, got, want)
		}
	}
	if markPermanent(nil) != nil {
		t.Error("nil has become an error")
	}
}
