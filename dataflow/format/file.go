package format

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A File is a format of whole files with records of type T, such as the objects of a bucket. [JSONLines], [CSVFile],
// [Lines], [Delimited], [JSONValues], [JSONElements], [AccessLog], [W3CLog] and parquet.Format return one.
type File[T any] container.Handle

// JSONLines returns the format of files with one value of [JSON] in each line. Blank lines are skipped.
func JSONLines[T any]() File[T] {
	return File[T](jsonLines(reflect.TypeFor[T]()))
}

func jsonLines(record reflect.Type) container.Handle {
	f := newJSON(record)
	f.decoder.Caller = plaintext.Format
	return lines.Format(lines.Codec{
		Extension: ".jsonl", CannotWrite: f.CheckAppend(), Columns: plaintext.MemberNames(record),
		Append: func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			return f.append(dst, reflect.NewAt(record, p).Interface())
		},
		Decode: f.decoder.DecodeLine, Start: f.Start,
	})
}

// CSVFile returns the format of CSV files that begin with the names of their columns. Fields take their columns as in
// file.ReadCSV, and without [Delimiter] the header shows the separator. Quoted columns may have line ends.
func CSVFile[T any](options ...CSVOption) File[T] {
	return File[T](csvFile(reflect.TypeFor[T](), options))
}

func csvFile(record reflect.Type, options []CSVOption) container.Handle {
	f := newCSV(record, options)
	rows := f.rows
	rows.NoHeader, rows.Comma = false, f.delimiter
	c := lines.Codec{
		Extension: ".csv", CannotWrite: f.encodeErr, CannotRead: f.decodeErr, Start: f.Start,
		Append: func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			return f.append(dst, reflect.NewAt(record, p).Interface())
		},
		NewCSV: func() *plaintext.CSVDecoder { return plaintext.NewCSVDecoder(record, f.columns, rows) },
	}
	if f.encodeErr == nil {
		columns, _ := plaintext.ColumnsToWrite(record) // encodeErr has the error
		c.Header, c.Columns = f.encoder.AppendHeader(nil), plaintext.ColumnNames(columns)
	}
	if bytes.ContainsRune(c.Header, '\n') {
		c.CannotWrite = errors.New("the name of a column has a line end; change its csv tag")
	}
	return lines.Format(c)
}

// Lines returns the format of files with one record in each line, such as Lines(Text(), ".txt"). Their names end in
// the extension. A record whose encoding would not stay one line is refused. With [CSV], empty rows are treated
// as in file.ReadCSV.
func Lines[T any](f Format[T], extension string) File[T] {
	return File[T](linesOf(codecOf(f, extension), csvOf(f)))
}

// linesOf returns the format of files with one record of a codec in each line. Rows of CSV without content are
// skipped, as in file.ReadCSV.
func linesOf(c lines.Codec, rows *csvFormat) container.Handle {
	c.ChecksLines = true
	if rows != nil {
		c.NewCSV = rows.newDecoder
		decode := c.Decode
		c.Decode = func(data []byte, p unsafe.Pointer) (bool, error) {
			ok, err := decode(data, p)
			if err == errEmptyRow {
				return false, nil
			}
			return ok, err
		}
	}
	return lines.Format(c)
}

// Delimited returns the format of files in which each record follows its length as a varint, as in streams of
// protobuf. It suits binary formats, such as those of module dataflow/registry. Names end in the extension.
func Delimited[T any](f Format[T], extension string) File[T] {
	return File[T](lines.Delimited(codecOf(f, extension)))
}

func codecOf[T any](f Format[T], extension string) lines.Codec {
	c := describe(f, extension)
	c.Append = func(dst []byte, p unsafe.Pointer) ([]byte, error) { return f.Append(dst, (*T)(p)) }
	c.Decode = func(data []byte, p unsafe.Pointer) (bool, error) { return true, f.Decode(data, (*T)(p)) }
	return c
}

var extensionPattern = regexp.MustCompile(`^\.\w+$`)

// describe returns the codec of a format without its functions for records.
func describe(f any, extension string) lines.Codec {
	c := lines.Codec{Extension: extension}
	if checker, ok := operator.As[Checker](f); ok {
		c.CannotWrite, c.CannotRead = checker.CheckAppend(), checker.CheckDecode()
	}
	c.Start = func(ctx context.Context, site operator.Site) error { return operator.RoleFormat.Start(ctx, site, f) }
	c.Checker, _ = operator.As[operator.Checker](f)
	if j, ok := operator.As[*jsonFormat](f); ok {
		c.Columns = plaintext.MemberNames(j.record)
	}
	var err error
	if f == nil {
		err = errors.New("the format is nil")
	} else if !extensionPattern.MatchString(extension) {
		err = fmt.Errorf("%q is not the extension of a file; want one like \".txt\"", extension)
	}
	c.CannotWrite, c.CannotRead = errors.Join(c.CannotWrite, err), errors.Join(c.CannotRead, err)
	return c
}
