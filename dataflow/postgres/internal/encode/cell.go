package encode

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A Cell encodes one field for one column.
type Cell struct {
	Field  schema.Field
	Column schema.Column

	append  appender
	isPlain bool // its text needs no escapes
}

// Cells returns the cell of each field and its column. The error names all fields that do not suit theirs, and is
// permanent.
func Cells(fields []schema.Field, columns []schema.Column) ([]Cell, error) {
	cells := make([]Cell, len(fields))
	var errs []error
	for i, f := range fields {
		c := columns[i]
		cells[i] = Cell{Field: f, Column: c, append: appenderOf(f.Type, c.Base)}
		cells[i].isPlain = f.Type.PkgPath() == "" && f.Type.Kind() <= reflect.Float64 ||
			f.Type == reflect.TypeFor[time.Time]()
		if c.NotNull && schema.IsDocument(f.Type, c.Base, valuer) { // nil can only be the null of JSON
			cells[i].append = valueAppender(f.Type, c.Base)
		}
		if f.Dynamic != nil {
			cells[i].append = func(dst []byte, p unsafe.Pointer) ([]byte, error) {
				if grown, ok := f.Dynamic.Append(dst, *(*string)(p)); ok {
					return grown, nil
				}
				return dst, errNull
			}
		}
		if cells[i].append == nil {
			errs = append(errs, fmt.Errorf("%s of type %v does not suit column %s of type %s; change one of the two; "+
				"a string suits any column", f.Path, f.Type, c.SQL, c.TypeSQL))
		}
	}
	return cells, operator.Permanent(errors.Join(errs...))
}

// Null is NULL in the text format of COPY.
const Null = `\N`

// AppendText appends the value in the struct at row. It returns false if that is NULL or has no valid text.
func (c *Cell) AppendText(dst []byte, row unsafe.Pointer) ([]byte, bool) {
	grown, err := c.append(dst, unsafe.Add(row, c.Field.Offset))
	if err != nil || checkText(grown[len(dst):]) != nil {
		return dst, false
	}
	return grown, true
}

// AppendCopy appends the value in the struct at row in the text format of COPY.
func (c *Cell) AppendCopy(dst []byte, row unsafe.Pointer) ([]byte, error) {
	start := len(dst)
	dst, err := c.append(dst, unsafe.Add(row, c.Field.Offset))
	switch {
	case err == errNull:
		return append(dst[:start], Null...), nil
	case err == nil && !c.isPlain:
		dst, err = escape(dst, start)
	}
	if err != nil {
		return dst, fmt.Errorf("%s for column %s: %w", c.Field.Path, c.Column.SQL, err)
	}
	return dst, nil
}

// escapes has the letter that follows the backslash for each byte that COPY would take for a separator.
var escapes = [256]byte{'\\': '\\', '\n': 'n', '\r': 'r', '\t': 't'}

// escape checks and escapes dst[start:].
func escape(dst []byte, start int) ([]byte, error) {
	for len(dst)-start >= 8 && isHarmless(binary.LittleEndian.Uint64(dst[start:])) {
		start += 8
	}
	for i, c := range dst[start:] {
		if c >= ' ' && c < utf8.RuneSelf && c != '\\' {
			continue
		}
		rest := dst[start+i:]
		if err := checkText(rest); err != nil || !bytes.ContainsAny(rest, "\\\n\r\t") {
			return dst, err
		}
		dst = dst[:start+i]
		for _, c := range bytes.Clone(rest) {
			if letter := escapes[c]; letter != 0 {
				dst, c = append(dst, '\\'), letter
			}
			dst = append(dst, c)
		}
		break
	}
	return dst, nil
}

// isHarmless reports whether eight bytes are ASCII without control characters and backslashes.
func isHarmless(word uint64) bool {
	const ones, highBits = 0x0101010101010101, 0x8080808080808080
	return (word|(word-' '*ones)|((word^'\\'*ones)-ones))&highBits == 0
}

func checkText(text []byte) error {
	if bytes.IndexByte(text, 0) >= 0 {
		return errors.New("PostgreSQL has no text with the byte 0; remove it, or use a column of type bytea")
	}
	if !utf8.Valid(text) {
		return errors.New("the text is not UTF-8; convert it, or use a column of type bytea")
	}
	return nil
}
