package sqldb

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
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
	IsDecimal  bool   `json:"decimal,omitempty"`  // it is a DECIMAL of MySQL in the key
	Scale      int    `json:"scale,omitempty"`    // of such a column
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

	warnings []string          // about the table, for the start
	warn     func(text string) // logs one about a record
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
		added := slot{Name: c.name, IsCollated: isKey && isCollated}
		if isKey && c.kind == decimal {
			added.IsDecimal, added.Scale = true, c.scale
		}
		e.layout.Columns = append(e.layout.Columns, added)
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
		arg, err := e.argument(c, row, c.repeat != nil && c.column.takesNumbers())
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
	isExact := false
	if err == nil {
		arg, isExact, err = c.convert(e.server.dialect, value, isKey)
	}
	switch {
	case err != nil:
	case isKey && arg == nil:
		err = errNullKey
	case isKey && !isExact:
		err = e.inexactKey(c, arg)
	case !isExact:
		e.warnOfRounding(c)
	}
	if err != nil {
		return nil, fmt.Errorf("%s for column %s: %w", c.field.path, c.column.name, err)
	}
	return arg, nil
}

// convert returns the argument for a plain value of the cell, and whether the column stores it exactly.
func (c *cell) convert(d *dialect, value any, isKey bool) (arg any, isExact bool, err error) {
	if n, ok := c.numeralOf(d, value, isKey); ok {
		return d.convertNumeral(n, c.column)
	}
	switch s, isString := value.(string); {
	case isString && c.field.kind == decimal && c.column.takesNumbers():
		arg, err = d.convertSpecial(s, c.column)
	case isString && c.field.kind == paddedText && c.column.kind == paddedText: // both ignore the padding
		arg, err = d.convert(strings.TrimRight(s, " "), c.column)
	default:
		arg, err = d.convert(value, c.column)
	}
	if isKey {
		return arg, c.column.holds(value, arg), err
	}
	if d.isMySQL {
		return arg, !c.isRounded(value), err
	}
	return arg, !c.isRoundedInSQLite(value), err
}

// inexactKey returns the error for the argument of a key that its column would change.
func (e *encoder) inexactKey(c *cell, arg any) error {
	length, to := 0, c.column
	switch v := arg.(type) {
	case string:
		length = utf8.RuneCountInString(v)
	case []byte:
		length = len(v)
	}
	remedy := "shorten or round the key, or use a type such as " + e.server.typeOf(c.field.dataType, true)
	switch {
	case (to.isText() || to.kind == blob) && !to.hasRoom(length):
		return fmt.Errorf("the key has the length %d, and the type %s holds %d; use a hash of it as the key, or widen "+
			"the column within the %d bytes of an index", length, to.typeName, to.size, e.server.innoDB.mostKeyBytes())
	case c.field.kind == text && (to.kind == decimal || to.kind == numeric):
		remedy = fmt.Sprintf("write each number in the form of %s, or use a type such as %s",
			numeral{whole: "1"}.format(to.scale), e.server.keyText)
	case to.kind == decimal:
		remedy = fmt.Sprintf("round the key to %d decimals, or give the column a larger scale", to.scale)
	case c.field.kind == decimal && !e.server.isMySQL:
		remedy = "round the key to 15 digits, or write it as text to a column of type TEXT"
	}
	return fmt.Errorf("the type %s does not hold the key exactly, so other keys could share its row; %s",
		to.typeName, remedy)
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
			arg = data[5:size]
			if tag == stringTag {
				arg = string(data[5:size])
			}
		default:
			size = 1
		}
		args, data = append(args, arg), data[size:]
	}
	return args
}
