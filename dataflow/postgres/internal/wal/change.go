package wal

import (
	"encoding/binary"
	"fmt"
)

// A Change is a message that inserts, updates or deletes a row. Its values point into the message. Package pglogrepl
// would allocate each of them.
type Change struct {
	Relation uint32
	// Old has the key of a row that is deleted or whose key changes, or the whole row if the table logs that.
	Old, New Tuple
	IsWhole  bool // Old is the whole row
}

// A Tuple has the values of a row, or none if the message lacks it.
type Tuple []Value

// A Value is the text of a column, or nil for NULL and for a large value that has not changed.
type Value struct {
	Text        []byte
	IsUnchanged bool
}

// Parse reads a message, and reuses the memory of the tuples.
func (c *Change) Parse(message []byte) error {
	c.Old, c.New, c.IsWhole = c.Old[:0], c.New[:0], false
	ok := len(message) > 5
	if ok {
		c.Relation = binary.BigEndian.Uint32(message[1:])
	}
	for rest := message[min(5, len(message)):]; ok && len(rest) > 0; {
		if rest[0] == 'N' {
			rest, ok = c.New.parse(rest[1:])
		} else {
			c.IsWhole = rest[0] == 'O'
			rest, ok = c.Old.parse(rest[1:])
		}
	}
	if !ok {
		return fmt.Errorf("the server has sent the malformed change %.30q", message)
	}
	return nil
}

func (t *Tuple) parse(b []byte) (rest []byte, ok bool) {
	if len(b) < 2 {
		return nil, false
	}
	n, b := binary.BigEndian.Uint16(b), b[2:]
	for range n {
		switch {
		case len(b) > 0 && (b[0] == 'n' || b[0] == 'u'):
			*t, b = append(*t, Value{IsUnchanged: b[0] == 'u'}), b[1:]
		case len(b) >= 5 && b[0] == 't' && uint64(binary.BigEndian.Uint32(b[1:])) <= uint64(len(b)-5):
			end := 5 + int(binary.BigEndian.Uint32(b[1:]))
			*t, b = append(*t, Value{Text: b[5:end]}), b[end:]
		default:
			return nil, false
		}
	}
	return b, true
}
