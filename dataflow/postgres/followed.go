package postgres

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/changes"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/decode"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A followed is a table of a feed as the flow declares it.
type followed struct {
	step, name    string
	keepsRows     bool // it is read by ReadTable
	isBag         bool // its rows are kept without a key
	hasFixedKeys  bool
	keysChange    bool // it is read again if the change of a key leaves out a value
	skipsSnapshot bool
	label         string
	aliases       []string

	isEvents   bool // it is read by ReadEvents
	skipsKeys  bool
	gapLabel   string              // see AcceptGap
	repeatable []string            // see AllowRepeats
	steps      func() []*plan.Step // of the flow
	findOnce   sync.Once
	found      []holder

	change, row          reflect.Type
	keyOffset, rowOffset uintptr        // in a change
	keyFields, rowFields []schema.Field // no key fields for struct{}
	isKeyValue           bool           // the key is no struct of columns
}

// setType sets the types from that of a Change.
func (t *followed) setType(change reflect.Type) (err error) {
	key, _ := change.FieldByName("Key")
	row, _ := change.FieldByName("Row")
	t.change, t.row, t.keyOffset, t.rowOffset = change, row.Type, key.Offset, row.Offset
	if t.rowFields != nil { // they are dynamic
		return nil
	}
	if t.rowFields, err = schema.Fields(row.Type); err != nil {
		return err
	}

	switch t.isKeyValue = decode.IsValue(key.Type); {
	case t.keepsRows && t.skipsSnapshot:
		return errors.New("option postgres.NoSnapshot is for ReadChanges; a table needs all its rows")
	case t.skipsSnapshot && t.label != "":
		return errors.New("options postgres.NoSnapshot and postgres.Reread exclude each other")
	case t.skipsKeys && !t.isEvents:
		return errors.New("option postgres.NoKeys is for ReadEvents")
	case t.keepsRows && (t.gapLabel != "" || t.repeatable != nil):
		return errors.New("options postgres.AcceptGap and postgres.AllowRepeats are for ReadEvents and ReadChanges")
	case t.isEvents: // any key will do
	case t.keepsRows && hasTime(key.Type):
		return errTimeInKey
	case t.isKeyValue:
		t.keyFields = []schema.Field{{Path: "Key", Type: key.Type}}
	case key.Type.NumField() > 0:
		t.keyFields, err = schema.Fields(key.Type)
	case !t.skipsSnapshot:
		return errors.New("the key has no fields; only ReadChanges with postgres.NoSnapshot can do without one")
	}
	return err
}

// adjust is the option of the step with the table's changes.
func (t *followed) adjust(s *plan.Step) { s.Parallelism, s.Aliases = 1, t.aliases }

// fieldsOfKey returns the field of each column of a key.
func (t *followed) fieldsOfKey(key []schema.Column) ([]schema.Field, error) {
	var names []string
	for _, c := range key {
		names = append(names, c.Name)
	}
	if len(t.keyFields) != len(key) && t.keyFields[0].Dynamic != nil {
		return nil, fmt.Errorf("its key is (%s); declare that as the PRIMARY KEY", strings.Join(names, ", "))
	}
	if len(t.keyFields) != len(key) {
		return nil, fmt.Errorf("its key is (%s); the type of the flow's key must have a field for each of these "+
			"columns, and no other", strings.Join(names, ", "))
	}
	if t.isKeyValue {
		return t.keyFields, nil
	}
	indexes, err := schema.Match(t.keyFields, names)
	if err != nil {
		return nil, fmt.Errorf("its key: %w", err)
	}
	fields := make([]schema.Field, len(key))
	for i, column := range indexes {
		fields[column] = t.keyFields[i]
	}
	return fields, nil
}

// missingRow returns the error for a change that leaves out large values of a row that the flow lacks.
func (t *followed) missingRow(c *changeHead) error {
	if c.op == seen {
		return changes.ErrIgnore
	}
	return fmt.Errorf("an update of table %s leaves out %s, whose value has not changed, and the flow lacks the "+
		"row because it was refused earlier; to read the table again, %s", t.name,
		strings.Join(c.unchanged, ", "), t.rereadRemedy())
}

// complete copies the large values that a change has left out from the stored row.
func (t *followed) complete(unchanged []string, row, stored unsafe.Pointer) {
	for _, f := range t.rowFields {
		if slices.ContainsFunc(unchanged, f.Matches) {
			reflect.NewAt(f.Type, unsafe.Add(row, f.Offset)).Elem().
				Set(reflect.NewAt(f.Type, unsafe.Add(stored, f.Offset)).Elem())
		}
	}
}
