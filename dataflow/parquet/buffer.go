package parquet

import (
	"errors"
	"io"
	"math"
	"sync"
	"unsafe"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
)

// An encoder writes the files of one type of records. Several goroutines may use it.
type encoder struct {
	columns []column
	shred   shredder
	schema  *pq.Schema
	codec   compress.Codec
	writers sync.Pool // of *pieceWriter, which have buffers for pages
}

func newEncoder(record *shape, codec compress.Codec) (*encoder, error) {
	var w schemaWalk
	root, shred := w.group(record, levels{})
	e := &encoder{columns: w.columns, shred: shred, schema: pq.NewSchema("schema", root), codec: codec}
	return e, errors.Join(w.errs...)
}

// dictionaryBytes is the size of a dictionary above which a column goes on without it.
const dictionaryBytes = 1 << 20

// newWriter writes pages of version 1, which all readers know.
func (e *encoder) newWriter(w io.Writer, schema *pq.Schema) *pq.Writer {
	return pq.NewWriter(w, schema, pq.Compression(e.codec), pq.DataPageVersion(1), pq.DictionaryMaxBytes(dictionaryBytes))
}

// A buffer has the rows of one row group, by column. Unlike a writer of the library it is small while it has few rows,
// and can take back a part of a row.
type buffer struct {
	encoder *encoder
	vectors []vector
	rows    int
}

// A vector has the values of a column.
type vector struct {
	column
	numbers []uint64 // of the values that are present: their bits, or their lengths in bytes
	bytes   []byte
	// The levels of all values. Each slice is empty if the column has only the level 0.
	definitions, repetitions []byte
	rows                     int
}

func (e *encoder) newBuffer() container.Buffer {
	b := &buffer{encoder: e, vectors: make([]vector, len(e.columns))}
	for i, c := range e.columns {
		b.vectors[i].column = c
	}
	return b
}

func (b *buffer) Add(record unsafe.Pointer) error {
	if err := b.encoder.shred(b, record, 0); err != nil {
		for i := range b.vectors {
			for v := &b.vectors[i]; v.rows > b.rows; {
				v.removeLast()
			}
		}
		return err
	}
	b.rows++
	return nil
}

// addAbsent adds a null or an empty list to a range of columns.
func (b *buffer) addAbsent(first, end int, definition, repetition byte) {
	for i := first; i < end; i++ {
		b.vectors[i].addLevels(definition, repetition)
	}
}

func (v *vector) addLevels(definition, repetition byte) {
	if v.definition > 0 {
		v.definitions = append(v.definitions, definition)
	}
	if v.repetition > 0 {
		v.repetitions = append(v.repetitions, repetition)
	}
	if repetition == 0 {
		v.rows++
	}
}

func (v *vector) removeLast() {
	if pop(&v.repetitions) == 0 {
		v.rows--
	}
	if pop(&v.definitions) < v.definition {
		return
	}
	if size := pop(&v.numbers); v.kind == pq.ByteArray || v.kind == pq.FixedLenByteArray {
		v.bytes = v.bytes[:len(v.bytes)-int(size)]
	}
}

// pop removes the last element of a slice and returns it, or returns 0.
func pop[N integer](s *[]N) (last N) {
	if n := len(*s) - 1; n >= 0 {
		last, *s = (*s)[n], (*s)[:n]
	}
	return last
}

func (b *buffer) Size() (size int) {
	for i := range b.vectors {
		v := &b.vectors[i]
		size += int(unsafe.Sizeof(*v)) + 8*len(v.numbers) + len(v.bytes) + len(v.definitions) + len(v.repetitions)
	}
	return size
}

// A pieceWriter is what is needed to write a buffer.
type pieceWriter struct {
	file   *pq.Writer
	values []pq.Value
}

// WritePiece writes a file with one row group.
func (b *buffer) WritePiece(out io.Writer) error {
	w, _ := b.encoder.writers.Get().(*pieceWriter)
	if w == nil {
		w = &pieceWriter{file: b.encoder.newWriter(nil, b.encoder.schema)}
	}
	w.file.Reset(out)
	for i := range b.vectors {
		v := &b.vectors[i]
		if err := w.writeColumn(i, v); err != nil {
			return err
		}
		*v = vector{v.column, v.numbers[:0], v.bytes[:0], v.definitions[:0], v.repetitions[:0], 0}
	}
	b.rows = 0
	if err := w.file.Close(); err != nil {
		return err
	}
	clear(w.values[:cap(w.values)]) // they point into the buffer
	b.encoder.writers.Put(w)
	return nil
}

// The library gets whole rows, until they have so many values or bytes. It ends pages only between calls.
const (
	callValues = 512
	callBytes  = 256 << 10
)

func (w *pieceWriter) writeColumn(index int, v *vector) error {
	out, values := w.file.ColumnWriters()[index], w.values[:0]
	numbers, bytes, bytesBefore := v.numbers, v.bytes, len(v.bytes)
	for i := range max(len(v.definitions), len(v.numbers)) {
		var definition, repetition byte
		if v.definition > 0 {
			definition = v.definitions[i]
		}
		if v.repetition > 0 {
			repetition = v.repetitions[i]
		}
		if repetition == 0 && (len(values) >= callValues || bytesBefore-len(bytes) >= callBytes) {
			if _, err := out.WriteRowValues(values); err != nil {
				return err
			}
			values, bytesBefore = values[:0], len(bytes)
		}

		var value pq.Value
		if definition == v.definition {
			n := numbers[0]
			switch numbers = numbers[1:]; v.kind {
			case pq.Int64:
				value = pq.Int64Value(int64(n))
			case pq.Double:
				value = pq.DoubleValue(math.Float64frombits(n))
			case pq.ByteArray:
				value, bytes = pq.ByteArrayValue(bytes[:n]), bytes[n:]
			case pq.FixedLenByteArray:
				value, bytes = pq.FixedLenByteArrayValue(bytes[:n]), bytes[n:]
			case pq.Int32:
				value = pq.Int32Value(int32(n))
			case pq.Float:
				value = pq.FloatValue(math.Float32frombits(uint32(n)))
			default:
				value = pq.BooleanValue(n != 0)
			}
		}
		values = append(values, value.Level(int(repetition), int(definition), index))
	}
	w.values = values
	_, err := out.WriteRowValues(values)
	return err
}
