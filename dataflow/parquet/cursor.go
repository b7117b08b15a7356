package parquet

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"

	pq "github.com/parquet-go/parquet-go"
)

// A cursor reads the values of one column in a row group. Its methods panic with a [damage] if they cannot, which
// spares each value a check.
type cursor struct {
	node   *node
	in     *bufio.Reader
	pages  pq.Pages
	page   pq.Page
	reader pq.ValueReader // of page; nil at its end
	values []pq.Value     // from page
	next   int            // index in values
}

// A damage is the reason why a file cannot be read on.
type damage struct{ error }

func (c *cursor) fail(err error) {
	panic(damage{fmt.Errorf("the column %q is damaged, or has a form that is not supported: %w", c.node.path(), err)})
}

// open moves to the start of the row group with an index.
func (c *cursor) open(group pq.RowGroup, index int) {
	c.close()
	g := group.(*pq.FileRowGroup)
	chunk := &g.File().Metadata().RowGroups[index].Columns[c.node.Index()]
	if chunk.FilePath != "" {
		c.fail(fmt.Errorf("its values are in the file %q", chunk.FilePath))
	}
	m := &chunk.MetaData
	start, size := cmp.Or(m.DictionaryPageOffset, m.DataPageOffset), m.TotalCompressedSize
	if buffer := int(min(readBufferBytes, size)); c.in == nil || c.in.Size() < buffer {
		c.in = bufio.NewReaderSize(nil, buffer)
	}
	c.in.Reset(io.NewSectionReader(g.File(), start, size))
	c.pages = g.ColumnChunks()[c.node.Index()].(*pq.FileColumnChunk).PagesFrom(&pageFilter{in: c.in, next: start})
}

func (c *cursor) close() {
	if c.pages != nil {
		pq.Release(c.page)
		_ = c.pages.Close() // it only returns buffers
	}
	c.pages, c.page, c.reader, c.values, c.next = nil, nil, nil, c.values[:0], 0
}

// peek returns the next value. Its bytes are valid until a later value is asked for.
func (c *cursor) peek() *pq.Value {
	if c.next == len(c.values) {
		c.mustLoad()
	}
	return &c.values[c.next]
}

// skip moves behind the next value.
func (c *cursor) skip() {
	c.peek()
	c.next++
}

func (c *cursor) hasMore() bool { return c.next < len(c.values) || c.load() }

// continues reports whether the next value is an element of the open list with a repetition level, or of a list in it.
func (c *cursor) continues(level int) bool {
	return c.hasMore() && c.values[c.next].RepetitionLevel() >= level
}

// skipRows moves behind some rows.
func (c *cursor) skipRows(rows int64) {
	for range rows {
		for c.skip(); c.continues(1); {
			c.next++
		}
	}
}

func (c *cursor) mustLoad() {
	if !c.load() {
		c.fail(errors.New("it has fewer values than its row group has rows"))
	}
}

// cursorValues is the number of values that a cursor gets at a time.
const cursorValues = 256

// load gets more values. It returns false at the end of the column.
func (c *cursor) load() bool {
	if c.values == nil {
		c.values = make([]pq.Value, 0, cursorValues)
	}
	for c.values, c.next = c.values[:0], 0; len(c.values) == 0; {
		if c.reader == nil && !c.loadPage() {
			return false
		}
		n, err := c.reader.ReadValues(c.values[:cursorValues])
		c.values = c.values[:n]
		if err == io.EOF {
			c.reader = nil
		} else if err != nil {
			c.fail(err)
		} else if n == 0 {
			c.fail(io.ErrNoProgress)
		}
	}
	return true
}

func (c *cursor) loadPage() bool {
	pq.Release(c.page)
	c.page = nil
	page, err := c.pages.ReadPage()
	if err == io.EOF {
		return false
	} else if err != nil {
		c.fail(err)
	}
	c.page, c.reader = page, page.Values()
	return true
}
