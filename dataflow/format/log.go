package format

import (
	"cmp"
	"errors"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
)

// AccessLog returns the format of logs whose columns are separated by spaces, and may stand in quotes or in square
// brackets, as in the access logs of AWS's load balancers, S3, Apache and nginx. Escapes stay as they are. The format
// cannot be written.
//
// The columns are the fields of the struct T in order, with the types and tags of [CSV]. Further columns are ignored,
// and a line may end before fields that are tagged optional. A missing value is "-". The options are [Null], [TimeZone]
// and [Decimal].
func AccessLog[T any](options ...CSVOption) File[T] {
	return File[T](logFile(reflect.TypeFor[T](), options, false))
}

// W3CLog is like [AccessLog] for the extended log format of the W3C, which CloudFront and IIS write. Fields take their
// columns by name from the line that begins with #Fields, and tabs may separate the columns. A field with the tag
// csv:"date time" gets these two columns as one.
func W3CLog[T any](options ...CSVOption) File[T] {
	return File[T](logFile(reflect.TypeFor[T](), options, true))
}

func logFile(record reflect.Type, options []CSVOption, hasHeader bool) container.Handle {
	f := newCSV(record, append([]CSVOption{Null("-"), Decimal('.')}, options...))
	c := f.rows
	c.NoHeader = !hasHeader
	var invalid error
	if f.delimiter != 0 || c.Quotes != 0 || c.Repeats != 0 || c.EscapeFormulas {
		invalid = errors.New("the formats of logs take only the options format.Null, TimeZone and Decimal")
	}
	return lines.Format(lines.Codec{
		Extension: ".log", CannotRead: cmp.Or(f.decodeErr, invalid),
		CannotWrite: errors.New("the formats of logs can only be read; write with format.CSVFile"),
		NewDecoder:  func() lines.Decoder { return plaintext.NewLogDecoder(record, f.columns, c) },
	})
}
