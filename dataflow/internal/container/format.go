// Package container has what connectors share that read and write whole files of records, in directories or in
// object stores.
//
//   - A [Format] encodes and decodes such files.
//   - A [Spool] collects the records of many partitions within a limit of memory.
//   - A [Source] reads the files of a [Store].
//
// Records are passed by their addresses, and must be of the type that the format was made for.
package container

import (
	"context"
	"errors"
	"io"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Format encodes and decodes files with records of one type. Several goroutines may use it at the same time.
//
// Files are written in two steps. A [Buffer] collects records and writes them as a piece, and Join makes a file of
// pieces. So a writer needs no encoder for each open file, and a file can be finished by another process.
type Format struct {
	Extension string // of the files' names, such as ".csv"
	IsBinary  bool   // files must not be compressed as a whole
	// Start, if not nil, is called at the start of each attempt.
	Start func(context.Context, operator.Site) error
	// Checker, if not nil, takes part in the checks of a start.
	Checker operator.Checker

	CannotWrite   error    // why no record can be written, or nil
	WriteWarnings []string // about the type of the records, for the graph
	Columns       []string // of written files, as far as the type shows their names
	NewBuffer     func() Buffer
	// Join writes the records of one or more pieces, in order. The result is a file, and also a piece. The pieces
	// have the same type of records, which may be that of an earlier version of the flow.
	Join func(w io.Writer, pieces []*io.SectionReader) error
	// Append, if not nil, encodes a record. A file then is the line Header, unless that is nil, and such records.
	Append func(dst []byte, record unsafe.Pointer) ([]byte, error)
	Header []byte
	// Cutter undoes the end of a join.
	Cutter Cutter
	// WriteBytes is the memory that writing or joining a piece needs besides the records.
	WriteBytes int64

	CannotRead   error    // why no record can be read, or nil
	ReadWarnings []string // as WriteWarnings
	// Open returns a decoder that starts at a position.
	Open func(f *io.SectionReader, at Position) (Decoder, error)
	// Sections returns the number of parts of a file that can be read independently. It is nil if files have none.
	Sections func(f *io.SectionReader) (int, error)
	// ReadBytes is the usual memory of a decoder.
	ReadBytes int64

	// Dynamic, if not nil, returns the same format for columns that are known only at run time. It writes structs of
	// a type. It reads some columns into a []any of their number: nil, bool, int64, float32, float64, json.Number,
	// string, []byte, time.Time, dynamic.Clock, time.Duration, and []any and map[string]any of these.
	Dynamic func(written reflect.Type, read []string) *Format
	// Describe, if not nil, returns the columns of a file, with types of PostgreSQL such as int8 and text[]. A column
	// that is always null has the type "".
	Describe func(f *io.SectionReader) (names, types []string, err error)
}

// A Buffer collects records in memory.
type Buffer interface {
	// Add copies a record. After an error the buffer is as before, and the record must be refused.
	Add(record unsafe.Pointer) error
	// Size returns the bytes of the records, and of the buffer itself.
	Size() int
	// WritePiece writes the records, and empties the buffer.
	WritePiece(w io.Writer) error
}

// A BatchBuffer is a Buffer that takes several records faster than one after the other.
type BatchBuffer interface {
	// AddAll copies n records that are size bytes apart. If Add would refuse one, it copies none and returns false.
	AddAll(first unsafe.Pointer, size uintptr, n int) bool
}

// A Position is a place between two records of a file. Checkpoints contain it.
type Position struct {
	Section int `json:"section,omitempty"`
	// End is the section before which reading ends, or 0 for the end of the file.
	End int `json:"end,omitempty"`
	// Row is the number of lines or rows before the position, within the section.
	Row int64 `json:"row"`
	// Byte is the offset in the decompressed text, for formats that have lines.
	Byte int64 `json:"byte,omitempty"`
	// InArray says that Byte is behind an element of an array of JSON.
	InArray bool `json:"inArray,omitempty"`
}

// A Decoder reads the records of a file.
type Decoder interface {
	// Next sets a record, which is zero, to the next one. It returns io.EOF at the end, and a [BadRecord] if it can
	// go on. After other errors only Close may be called.
	Next(record unsafe.Pointer) error
	// Position returns the position behind the latest record, whether good or bad.
	Position() Position
	// Origin returns the place of the latest record, without the name of the file.
	Origin() operator.Origin
	// Reopening is that of [operator.Reopener].
	Reopening() int64
	Close() error
}

// A BadRecord is the error for one record that cannot be decoded or encoded.
type BadRecord struct{ Err error }

// Error returns the cause.
func (b BadRecord) Error() string { return b.Err.Error() }

// Unwrap returns the cause.
func (b BadRecord) Unwrap() error { return b.Err }

// Blame returns the error of a format as that of one record, unless a service has failed.
func Blame(err error) error {
	if operator.IsPermanent(err) || operator.IsUnavailable(err) {
		return err
	}
	return BadRecord{err}
}

// IsBadRecord reports whether an error concerns only one record.
func IsBadRecord(err error) bool {
	_, ok := errors.AsType[BadRecord](err)
	return ok
}

// A Handle hides a Format in the exported type format.File.
type Handle struct{ format *Format }

// HandleOf returns the handle of a format.
func HandleOf(f *Format) Handle { return Handle{f} }

// Format returns the format. That of the zero Handle can neither read nor write.
func (h Handle) Format() *Format {
	if h.format == nil {
		err := errors.New("the format is missing; use one such as format.JSONLines or parquet.Format")
		return &Format{CannotRead: err, CannotWrite: err}
	}
	return h.format
}
