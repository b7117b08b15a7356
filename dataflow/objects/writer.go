package objects

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// A writer writes the files of one subtask, one transaction after the other.
type writer struct {
	options
	session *session
	place   operator.Place
	number  int          // number of the latest transaction
	current *transaction // nil if no file was written since the latest checkpoint
}

// Write writes files without receipts.
func (w *writer) Write(ctx context.Context, b *operator.Records[transfer.File]) error {
	return w.WriteEmit(ctx, b, func(transfer.File, operator.Timestamp) error { return nil })
}

// WriteEmit begins to upload files, and emits them. It waits while many uploads are in progress.
func (w *writer) WriteEmit(
	ctx context.Context, b *operator.Records[transfer.File], emit func(transfer.File, operator.Timestamp) error,
) error {
	for i, f := range b.Values {
		key := w.prefix + w.key(f)
		if err := checkKey(key); err != nil {
			err = fmt.Errorf("file %q: %w; rename the file, or %s", f.Path, err, remedy.Say(remedy.AvoidKey))
			if err := w.session.site.Refuse(f, err); err != nil {
				return err
			}
			continue
		}

		if w.current == nil {
			if err := w.begin(); err != nil {
				return err
			}
		}
		if err := w.current.add(ctx, newObject(key, f), f); err != nil {
			return err
		}
		if err := emit(f, b.Times[i]); err != nil {
			return err
		}
	}
	if w.current == nil {
		return nil
	}
	return w.current.failure()
}

func (w *writer) begin() error {
	w.number++
	uploadList, err := w.session.uploadListPath(w.place.Subtask, w.number)
	if err != nil {
		return err
	}
	t := &transaction{
		writer: w, uploadList: uploadList, byKey: map[string]int{},
		origin: origin{w.place.State, w.place.Generation, w.number},
	}
	t.ctx, t.discard = context.WithCancel(w.session.ctx)
	w.current = t
	return nil
}

// Prepare ends the transaction. Its uploads go on.
func (w *writer) Prepare(checkpoint uint64) (operator.Prepared, error) {
	t := w.current
	w.current = nil
	if t == nil {
		return nil, nil
	}
	// The transaction before the previous one was committed, so its list is not needed.
	if old, err := w.session.uploadListPath(w.place.Subtask, w.number-2); err == nil {
		_ = os.Remove(old)
	}
	return prepared{t, checkpoint}, nil
}

// Close discards the files since the latest checkpoint. The next attempt aborts their uploads.
func (w *writer) Close() error {
	if w.current != nil {
		w.current.discard()
		w.current.releaseSmall()
		w.current = nil
	}
	return nil
}

const (
	maxKey     = 1024 // bytes
	maxElement = 255  // bytes between two slashes; many stores keep objects in files
)

// checkKey returns an error if some store does not accept the key, or changes it. All stores have
// the same rules here, so that a flow can move from one to another.
func checkKey(key string) error {
	switch {
	case strings.TrimSpace(key) == "":
		return errors.New("the key is empty, or has only spaces")
	case !utf8.ValidString(key):
		return fmt.Errorf("the key %q is not valid UTF-8", key)
	case len(key) > maxKey:
		return fmt.Errorf("the key has %d bytes, and stores allow %d", len(key), maxKey)
	case strings.Contains(key, `\`):
		return fmt.Errorf("the key %q contains a backslash, which some stores change", key)
	case strings.ContainsFunc(key, isNotXML):
		return fmt.Errorf("the key %q has a control character, which the XML in answers of stores cannot have", key)
	}

	for element := range strings.SplitSeq(key, "/") {
		if element == "" || element == "." || element == ".." {
			return fmt.Errorf("the key %q has the element %q between slashes, which some stores drop", key, element)
		}
		if len(element) > maxElement {
			return fmt.Errorf("the key has an element of %d bytes between slashes, and some stores allow %d",
				len(element), maxElement)
		}
	}
	return nil
}

// isNotXML reports whether XML 1.0 lacks a character.
func isNotXML(r rune) bool {
	return r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == 0xFFFE || r == 0xFFFF
}
