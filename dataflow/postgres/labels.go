package postgres

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/decode"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
)

// An enumColumn is a column whose values are labels of an enum, or arrays of them.
type enumColumn struct {
	name   string
	at     int // in the changes of its relation
	labels map[string]bool
}

// findEnums sets the enum columns of a layout, with the labels of the latest review.
func (l *layout) findEnums() {
	l.enums = nil
	add := func(columns []boundColumn, places []int) {
		for i, c := range columns {
			e := enumColumn{name: c.SQL, at: places[i], labels: map[string]bool{}}
			for _, label := range l.progress.Shape.Column(c.Number).Labels {
				e.labels[label] = true
			}
			if len(e.labels) > 0 {
				l.enums = append(l.enums, e)
			}
		}
	}
	if l.keepsRows && l.keyErr == nil && l.rowErr == nil {
		add(l.key, l.keyAt)
		add(l.row, l.rowAt)
	}
}

// checkLabels reviews a stored table if the current change has an unknown label. The stream does not report ALTER TYPE
// … RENAME VALUE, and a result that has a label under both its names would be false.
//
// A label can be used only after it has been added. So if the review does not find it, it has been renamed since.
func (r *reader) checkLabels(l *layout) error {
	if l.progress.From != 0 || l.unknownLabel(&r.stream.change) == nil { // a snapshot will replace the row
		return nil
	}
	if err := r.review(l.binding); err != nil {
		return err
	}
	l.findEnums()
	if why := l.unknownLabel(&r.stream.change); why != nil {
		return r.pass(l.binding, why)
	}
	return nil
}

// unknownLabel returns an error if the old or the new row of a change has a label that its column lacks.
func (l *layout) unknownLabel(c *wal.Change) error {
	for _, e := range l.enums {
		for _, row := range [...]wal.Tuple{c.Old, c.New} {
			if e.at < len(row) && !e.has(row[e.at].Text) {
				return fmt.Errorf("column %s had the value %.100q, whose label has been renamed", e.name, row[e.at].Text)
			}
		}
	}
	return nil
}

// has reports whether a text is NULL, a label, or an array of such values.
func (e enumColumn) has(text []byte) bool {
	if text == nil || e.labels[string(text)] {
		return true
	}
	elements, ok := decode.Elements(text)
	for i := 0; ok && i < len(elements); i++ {
		ok = e.has(elements[i])
	}
	return ok
}
