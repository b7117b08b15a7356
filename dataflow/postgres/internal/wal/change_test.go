package wal

import (
	"bytes"
	"testing"

	"github.com/jackc/pglogrepl"
)

// FuzzParse compares the new rows of insertions with those of pglogrepl. No message may cause a panic.
func FuzzParse(f *testing.F) {
	const insert = "I\x00\x00\x40\x01N\x00\x04t\x00\x00\x00\x02hinut\x00\x00\x00\x00"
	for i := range len(insert) + 1 {
		f.Add([]byte(insert[:i]))
	}
	f.Add([]byte("U\x00\x00\x40\x01K\x00\x01nN\x00\x01t\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, message []byte) {
		var c Change
		var want pglogrepl.InsertMessage
		if err := c.Parse(message); err != nil && string(message) == insert {
			t.Fatal(err)
		} else if err != nil || want.Decode(message[1:]) != nil {
			return
		}
		for i, w := range want.Tuple.Columns {
			v := c.New[i]
			if !bytes.Equal(v.Text, w.Data) || (v.Text != nil) != (w.DataType == 't') ||
				v.IsUnchanged != (w.DataType == 'u') {
				t.Errorf("column %d is %+v, want %+v", i, v, w)
			}
		}
	})
}
