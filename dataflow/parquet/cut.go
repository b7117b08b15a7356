package parquet

import (
	"encoding/binary"
	"io"

	"github.com/cespare/xxhash/v2"
	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// A cutter is the [container.Cutter] of Parquet. Its prefixes count rows. A join encodes small row groups again, so the
// checksum cannot be of a file's bytes. It is the sum of a hash for each cell, which covers its row, column and values.
type cutter struct{ codec compress.Codec }

func (cutter) Extend(p container.Prefix, piece *io.SectionReader) (_ container.Prefix, err error) {
	defer recoverDamage(&err)
	f, err := openFooter(piece)
	if err != nil {
		return p, err
	}
	return extendPrefix(p, f, f.NumRows()), nil
}

func (c cutter) Cut(out io.Writer, file *io.SectionReader, _ text.Format, want container.Prefix) (err error) {
	defer recoverDamage(&err)
	f, err := openFooter(file)
	if err != nil {
		return err
	}
	if extendPrefix(container.Prefix{}, f, want.Length) != want {
		return container.ErrPrefix
	}

	w, left := layoutOf(f, c.codec).newFile(out), want.Length
	for i, g := range f.Metadata().RowGroups {
		if g.NumRows > left {
			rest := w.newBuffer(nil)
			rest.addRows(w.leaves, f.RowGroups()[i], i, left)
			w.addGroup(rest)
			break
		}
		w.copyGroup(f, g)
		left -= g.NumRows
	}
	return w.close()
}

// extendPrefix adds the first rows of a file to a prefix, or all if it has fewer.
func extendPrefix(p container.Prefix, f *pq.File, rows int64) container.Prefix {
	var c cursor
	defer c.close()
	leaves := rootOf(f).appendLeaves(nil)
	for i, group := range f.RowGroups() {
		n := min(rows, group.NumRows())
		for _, leaf := range leaves {
			c.node = leaf
			c.open(group, i)
			p.Sum += sumCells(&c, p.Length, n)
		}
		p.Length += n
		rows -= n
	}
	return p
}

// sumCells returns the checksum of a cursor's next rows, given the number of the first.
func sumCells(c *cursor, first, rows int64) (sum uint64) {
	le := binary.LittleEndian
	cell := le.AppendUint32(nil, uint32(c.node.Index()))
	column := len(cell)
	for row := first; row < first+rows; row++ {
		cell = le.AppendUint64(cell[:column], uint64(row))
		for more := true; more; more = c.continues(1) {
			v := c.peek()
			cell = v.AppendBytes(append(cell, byte(v.DefinitionLevel()), byte(v.RepetitionLevel())))
			c.next++
		}
		sum += xxhash.Sum64(cell)
	}
	return sum
}
