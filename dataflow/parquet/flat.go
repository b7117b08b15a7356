package parquet

import (
	"slices"

	flatbuffers "github.com/google/flatbuffers/go"
)

// This file reads and writes tables of FlatBuffers by the indexes of their fields, so Arrow's schemas need no generated
// code.

// A flat is a table in a buffer. Its methods panic if they leave the buffer.
type flat struct{ flatbuffers.Table }

func flatRoot(b []byte) flat {
	return flat{flatbuffers.Table{Bytes: slices.Clip(b), Pos: flatbuffers.GetUOffsetT(b)}}
}

// field returns the offset of a field in the table, or 0 if it has its default.
func (f flat) field(i int) flatbuffers.UOffsetT {
	slot := (flatbuffers.VtableMetadataFields + i) * flatbuffers.SizeVOffsetT
	return flatbuffers.UOffsetT(f.Offset(flatbuffers.VOffsetT(slot)))
}

// follow returns the table to which the reference at a position points.
func (f flat) follow(at flatbuffers.UOffsetT) flat {
	f.Pos = f.Indirect(at)
	return f
}

// enum returns a field whose value fits a byte.
func (f flat) enum(i, byDefault int) int {
	if at := f.field(i); at > 0 {
		return int(f.GetByte(f.Pos + at))
	}
	return byDefault
}

// table returns a field that is a table and has no default.
func (f flat) table(i int) flat { return f.follow(f.Pos + f.field(i)) }

func (f flat) string(i int) string {
	if at := f.field(i); at > 0 {
		start := f.Vector(at) // ByteVector would take a string that is cut off for an empty one
		return string(f.Bytes[start : start+flatbuffers.UOffsetT(f.VectorLen(at))])
	}
	return ""
}

// tables returns a field that is a vector of tables.
func (f flat) tables(i int) (all []flat) {
	if at := f.field(i); at > 0 {
		for n := range flatbuffers.UOffsetT(f.VectorLen(at)) {
			all = append(all, f.follow(f.Vector(at)+n*flatbuffers.SizeUOffsetT))
		}
	}
	return all
}

// A flatTable has the fields of a table that is written. Each is nil for its default, an int for a scalar of up to four
// bytes, a string, a flatTable or a []flatTable.
type flatTable []any

// build adds the table to a buffer, behind the values that it refers to.
func (t flatTable) build(b *flatbuffers.Builder) flatbuffers.UOffsetT {
	references := make([]flatbuffers.UOffsetT, len(t))
	for i, field := range t {
		switch v := field.(type) {
		case string:
			references[i] = b.CreateString(v)
		case flatTable:
			references[i] = v.build(b)
		case []flatTable:
			var tables []flatbuffers.UOffsetT
			for _, table := range v {
				tables = append(tables, table.build(b))
			}
			references[i] = b.CreateVectorOfTables(tables)
		}
	}

	b.StartObject(len(t))
	for i, field := range t {
		if n, ok := field.(int); ok {
			b.PrependInt32(int32(n))
			b.Slot(i)
		} else {
			b.PrependUOffsetTSlot(i, references[i], 0)
		}
	}
	return b.EndObject()
}
