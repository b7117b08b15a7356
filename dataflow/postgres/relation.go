package postgres

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"unsafe"

	"github.com/jackc/pglogrepl"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A relation is a table as the stream has last described it. That may be long ago, or before a snapshot.
type relation struct {
	name    string
	width   int
	layouts []*layout // none if the flow does not read it
}

// A layout says where the changes of a relation have the columns of a binding.
type layout struct {
	*binding
	keyAt, rowAt   []int
	othersAt       []int    // all columns outside the key, if the table has partitions
	heartbeatAt    int      // see heartbeatColumn
	keyErr, rowErr error    // why the key or the row cannot be read
	oldKey, newKey [][]byte // of the current change
	enums          []enumColumn
}

func (r *reader) describe(message []byte) error {
	var m pglogrepl.RelationMessage
	if err := m.Decode(message); err != nil {
		return err
	}
	rel := &relation{name: m.Namespace + "." + m.RelationName, width: len(m.Columns)}
	r.stream.relations[m.RelationID] = rel
	r.stream.described = m.RelationID
	for _, b := range r.bindings {
		if b.table.OID != m.RelationID {
			continue
		}
		if err := r.review(b); err != nil { // the description does not show a rewrite
			return err
		}
		l := newLayout(b, &m)
		l.findEnums()
		rel.layouts = append(rel.layouts, l)
	}
	return nil
}

func newLayout(b *binding, m *pglogrepl.RelationMessage) *layout {
	l := &layout{binding: b, oldKey: make([][]byte, len(b.key)), newKey: make([][]byte, len(b.key))}
	l.keyAt, l.keyErr = l.locate(b.key, m, true)
	l.rowAt, l.rowErr = l.locate(b.row, m, false)
	l.heartbeatAt = heartbeatAt(m)
	for i, x := range m.Columns {
		isKey := slices.Contains(l.keyAt, i) ||
			slices.ContainsFunc(b.table.Key, func(c schema.Column) bool { return c.Name == x.Name })
		if b.table.Kind == 'p' && !isKey {
			l.othersAt = append(l.othersAt, i)
		}
	}
	return l
}

// locate returns the places of columns in the changes of a relation. Keys, and the rows of a table without a snapshot,
// may have had another type, if their text fits.
func (l *layout) locate(columns []boundColumn, m *pglogrepl.RelationMessage, isKey bool) (at []int, err error) {
	for _, c := range columns {
		// A former name comes first, because the present one may have been that of a column that is dropped by now.
		known, i := l.progress.Shape.Column(c.Number), -1
		for _, name := range append(slices.Clone(known.FormerNames), c.Name) {
			if i < 0 {
				i = slices.IndexFunc(m.Columns, func(x *pglogrepl.RelationMessageColumn) bool { return x.Name == name })
			}
		}
		switch {
		case isKey && (i < 0 || m.Columns[i].Flags&1 == 0):
			err = fmt.Errorf("column %s was not in the key", c.SQL)
		case l.counts: // no snapshot will bring the row again
		case i < 0 && l.skipsSnapshot:
			err = fmt.Errorf("it had no column %s", c.SQL)
		case i < 0,
			!isKey && !l.skipsSnapshot && m.Columns[i].DataType != c.Type && !known.Had(m.Columns[i].DataType):
			err = fmt.Errorf("column %s was missing or had another type; if it was dropped, %s", c.SQL,
				remedy.Say("remove its field"))
		}
		at = append(at, i)
	}
	return at, err
}

// applyChange takes a step of an insertion, an update or a deletion.
func (r *reader) applyChange(kind byte, isFirst bool) error {
	c := &r.stream.change
	if isFirst && len(c.Old) == 0 || !isFirst && kind == 'D' {
		return nil
	}
	rel := r.stream.relations[c.Relation]
	if rel == nil || len(c.Old) != 0 && len(c.Old) != rel.width || kind != 'D' && len(c.New) != rel.width {
		return fmt.Errorf("the server has sent a change of relation %d that does not fit its description", c.Relation)
	}
	if len(rel.layouts) == 0 && isFirst == (kind == 'D') {
		return r.skipOther(rel, c.Relation)
	}

	for _, l := range rel.layouts { // a request may fail, so it comes before the step's first record
		if err := r.checkOrigin(l, kind, isFirst); err != nil {
			return err
		}
		if err := r.checkBeforeMark(l, kind); err != nil {
			return err
		}
		if err := r.checkLabels(l); err != nil {
			return err
		}
		if err := r.meetSnapshot(l); err != nil {
			return err
		}
	}
	for _, l := range rel.layouts {
		var err error
		switch isMoved := l.keyErr == nil && l.readKeys(c); {
		case l.keyErr != nil:
			err = r.lose(l.binding, l.keyErr)
		case l.isBag:
			err = r.applyToBag(l, kind, isFirst)
		case l.isEvents:
			err = r.applyEvent(l, kind, isFirst, isMoved)
		case !isFirst && kind == 'U' && !isMoved:
			err = r.setRow(l, Update)
		case !isFirst:
			err = r.setRow(l, Insert)
		case kind == 'D' || isMoved:
			r.deleteRow(l)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// skipOther counts a change of a table that the flow does not read.
func (r *reader) skipOther(rel *relation, oid uint32) error {
	for _, b := range r.bindings {
		if _, isPartition := b.progress.Shape.Files[oid]; !isPartition {
			continue
		}
		if err := r.lose(b, fmt.Errorf("its partition %s was published under its own name", rel.name)); err != nil {
			return err
		}
	}
	r.site.Count("other_changes", 1)
	return nil
}

// readKeys sets the keys of a change, and reports whether it has two that differ.
func (l *layout) readKeys(c *wal.Change) (isMoved bool) {
	for i, at := range l.keyAt {
		if len(c.Old) > 0 {
			l.oldKey[i], l.newKey[i] = c.Old[at].Text, c.Old[at].Text
		}
		if len(c.New) > 0 && !c.New[at].IsUnchanged {
			l.newKey[i] = c.New[at].Text
			isMoved = isMoved || len(c.Old) > 0 && !bytes.Equal(l.oldKey[i], l.newKey[i])
		}
	}
	return isMoved
}

// newChange returns a change of the current transaction.
func (r *reader) newChange(b *binding, op Op) (unsafe.Pointer, *changeHead) {
	change := b.newChange()
	head := (*changeHead)(change)
	head.op, head.commit, head.time = op, uint64(r.stream.commit), r.stream.time
	return change, head
}

func (r *reader) deleteRow(l *layout) {
	if r.skips(l, l.oldKey) {
		return
	}
	if l.rowErr != nil {
		r.salvage(l, Delete, l.oldKey)
		return
	}
	change, head := r.newChange(l.binding, Delete)
	err := decodeAll(l.key, l.oldKey, unsafe.Add(change, l.keyOffset))
	size := 0
	if err == nil {
		size, err = l.decodeBefore(&r.stream.change, head)
	}
	r.emit(l.binding, change, l.oldKey, size, err)
}

func (r *reader) setRow(l *layout, op Op) error {
	if r.skips(l, l.newKey) {
		return nil
	}
	if l.rowErr != nil {
		err := r.pass(l.binding, l.rowErr)
		if err == nil && !l.keepsRows {
			r.salvage(l, op, l.newKey)
		}
		return err
	}

	c := &r.stream.change
	change, head := r.newChange(l.binding, op)
	size, err := l.decodeRow(c, head, unsafe.Add(change, l.rowOffset))
	if err == nil {
		err = decodeAll(l.key, l.newKey, unsafe.Add(change, l.keyOffset))
	}
	if err == nil && op == Update {
		var more int
		more, err = l.decodeBefore(c, head)
		size += more
	}

	if l.isEvents && len(head.unchanged) > 0 {
		r.site.Count("incomplete_events", 1)
	}
	if op == Insert && l.keepsRows && len(head.unchanged) > 0 {
		if l.keysChange && l.progress.From == 0 {
			r.restartBehind(l.binding, "an update has changed a key, and leaves out a large value")
		}
		return r.pass(l.binding, fmt.Errorf("an update has changed a key to (%s), and leaves out the large value of %s",
			bytes.Join(l.newKey, []byte(", ")), head.unchanged[0]))
	}
	r.emit(l.binding, change, l.newKey, size, err)
	return nil
}

// decodeRow decodes the new row, and returns the bytes of its text. It takes a value that has not changed from the old
// row if that has it.
func (l *layout) decodeRow(c *wal.Change, head *changeHead, row unsafe.Pointer) (size int, err error) {
	for i, at := range l.rowAt {
		if at < 0 {
			err = cmp.Or(err, l.decodeMissing(&l.row[i], head, row))
			continue
		}
		v := c.New[at]
		if v.IsUnchanged && (len(c.Old) == 0 || c.Old[at].Text == nil) {
			head.unchanged = append(head.unchanged, l.row[i].Name)
			continue
		}
		if v.IsUnchanged {
			v = c.Old[at]
		}
		size += len(v.Text)
		if err == nil {
			err = l.row[i].decode(v.Text, row)
		}
	}
	return size, err
}

// decodeBefore decodes the old row, if the change has it and the flow does not.
func (l *layout) decodeBefore(c *wal.Change, head *changeHead) (size int, err error) {
	if !c.IsWhole || l.keepsRows {
		return 0, nil
	}
	// A partition that logs only its key passes for its table, which logs whole rows, with NULL in all other columns.
	if len(l.othersAt) > 0 && len(l.table.Key) > 0 &&
		!slices.ContainsFunc(l.othersAt, func(at int) bool { return c.Old[at].Text != nil }) {
		return 0, nil
	}
	head.before = reflect.New(l.followed.row).UnsafePointer()
	for i, at := range l.rowAt {
		if at < 0 {
			err = cmp.Or(err, l.decodeMissing(&l.row[i], new(changeHead), head.before))
			continue
		}
		size += len(c.Old[at].Text)
		if err == nil {
			err = l.row[i].decode(c.Old[at].Text, head.before)
		}
	}
	return size, err
}
