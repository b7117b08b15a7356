package parquet

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"time"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	meta "github.com/parquet-go/parquet-go/format"
)

// The library has the schemas, encodings, codecs and metadata, and this package puts files together from them. The
// library's writer takes columns only value by value, at twice the cost, and encodes row groups again to join them.

// A layout is what the files of one type of records have in common.
type layout struct {
	footer  meta.FileMetaData // without rows
	leaves  []*node
	columns []column
	codec   compress.Codec
}

// A column is a leaf of a schema that is written.
type column struct {
	levels
	kind pq.Kind
}

// newLayout returns the layout of a schema. Durations has the unit of each column with durations, and 0 for others.
func newLayout(root pq.Node, durations []time.Duration, codec compress.Codec) (*layout, error) {
	var empty bytes.Buffer
	if err := pq.NewWriter(&empty, pq.NewSchema("schema", root)).Close(); err != nil {
		return nil, err
	}
	f, err := openFooter(io.NewSectionReader(bytes.NewReader(empty.Bytes()), 0, int64(empty.Len())))
	if err != nil {
		return nil, err
	}
	l := layoutOf(f, codec)
	if slices.ContainsFunc(durations, isUnit) {
		tree := rootOf(f)
		for i, n := range tree.appendLeaves(nil) {
			n.unit = cmp.Or(durations[i], n.unit)
		}
		l.footer.KeyValueMetadata = append(l.footer.KeyValueMetadata, arrowSchema(tree))
	}
	return l, nil
}

// layoutOf returns the layout of a file that this package has written.
func layoutOf(f *pq.File, codec compress.Codec) *layout {
	l := &layout{footer: *f.Metadata(), leaves: rootOf(f).appendLeaves(nil), codec: codec}
	l.footer.NumRows, l.footer.RowGroups = 0, nil
	for _, n := range l.leaves {
		at := levels{byte(n.MaxDefinitionLevel()), byte(n.MaxRepetitionLevel())}
		l.columns = append(l.columns, column{at, n.Type().Kind()})
	}
	return l
}

// A fileWriter writes a file, row group by row group. After an error it writes nothing, and close returns the error.
type fileWriter struct {
	*layout
	out    io.Writer
	offset int64
	groups []meta.RowGroup
	err    error
}

func (l *layout) newFile(out io.Writer) *fileWriter {
	w := &fileWriter{layout: l, out: out}
	w.write([]byte(magic))
	return w
}

func (w *fileWriter) write(b []byte) {
	if w.err == nil {
		_, w.err = w.out.Write(b)
		w.offset += int64(len(b))
	}
}

// writeThrift writes metadata, and returns its size.
func (w *fileWriter) writeThrift(v any) int {
	b, err := thrift.Marshal(new(thrift.CompactProtocol), v)
	w.fail(err)
	w.write(b)
	return len(b)
}

func (w *fileWriter) fail(err error) { w.err = cmp.Or(w.err, err) }

// addGroup writes the rows of a buffer, and empties it.
func (w *fileWriter) addGroup(b *buffer) {
	if b.rows == 0 {
		return
	}
	g := meta.RowGroup{NumRows: int64(b.rows), FileOffset: w.offset}
	pages := pageWriters.Get().(*pageWriter)
	defer pageWriters.Put(pages)
	for i := range b.vectors {
		chunk := pages.writeChunk(w, w.leaves[i], &b.vectors[i])
		g.Columns = append(g.Columns, meta.ColumnChunk{MetaData: chunk})
		g.TotalByteSize += chunk.TotalUncompressedSize
	}
	g.TotalCompressedSize = w.offset - g.FileOffset
	w.groups = append(w.groups, g)
	b.reset()
}

// copyGroup copies a row group of a file with the same layout.
func (w *fileWriter) copyGroup(from *pq.File, g meta.RowGroup) {
	if w.err != nil {
		return
	}
	shift := w.offset - g.FileOffset
	n, err := io.Copy(w.out, io.NewSectionReader(from, g.FileOffset, g.TotalCompressedSize))
	w.fail(err)
	if n < g.TotalCompressedSize {
		w.fail(fmt.Errorf("copy a row group: %w", io.ErrUnexpectedEOF))
	}
	w.offset, g.FileOffset = w.offset+n, w.offset
	for i := range g.Columns {
		m := &g.Columns[i].MetaData
		m.DataPageOffset += shift
		if m.DictionaryPageOffset != 0 {
			m.DictionaryPageOffset += shift
		}
	}
	w.groups = append(w.groups, g)
}

// close writes the footer.
func (w *fileWriter) close() error {
	footer := w.footer
	for i := range w.groups {
		w.groups[i].Ordinal = int16(i)
		footer.NumRows += w.groups[i].NumRows
	}
	footer.RowGroups = w.groups
	size := w.writeThrift(&footer)
	w.write(append(binary.LittleEndian.AppendUint32(nil, uint32(size)), magic...))
	return w.err
}
