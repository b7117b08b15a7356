package sqldb

import (
	"database/sql/driver"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
)

// plain returns v as nil, or as an int64, uint64, float64, string, []byte or time.Time.
func plain(v reflect.Value, to kind) (any, error) {
	switch v.Kind() {
	case reflect.Invalid:
		return nil, nil
	case reflect.Pointer, reflect.Interface:
		return plain(v.Elem(), to)
	case reflect.Slice, reflect.Map:
		if v.IsNil() && !v.Type().Implements(valuer) {
			return nil, nil
		}
	}
	if fields.IsNull(v.Type()) { // its method Value takes fewer types
		if !v.Field(1).Bool() {
			return nil, nil
		}
		return plain(v.Field(0), to)
	}
	if !v.CanAddr() {
		addressable := reflect.New(v.Type()).Elem()
		addressable.Set(v)
		v = addressable
	}
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		return *p, nil
	case driver.Valuer:
		value, err := p.Value()
		if err != nil {
			return nil, err
		}
		return plain(reflect.ValueOf(value), to)
	case encoding.TextMarshaler:
		isNumber := v.CanInt() || v.CanUint()
		if to != document && (to != integer || !isNumber) {
			text, err := p.MarshalText()
			return string(text), err
		}
	}
	return plainKind(v, to)
}

// plainKind is plain for an addressable value whose methods do not count.
func plainKind(v reflect.Value, to kind) (any, error) {
	_, isText := v.Addr().Interface().(encoding.TextMarshaler)
	switch {
	case isText && to == document:
	case v.Kind() == reflect.String:
		return v.String(), nil
	case v.Kind() == reflect.Bool && to != document:
		if v.Bool() {
			return int64(1), nil
		}
		return int64(0), nil
	case v.CanInt():
		return v.Int(), nil
	case v.CanUint() && v.Uint() <= math.MaxInt64:
		return int64(v.Uint()), nil
	case v.CanUint():
		return v.Uint(), nil
	case v.Kind() == reflect.Float32: // 0.1 stays 0.1
		return strconv.ParseFloat(strconv.FormatFloat(v.Float(), 'g', -1, 32), 64)
	case v.CanFloat():
		return v.Float(), nil
	case isBytes(v.Type()):
		return v.Bytes(), nil
	}
	text, err := json.Marshal(v.Addr().Interface())
	return string(text), err
}

// convert returns the argument for a plain value in a column. It refuses those that the database would change without
// an error. Times become texts, because drivers have zones and formats of their own.
func (d *dialect) convert(value any, c column) (any, error) {
	isText := c.kind == text || c.kind == paddedText || c.kind == document || c.kind == label
	isBinary := c.kind == blob || c.kind == paddedBlob
	switch v := value.(type) {
	case nil:
		return nil, nil
	case time.Time:
		return d.formatTime(v, c)
	case []byte:
		if isText {
			return d.convert(string(v), c)
		}
		return v, nil
	case string:
		if isBinary {
			return []byte(v), nil
		}
		if !utf8.ValidString(v) {
			return nil, errors.New("the text is not UTF-8; convert it, or use a column of type BLOB")
		}
		return v, nil
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) && d.isMySQL {
			return nil, errors.New("the number is not finite; write NULL instead")
		}
		if c.kind == float && c.size == 4 && math.Abs(float64(float32(v))) == math.MaxFloat32 {
			return float64(float32(v)), nil // its shortest form is beyond the range
		}
		if c.kind == integer && v != math.Trunc(v) {
			return nil, errors.New("the number has a fraction; round it, or use a column of type DOUBLE")
		}
	case uint64:
		if !d.isMySQL && !isText {
			return nil, errors.New("the number is too large for SQLite; use a column of type TEXT")
		}
	}
	switch {
	case isText || isBinary:
		return d.convert(fmt.Sprint(value), c)
	case d.isMySQL && (c.kind == instant || c.kind == date || c.kind == clock):
		return nil, errors.New("the database would read the number's digits as a time; write a time or a string")
	}
	return value, nil
}

func (d *dialect) formatTime(t time.Time, c column) (any, error) {
	switch {
	case t.UTC().Year() < 0 || t.UTC().Year() > 9999:
		return nil, errors.New("the year is not between 0 and 9999")
	case c.kind == integer || c.kind == decimal || c.kind == float:
		return nil, errors.New("a time is no number; convert it, or use a column of type DATETIME")
	case c.kind == date:
		return t.Format(time.DateOnly), nil
	case c.kind == instant && d.isMySQL:
		t = t.Truncate(time.Microsecond)
	}
	return t.UTC().Format("2006-01-02 15:04:05.999999999"), nil
}

var (
	canonicalUUID  = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
	canonicalClock = regexp.MustCompile(`^\d\d:\d\d:\d\d(\.\d*[1-9])?$`)
)

// holds reports whether a column stores a plain value, whose argument is arg, in a form that it gives to no other
// value of the same type. A key must be held, because the database compares keys only after it has converted them.
func (c column) holds(value, arg any) bool {
	if t, ok := value.(time.Time); ok && (c.kind == instant || c.kind == date) {
		unit := 24 * time.Hour
		if c.kind == instant {
			unit = time.Duration(math.Pow10(9 - c.size))
		}
		return t.Truncate(unit).Equal(t)
	}
	switch v := arg.(type) {
	case int64, uint64:
		return c.kind == integer || c.kind == decimal || c.kind == numeric || c.kind == unconverted
	case float64:
		return c.kind == float && c.size == 0 || c.kind == numeric || c.kind == unconverted
	case []byte:
		return c.kind == blob && c.hasRoom(len(v)) || c.kind == paddedBlob && len(v) == c.size || c.kind == unconverted
	case string:
		return c.holdsText(v)
	}
	return false
}

func (c column) hasRoom(length int) bool { return c.size == 0 || length <= c.size }

func (c column) holdsText(s string) bool {
	switch c.kind {
	case text: // spaces beyond the size are cut off without an error
		return c.hasRoom(utf8.RuneCountInString(s))
	case paddedText:
		return !strings.HasSuffix(s, " ") && c.hasRoom(utf8.RuneCountInString(s))
	case clock:
		_, fraction, _ := strings.Cut(s, ".")
		return canonicalClock.MatchString(s) && len(fraction) <= c.size
	case label:
		return strings.Contains(c.typeName, "'"+strings.ReplaceAll(s, "'", "''")+"'")
	case uuid:
		return canonicalUUID.MatchString(s)
	case numeric:
		_, err := strconv.ParseFloat(strings.TrimSpace(s), 64)
		return errors.Is(err, strconv.ErrSyntax)
	}
	return c.kind == unconverted
}
