package sqldb

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A layout says which values records have. It is stored as JSON, in the headers of pieces and in the ledger.
type layout struct {
	Table   string `json:"table"`
	Keys    int    `json:"keys"` // the first columns are those of the key
	Columns []slot `json:"values"`
}

// A slot is a column of a layout.
type slot struct {
	Name       string `json:"name"`
	IsCollated bool   `json:"collated,omitempty"` // different texts may be equal in it
}

func (l layout) names() (all []string) {
	for _, c := range l.Columns {
		all = append(all, c.Name)
	}
	return all
}

func (l layout) String() string {
	text, _ := json.Marshal(l) // it has only plain values
	return string(text)
}

func parseLayout(text []byte) (l layout, _ error) {
	if json.Unmarshal(text, &l) != nil || len(l.Columns) == 0 {
		return l, operator.Permanent(remedy.Error("the checkpoint has output of the step for another service; give " +
			"the step another name, and start once with -drop-state"))
	}
	return l, nil
}

// covers reports whether the rows of a layout have all values that those of another one have.
func (l layout) covers(other layout) bool {
	have, want := l.names(), other.names()
	return l.Table == other.Table && slices.Equal(have[:l.Keys], want[:other.Keys]) && containsAll(have, want)
}

// An encoder encodes the records of a sink for the outbox.
//
// A record begins with isDeletion or isRow, and the length of its key in four bytes. The values of the key follow, and
// in a row those of the other columns. Each is a tag, and eight bytes or a text after its length.
type encoder struct {
	server   *server
	layout   layout
	key, row []cell
}

const (
	isDeletion, isRow = 'd', 'r'
	headBytes         = 5

	nullTag, intTag, uintTag, floatTag, stringTag, bytesTag = 'n', 'i', 'u', 'f', 's', 'b'
)

// A cell is a field with its column.
type cell struct {
	field  field
	column column
	repeat *cell // of the key, if that has the same column
}

func (e *encoder) add(f field, c column, isKey bool) error {
	next := cell{field: f, column: c}
	switch i := slices.Index(e.layout.names(), c.name); {
	case i < 0:
		isCollated := c.kind == text || c.kind == paddedText || c.kind == label || !e.server.isMySQL
		e.layout.Columns = append(e.layout.Columns, slot{c.name, isKey && isCollated})
	case i < len(e.key) && !isKey:
		next.repeat = &e.key[i]
	default:
		return fmt.Errorf("%s is the second one for column %s; leave one out", f.path, c.name)
	}
	if isKey {
		e.key = append(e.key, next)
	} else {
		e.row = append(e.row, next)
	}
	return nil
}

// append appends a record. Row is nil for a deletion.
func (e *encoder) append(dst []byte, key, row unsafe.Pointer) ([]byte, error) {
	start := len(dst)
	dst = append(dst, isDeletion, 0, 0, 0, 0)
	for i := range e.key {
		arg, err := e.argument(&e.key[i], key, true)
		if err != nil {
			return dst, err
		}
		dst = appendValue(dst, arg)
	}
	binary.LittleEndian.PutUint32(dst[start+1:], uint32(len(dst)-start-headBytes))
	if row == nil {
		return dst, nil
	}

	dst[start] = isRow
	for i := range e.row {
		c := &e.row[i]
		arg, err := e.argument(c, row, false)
		if err != nil {
			return dst, err
		}
		if c.repeat == nil {
			dst = appendValue(dst, arg)
		} else if want, _ := e.argument(c.repeat, key, true); !reflect.DeepEqual(arg, want) {
			return dst, fmt.Errorf("%s differs from the key, which has the same column", c.field.path)
		}
	}
	if size := len(dst) - start; size > e.server.mostBytes {
		return dst, fmt.Errorf("the row has %d bytes, and the limit is %d%s", size, e.server.mostBytes, e.server.limit)
	}
	return dst, nil
}

var errNullKey = errors.New("a key cannot be NULL; replace that with a value")

func (e *encoder) argument(c *cell, record unsafe.Pointer, isKey bool) (arg any, err error) {
	var value any
	v, err := c.field.get(record)
	if err == nil {
		value, err = plain(v, c.column.kind)
	}
	if err == nil {
		arg, err = e.server.convert(value, c.column)
	}
	switch {
	case err != nil || !isKey:
	case arg == nil:
		err = errNullKey
	case !c.column.holds(value, arg):
		err = fmt.Errorf("the type %s does not hold the key exactly, so other keys could share its row; shorten or "+
			"round the key, or use a type such as %s", c.column.typeName, e.server.typeOf(c.field.kind, true))
	}
	if err != nil {
		return nil, fmt.Errorf("%s for column %s: %w", c.field.path, c.column.name, err)
	}
	return arg, nil
}

func appendValue(dst []byte, arg any) []byte {
	switch v := arg.(type) {
	case int64:
		return binary.LittleEndian.AppendUint64(append(dst, intTag), uint64(v))
	case uint64:
		return binary.LittleEndian.AppendUint64(append(dst, uintTag), v)
	case float64:
		return binary.LittleEndian.AppendUint64(append(dst, floatTag), math.Float64bits(v))
	case string:
		return append(binary.LittleEndian.AppendUint32(append(dst, stringTag), uint32(len(v))), v...)
	case []byte:
		return append(binary.LittleEndian.AppendUint32(append(dst, bytesTag), uint32(len(v))), v...)
	}
	return append(dst, nullTag)
}

// A record is an encoded record, and its place in the outbox.
type record struct {
	data  []byte
	piece string
	index int
}

func (r record) isDeletion() bool { return r.data[0] == isDeletion }

func (r record) key() []byte { return r.data[headBytes:][:binary.LittleEndian.Uint32(r.data[1:])] }

// values returns the arguments for the columns of the record.
func (r record) values() (args []any) {
	for data := r.data[headBytes:]; len(data) > 0; {
		var arg any
		tag, size := data[0], 9
		switch tag {
		case intTag:
			arg = int64(binary.LittleEndian.Uint64(data[1:]))
		case uintTag:
			arg = binary.LittleEndian.Uint64(data[1:])
		case floatTag:
			arg = math.Float64frombits(binary.LittleEndian.Uint64(data[1:]))
		case stringTag, bytesTag:
			size = 5 + int(binary.LittleEndian.Uint32(data[1:]))
			if arg = data[5:size]; tag == stringTag {
				arg = string(data[5:size])
			}
		default:
			size = 1
		}
		args, data = append(args, arg), data[size:]
	}
	return args
}
