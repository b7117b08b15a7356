package feed

import (
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An Update is a step in the stream of a table. A client applies its fields in their order.
type Update struct {
	Start   bool     // the client drops its copy
	Changes *Changes // may be nil
	Commit  uint64   // if it is not 0, the copy is now the table at this commit
}

// Changes are some rows of a table, or their deletions. Clients share them, and must not modify them.
type Changes struct {
	All []Change
	// JSON is an array with an object for each change, in one line.
	JSON string
	// Err says why a change has no text. Only the encoded rows are then valid.
	Err error

	size int // bytes of memory
}

// A Change sets or deletes the row of a key.
type Change struct {
	operator.ServedRow
	KeyText string // as in a lookup
	RowJSON string // "" for a deletion
}

// chunkBytes is the size of the encoded rows in one [Changes]. A client that has stalled holds on to that much.
const chunkBytes = 6 << 10

// encode returns rows with their texts, in chunks.
func encode(text operator.RowText, rows []operator.ServedRow) (chunks []*Changes, size int) {
	for len(rows) > 0 {
		var all []Change
		for bytes := 0; len(rows) > 0 && bytes < chunkBytes; rows = rows[1:] {
			all, bytes = append(all, Change{ServedRow: rows[0]}), bytes+rows[0].Size()
		}
		err := operator.Call(func() error { return addTexts(text, all) })
		c := NewChanges(slices.Clip(all))
		if err != nil {
			c.Err = err
		}
		chunks, size = append(chunks, c), size+c.size
	}
	return chunks, size
}

// addTexts sets the texts of changes.
func addTexts(text operator.RowText, all []Change) (err error) {
	for i := range all {
		c := &all[i]
		if c.KeyText, err = text.FormatKey(c.Key); err != nil {
			return fmt.Errorf("a key has no text: %w", err)
		}
		if c.IsDeleted {
			continue
		}
		row, err := text.JSON(c.Row)
		if err != nil {
			return fmt.Errorf("the row of key %.100q has no JSON: %w", c.KeyText, err)
		}
		c.RowJSON = string(row)
	}
	return nil
}

// NewChanges returns changes whose texts are set. It keeps the slice.
func NewChanges(all []Change) *Changes {
	c := &Changes{All: all, size: cap(all) * int(unsafe.Sizeof(Change{}))}
	b, rowEnds := []byte{'['}, make([]int, len(all))
	for i, change := range all {
		if i > 0 {
			b = append(b, ',')
		}
		var err error
		if b, err = jsontext.AppendQuote(append(b, `{"key":`...), change.KeyText); err != nil {
			c.Err = fmt.Errorf("the key %.100q is not UTF-8, as JSON is", change.KeyText)
		}
		if change.IsDeleted {
			b = append(b, `,"deleted":true`...)
		} else {
			b = append(append(b, `,"row":`...), change.RowJSON...)
		}
		rowEnds[i], b = len(b), append(b, '}')
		c.size += len(change.Key) + len(change.Row) + len(change.KeyText)
	}

	c.JSON = string(append(b, ']'))
	c.size += len(c.JSON)
	for i, end := range rowEnds { // the rows share the memory of the array
		all[i].RowJSON = c.JSON[end-len(all[i].RowJSON) : end]
	}
	return c
}
