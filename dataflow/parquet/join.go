package parquet

import (
	"io"
	"slices"

	pq "github.com/parquet-go/parquet-go"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
)

// Sizes of row groups, in bytes before compression. Large groups are copied as they are. Small ones are decoded and
// merged, because each costs readers a request for each column.
const (
	largeGroup  = 2 << 20
	mergedGroup = 16 << 20
)

// join writes the rows of pieces as one file. It takes the schema from the pieces.
func (e *encoder) join(out io.Writer, pieces []*io.SectionReader) error {
	if len(pieces) == 1 {
		return container.Copy(out, pieces[0])
	}
	var j joiner
	for _, piece := range pieces {
		f, err := pq.OpenFile(piece, piece.Size())
		if err != nil {
			return err
		}
		if j.file == nil {
			j.file = e.newWriter(out, f.Schema())
		}
		for i, group := range f.RowGroups() {
			if err := j.add(group, f.Metadata().RowGroups[i].TotalByteSize); err != nil {
				return err
			}
		}
	}
	return j.file.Close()
}

// A joiner adds row groups to a file.
type joiner struct {
	file   *pq.Writer
	merged int64 // bytes in the open row group
	values []pq.Value
}

func (j *joiner) add(group pq.RowGroup, size int64) error {
	if size >= largeGroup {
		j.merged = 0
		_, err := j.file.WriteRowGroup(group)
		return err
	}
	for i, chunk := range group.ColumnChunks() {
		if err := j.addColumn(j.file.ColumnWriters()[i], chunk); err != nil {
			return err
		}
	}
	if j.merged += size; j.merged < mergedGroup {
		return nil
	}
	j.merged = 0
	return j.file.Flush()
}

// addColumn relies on pages that have whole rows, as those of pieces do.
func (j *joiner) addColumn(out *pq.ColumnWriter, chunk pq.ColumnChunk) error {
	pages := chunk.Pages()
	defer pages.Close()
	for {
		page, err := pages.ReadPage()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		j.values = slices.Grow(j.values[:0], int(page.NumValues()))[:page.NumValues()]
		for in, rest := page.Values(), j.values; len(rest) > 0; {
			n, err := in.ReadValues(rest)
			if rest = rest[n:]; err != nil && len(rest) > 0 {
				return err
			}
		}
		if _, err := out.WriteRowValues(j.values); err != nil {
			return err
		}
		pq.Release(page)
	}
}
