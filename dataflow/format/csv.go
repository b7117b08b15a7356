package format

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"reflect"
	"sync"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// CSV returns the format of single CSV rows without a header. The columns are the fields of the
// struct T in order. Fields and tags are as in file.ReadCSV. A line end after the row is ignored.
func CSV[T any](options ...CSVOption) Format[T] {
	return &typedFormat[T]{format: newCSV(reflect.TypeFor[T](), options), clears: true}
}

func newCSV(record reflect.Type, options []CSVOption) *csvFormat {
	f := &csvFormat{
		record: record, rows: plaintext.CSV{NoHeader: true, MultiLine: true, Caller: plaintext.Format},
	}
	var mistakes []error
	for _, o := range options {
		if o == nil {
			mistakes = append(mistakes, errors.New("an option of the format is nil"))
			continue
		}
		mistakes = append(mistakes, o(&f.rows))
	}

	f.delimiter, f.rows.Comma = f.rows.Comma, cmp.Or(f.rows.Comma, ',')
	invalid := errors.Join(mistakes...)

	var err error
	f.columns, err = plaintext.ColumnsToRead(record)
	f.decodeErr = errors.Join(invalid, err)
	columns, err := plaintext.ColumnsToWrite(record)
	f.encodeErr = errors.Join(invalid, err)
	if len(f.rows.Nulls) > 0 {
		f.encodeErr = errors.Join(f.encodeErr, wrapOption("Null", plaintext.CheckNull(f.rows.Nulls[0], f.rows.Comma)))
	}
	f.encoder = plaintext.NewCSVEncoder(columns, f.rows)
	return f
}

type csvFormat struct {
	record    reflect.Type
	rows      plaintext.CSV
	delimiter rune // of the option, or 0
	columns   []plaintext.Column
	decoders  sync.Pool // of *plaintext.CSVDecoder, which cache strings and layouts of times
	encoder   *plaintext.CSVEncoder
	decodeErr error // why records cannot be decoded
	encodeErr error // why records cannot be encoded
}

var errEmptyRow = errors.New("the row is empty")

// csvOf returns the format that [CSV] has returned, or nil for others.
func csvOf(format any) (rows *csvFormat) {
	if f, ok := format.(interface{ untyped() untypedFormat }); ok {
		rows, _ = f.untyped().(*csvFormat)
	}
	return rows
}

func (f *csvFormat) newDecoder() *plaintext.CSVDecoder {
	return plaintext.NewCSVDecoder(f.record, f.columns, f.rows)
}

// Start warns of values in the records that have no column.
func (f *csvFormat) Start(_ context.Context, site operator.Site) error {
	for _, text := range plaintext.CSVWarnings(f.record) {
		if site.Log != nil {
			site.Log.Warn(text)
		}
	}
	return nil
}

func (f *csvFormat) CheckAppend() error { return f.encodeErr }
func (f *csvFormat) CheckDecode() error { return f.decodeErr }

func (f *csvFormat) append(dst []byte, v any) ([]byte, error) {
	if f.encodeErr != nil {
		return dst, f.encodeErr
	}
	return f.encoder.Append(dst, v)
}

func (f *csvFormat) decode(data []byte, record unsafe.Pointer) error {
	if f.decodeErr != nil {
		return f.decodeErr
	}
	data = bytes.TrimSuffix(bytes.TrimSuffix(data, []byte{'\n'}), []byte{'\r'})
	d, _ := f.decoders.Get().(*plaintext.CSVDecoder)
	if d == nil {
		d = f.newDecoder()
	}
	defer f.decoders.Put(d)
	if d.HasLineEnd(data) {
		return errors.New("there is a line end within the row, which is not between quotes; write each row as a " +
			"record of its own")
	}

	ok, err := d.Decode(data, record)
	if err == nil && !ok {
		return errEmptyRow
	}

	return err
}
