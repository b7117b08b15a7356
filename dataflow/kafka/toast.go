package kafka

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/connect"
)

// removeUnchanged removes the columns whose values the database did not log from a row, and returns
// their names.
func removeUnchanged(row []byte) (rest []byte, unchanged []string, err error) {
	if !connect.MayHaveUnavailable(row) {
		return row, nil, nil
	}
	var columns map[string]json.RawMessage
	if err := json.Unmarshal(row, &columns); err != nil {
		return nil, nil, err
	}

	for name, value := range columns {
		if connect.IsUnavailable(value) {
			unchanged = append(unchanged, name)
			delete(columns, name)
		}
	}

	slices.Sort(unchanged)
	rest, err = json.Marshal(columns)
	return rest, unchanged, err
}

// copyColumns copies columns from the old row to the new one, which are pointers. It returns the
// columns for which the row has fields.
func copyColumns(before, after any, columns []string) (copied []string, err error) {
	from, to := reflect.ValueOf(before).Elem(), reflect.ValueOf(after).Elem()
	if to.Kind() != reflect.Struct || connect.DecodesItself(to.Type()) {
		return nil, fmt.Errorf("the record leaves out %s, and only a row that is a struct with a field for each "+
			"column can keep their values", strings.Join(columns, ", "))
	}

	for _, column := range columns {
		f, ok := connect.FieldOf(to.Type(), column)
		if !ok {
			continue
		}
		copied = append(copied, column)
		if old, err := from.FieldByIndexErr(f.Index); err == nil { // otherwise it is in a nil struct
			allocateField(to, f.Index).Set(old)
		}
	}
	return copied, nil
}

// allocateField returns a nested field. It allocates the embedded structs that lead to it.
func allocateField(v reflect.Value, index []int) reflect.Value {
	for _, i := range index {
		if v.Kind() == reflect.Pointer && v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		v = reflect.Indirect(v).Field(i)
	}
	return v
}

// unavailableError returns the error for the first record of a row if it omits columns.
func unavailableError(columns []string) error {
	return fmt.Errorf("the record leaves out %s, whose value has not changed, and no earlier record of the row has "+
		"been read; read the topic from its start, remove the field, or leave it zero with kafka.ZeroUnavailable. "+
		"For new records, have the database log whole rows (REPLICA IDENTITY FULL)", strings.Join(columns, ", "))
}
