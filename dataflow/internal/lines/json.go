package lines

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// JSON describes files whose records are JSON values, wherever their lines end.
type JSON struct {
	// InArrays says that the records are the elements of arrays: those of the member Array in each outermost object or,
	// if Array is empty, the outermost ones.
	InArrays bool
	Array    string
	Skipped  []string // an object that has one of these members needs no array

	Decode func(value []byte, record unsafe.Pointer) error
}

// A jsonDecoder reads the records of [JSON].
type jsonDecoder struct {
	*JSON
	jsonScanner
	format text.Format
	at     container.Position // behind the latest record
	origin operator.Origin    // of the latest record
}

// Open implements the field Open of a [container.Format].
func (j *JSON) Open(f *io.SectionReader, at container.Position) (container.Decoder, error) {
	format, err := sniff(f)
	if err != nil {
		return nil, err
	}
	d := &jsonDecoder{JSON: j, format: format, at: at, jsonScanner: jsonScanner{base: at.Byte, start: at.Byte}}
	if format == text.PlainFormat {
		d.in, err = openText(f, format, at.Byte)
	} else {
		d.in, err = openNested(f, format, at.Byte)
	}
	if err != nil {
		return nil, err
	}
	return d, nil
}

// openNested is openText for text that may be compressed twice, as when Firehose compresses the gzip of CloudWatch.
func openNested(f *io.SectionReader, format text.Format, at int64) (text.Input, error) {
	outer, err := openText(f, format, 0)
	if err != nil {
		return nil, err
	}
	r, inner := bufio.NewReader(inputReader{outer}), text.PlainFormat
	head, err := r.Peek(2)
	if format, _ := text.Sniff(head); format == text.GzipFormat {
		inner = format
	}
	var in text.Input
	if err == nil || err == io.EOF {
		in, err = text.Decompress(r, inner, outer)
	}
	if err == nil {
		err = text.Discard(context.Background(), in, at)
	}
	if err != nil {
		return nil, errors.Join(err, outer.Close())
	}
	return in, nil
}

type inputReader struct{ text.Input }

func (r inputReader) Read(p []byte) (int, error) { return r.ReadContext(context.Background(), p) }

func (d *jsonDecoder) Next(record unsafe.Pointer) error {
	i := d.at.Byte
	if i == 0 && d.byteAt(0) == 0xef && d.byteAt(1) == 0xbb && d.byteAt(2) == 0xbf {
		i = int64(len(text.ByteOrderMark))
	}
	if d.InArrays {
		return d.nextElement(i, record)
	}
	return d.nextValue(i, record)
}

// beginRecord skips white space, and returns the offset at which a record may begin.
func (d *jsonDecoder) beginRecord(i int64) int64 {
	i = d.skipSpace(i)
	d.begin(i)
	d.origin = operator.Origin{Offset: i}
	return i
}

// endRecord moves behind a record, which is bad if there is a cause.
func (d *jsonDecoder) endRecord(to int64, inArray bool, cause error) error {
	d.origin.Raw, _ = d.value(to)
	d.at.Byte, d.at.Row, d.at.InArray = to, d.at.Row+1, inArray
	if cause == nil {
		return nil
	}
	return container.BadRecord{Err: operator.Errorf("record %d, byte %d: %.120q: %w", d.at.Row, d.origin.Offset,
		operator.Private(d.origin.Raw), cause)}
}

// decode decodes the current value, which ends at an offset. IsDamaged says that it is not JSON.
func (d *jsonDecoder) decode(to int64, record unsafe.Pointer) (isDamaged bool, err error) {
	value, isWhole := d.value(to)
	if !isWhole {
		return false, errTooLong
	}
	err = d.Decode(value, record)
	return err != nil && !json.Valid(value), err
}

var errNotClosed = errors.New("the value is cut off, or its brackets or quotes do not match")

func (d *jsonDecoder) nextValue(i int64, record unsafe.Pointer) error {
	if i = d.beginRecord(i); d.byteAt(i) == end {
		return d.err
	}
	isScalar := !isOneOf(d.byteAt(i), `{["`)
	to, isClosed := d.scan(i, false)
	isDamaged, cause := true, errNotClosed
	if isClosed {
		isDamaged, cause = d.decode(to, record)
	}
	if isDamaged {
		to = d.skipDamage(to)
	}
	if d.failure() != nil && (isDamaged || isScalar && d.byteAt(to) == end) { // more text might move its end
		return d.failure()
	}
	return d.endRecord(to, false, cause)
}

func (d *jsonDecoder) nextElement(i int64, record unsafe.Pointer) (err error) {
	if d.at.InArray {
		if i = d.skipSpace(i); d.byteAt(i) == ',' {
			return d.element(i+1, record)
		}
		i, err = d.leaveArray(i)
	}
	for err == nil {
		if i, err = d.enterArray(i); err != nil {
			break
		}
		if i = d.skipSpace(i); d.byteAt(i) != ']' {
			return d.element(i, record)
		}
		i, err = d.leaveArray(i)
	}
	return err
}

// element reads an element. A damaged one is a bad record only if it shows where the next one begins.
func (d *jsonDecoder) element(i int64, record unsafe.Pointer) error {
	to, isClosed := d.scan(d.beginRecord(i), false)
	if next := d.peekSpace(to); !isClosed || !isOneOf(d.byteAt(next), ",] \t\r\n") {
		return d.errAt(next, "the end of an element")
	}
	_, cause := d.decode(to, record)
	return d.endRecord(to, true, cause)
}

// enterArray returns the offset behind the opening bracket of the next array of records. An object that lacks the array
// is a bad record, lest a wrong name lose all records in silence.
func (d *jsonDecoder) enterArray(i int64) (_ int64, err error) {
	for {
		switch i = d.beginRecord(i); {
		case d.byteAt(i) == end:
			return i, d.err
		case d.Array == "" && d.byteAt(i) == '[':
			return i + 1, nil
		case d.Array == "":
			return i, d.errAt(i, "an array; for an object, give format.JSONElements the name of its array")
		case d.byteAt(i) != '{':
			return i, d.errAt(i, `an object; for an array, give format.JSONElements the name ""`)
		}
		var found finding
		if i, found, err = d.members(i+1, true); err != nil || found == foundArray {
			return i, err
		}
		if found == foundNothing {
			return i, d.endRecord(i, false, fmt.Errorf("the object has no array %q; correct the name, or leave out such "+
				"objects with format.SkipObjectsWith", d.Array))
		}
	}
}

// leaveArray returns the offset behind the outermost value, given that of the closing bracket of its array.
func (d *jsonDecoder) leaveArray(i int64) (int64, error) {
	if d.byteAt(i) != ']' {
		return i, d.errAt(i, "a comma or the end of the array")
	} else if d.Array == "" {
		return i + 1, nil
	}
	i, found, err := d.members(i+1, false)
	if found == foundArray {
		err = fmt.Errorf("byte %d: the object has the array %q twice", i, d.Array)
	}
	return i, err
}

// A finding is the outcome of the search for the array in an object.
type finding byte

const (
	foundNothing finding = iota
	foundExcuse          // the array is null, or the object needs none
	foundArray
)

// members passes the members of an object, up to the first element of the array or behind the object's end.
func (d *jsonDecoder) members(i int64, isFirst bool) (_ int64, found finding, _ error) {
	for ; ; isFirst = false {
		if i = d.skipSpace(i); d.byteAt(i) == '}' {
			return i + 1, found, nil
		} else if !isFirst && d.byteAt(i) != ',' {
			return i, found, d.errAt(i, "a comma or the end of the object")
		} else if !isFirst {
			i = d.skipSpace(i + 1)
		}
		var name string
		if d.byteAt(i) != '"' {
			return i, found, d.errAt(i, "the name of a member")
		}
		to, _ := d.scan(i, true)
		if json.Unmarshal(d.buf[i-d.base:to-d.base], &name) != nil {
			return i, found, d.errAt(to, "the end of a name")
		}
		if i = d.skipSpace(to); d.byteAt(i) != ':' {
			return i, found, d.errAt(i, "a colon")
		}
		switch i = d.skipSpace(i + 1); {
		case name == d.Array && d.byteAt(i) == '[':
			return i + 1, foundArray, nil
		case name == d.Array && d.byteAt(i) == 'n', slices.Contains(d.Skipped, name):
			found = foundExcuse
		}
		var isClosed bool
		if i, isClosed = d.scan(i, false); !isClosed {
			return i, found, d.errAt(i, "the end of a member")
		}
	}
}

// errAt returns the error for a text that lacks something at an offset.
func (d *jsonDecoder) errAt(i int64, want string) error {
	if d.byteAt(i) == end {
		return cmp.Or(d.failure(), fmt.Errorf("byte %d: the JSON is cut off", i))
	}
	return fmt.Errorf("byte %d: want %s", i, want)
}

// Reopening returns the bytes that must be decompressed again.
func (d *jsonDecoder) Reopening() int64 {
	if d.format == text.PlainFormat {
		return 0
	}
	return d.at.Byte
}

func (d *jsonDecoder) Position() container.Position { return d.at }
func (d *jsonDecoder) Origin() operator.Origin      { return d.origin }
func (d *jsonDecoder) Close() error                 { return d.in.Close() }
