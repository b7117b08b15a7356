package container

import (
	"log/slog"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An emptyRowFinder is a [Decoder] of CSV.
type emptyRowFinder interface {
	// OnEmptyRow sets the function that Next calls for a record from a row without values.
	OnEmptyRow(func())
}

// An EmptyRowWarning warns of the first row without values that a source reads as a record in an attempt. The source
// cannot skip such rows, because a record whose values are all missing is written in the same way.
type EmptyRowWarning struct {
	Log  *slog.Logger // may be nil
	once sync.Once
}

// Report reports such a row. Any goroutine may call it. It calls origin only for the first row, because that may have
// to count the lines of a file.
func (w *EmptyRowWarning) Report(origin func() operator.Origin) {
	if w == nil || w.Log == nil {
		return
	}
	w.once.Do(func() {
		at := origin()
		w.Log.Warn("an empty row is read as a record without values, and so are any further ones; if they are not "+
			"data, remove them from the input or filter them out", "file", at.Place, "line", at.Line)
	})
}
