package parquet

import (
	"io"
	"math"

	pq "github.com/parquet-go/parquet-go"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
)

// Sizes of row groups, in bytes before compression. Large groups are copied as they are. Small ones are decoded and
// merged, because each costs readers a request for each column.
const (
	largeGroup  = 1 << 20
	mergedGroup = 8 << 20
)

// join writes the rows of pieces as one file. It takes the schema from the pieces.
func (e *encoder) join(out io.Writer, pieces []*io.SectionReader) (err error) {
	if len(pieces) == 1 {
		return container.Copy(out, pieces[0])
	}
	defer recoverDamage(&err)
	var w *fileWriter
	var merged *buffer
	for _, piece := range pieces {
		f, err := openFooter(piece)
		if err != nil {
			return err
		}
		if w == nil {
			w = layoutOf(f, e.codec).newFile(out)
			merged = w.newBuffer(nil)
		}
		for i, g := range f.Metadata().RowGroups {
			if g.TotalByteSize >= largeGroup || g.NumRows >= largeGroup/8 {
				w.addGroup(merged)
				w.copyGroup(f, g)
				continue
			}
			merged.addRows(w.leaves, f.RowGroups()[i], i, g.NumRows)
			if merged.Size() >= mergedGroup {
				w.addGroup(merged)
			}
		}
	}
	w.addGroup(merged)
	return w.close()
}

// addRows adds the first rows of the row group with an index in a file of the same layout.
func (b *buffer) addRows(leaves []*node, group pq.RowGroup, index int, rows int64) {
	var c cursor
	defer c.close()
	for i, n := range leaves {
		c.node = n
		c.open(group, index)
		for range rows {
			for more := true; more; more = c.continues(1) {
				b.vectors[i].addValue(c.peek())
				c.next++
			}
		}
	}
	b.rows += int(rows)
}

func (v *vector) addValue(value *pq.Value) {
	v.addLevels(byte(value.DefinitionLevel()), byte(value.RepetitionLevel()))
	n := uint64(0)
	switch {
	case value.IsNull():
		return
	case v.hasBytes():
		v.bytes, n = append(v.bytes, value.ByteArray()...), uint64(len(value.ByteArray()))
	case v.kind == pq.Double:
		n = math.Float64bits(value.Double())
	case v.kind == pq.Float:
		n = uint64(math.Float32bits(value.Float()))
	case v.kind != pq.Boolean:
		n = uint64(integerOf(value, false)) // an extended sign keeps the order of unsigned numbers, too
	case value.Boolean():
		n = 1
	}
	v.numbers = append(v.numbers, n)
}
