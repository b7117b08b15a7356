// Package codec (engine only; do not import) encodes keys, values and records as bytes and decodes them. It also
// decides whether bytes that an earlier version of a program has written can be read into the current types.
//
// The main types and functions:
//
//   - [Codec] encodes and decodes values of one type. [For] compiles it by reflection.
//   - [Schema] describes the layout that a Codec writes. Its text is stored with the bytes.
//   - [Reader] returns a [Decoder] for bytes that were written with an earlier Schema.
//   - [HashFor] returns the hash function for keys. The hash determines the key group, so
//     it never changes.
//   - [EqualFor] and [CanonicalFor] define which keys and values are equal in the cases
//     where == is not suitable.
//   - [Sizer] measures the memory that a value points to, for credits in bytes.
//   - [WarmerOf] loads a value into the CPU's caches before it is encoded.
//
// Writing a value, and reading it later into a type with a new field:
//
//	c, err := codec.For[Order]()           // error: the field path and what to do about it
//	b, err := c.Append(nil, &order)        // bytes
//	text := c.Schema().String()            // v2 struct main.Order{ID string; Cents int64}
//
//	stored, err := codec.ParseSchema(text) // in the next version of the program
//	r, err := codec.Reader[Order](stored)  // error: which field no longer fits, and why
//	rest, err := r.Decode(b, &order)
//
// # Supported types
//
// Codecs support booleans, integers, floats, complex numbers, strings, time.Time, and
// arrays, slices, maps, pointers and structs of supported types, including recursive
// types. Interfaces, functions, channels, uintptr and unsafe.Pointer are refused.
//
// All fields of a struct are encoded, also unexported ones, because losing state without a
// message would be worse than a few more bytes. A field with the tag `flyball:"-"` is left
// out. A field with the tag `flyball:"name"` is stored under that name. The tags
// `flyball:"secret"` and `flyball:"name,secret"` mask a field wherever values are shown; it is
// stored like any other.
//
// # Changing a type
//
// A new field is zero in values that were stored before. A removed field is skipped. If a
// struct has lost one field and gained another, the field may have been renamed. Tags must
// then say so, otherwise Reader returns an error. A renamed field has a tag with its old name,
// which must stay. A removed field is named by the tag of a blank field:
//
//	type Order struct {
//		Number string   `flyball:"ID"` // was called ID
//		Total  int64                   // new
//		_      struct{} `flyball:"gone=Cents"`
//	}
//
// A value may become a pointer, which then points to the stored value.
//
// These rules apply to each struct within a value separately. The keys of a map may gain
// fields but not lose any. The keys of state must not change.
//
// A type encodes itself if its pointer implements encoding.BinaryMarshaler and
// encoding.BinaryUnmarshaler. AppendBinary is used if it is available. This is also the way to
// provide your own encoding. A struct with an embedded field that has one of these methods is
// encoded field by field, because methods inherited from it would lose the other fields.
//
// # Differences after decoding
//
// Decoded values equal the encoded ones. Nil and empty slices and maps are distinguished, floats
// keep their bits (-0, NaN), strings keep their bytes, and maps keep all NaN keys. There are
// three exceptions:
//
//   - A time keeps its instant and its offset from UTC in seconds. It loses its monotonic clock
//     reading and the rest of its Location: the name and the rules for daylight saving time. A
//     time with offset 0 becomes UTC, also if it was in time.Local. So that results are the same
//     with and without a restart, call In before calendar arithmetic and Round(0) before storing
//     a time.
//   - Parts of a value that share memory, such as two pointers to one variable, become separate
//     copies.
//   - Fields that are left out become zero.
//
// # Equality
//
// Keys are equal if they are ==. In addition, EqualFor treats all NaN as equal, also within
// structs and arrays, and keys that encode themselves if their bytes are equal. CanonicalFor maps
// equal keys to one key, for example -0 to 0. A key must not contain values that can differ by
// == although their bytes are equal: times (because of their Location), pointers, interfaces, and
// fields that are left out.
//
// # Format, version 2
//
//	bool, int8, uint8   1 byte
//	int, int16..int64   zigzag varint          uint, uint16..uint64   varint
//	float32, float64    4, 8 bytes, little endian       complex       two floats
//	string, binary      varint length, bytes
//	time                zigzag varint of Unix seconds, varint of twice the nanoseconds, plus 1 if a
//	                    zigzag varint of the zone follows, in seconds east of UTC (not 0)
//	slice, map          varint of 1+count (0 is nil), elements; map entries by order of bytes,
//	                    the keys' first
//	pointer             1 byte presence, the value      array, struct  parts in order
//
// Equal values have equal bytes.
//
// # Guarantees
//
// Decode returns a value or an error that wraps ErrCorrupt for any input, and never panics. Its
// memory is proportional to the input, by a factor that depends on the type. Decoded values share
// no memory with the input.
//
// Append returns an error for values nested over 10,000 pointers, slices or maps deep, such as a
// long linked list or a cycle.
//
// Codecs and hash functions are safe for concurrent use.
//
// # Scope
//
// The engine uses this package to store and send values. Programs can rely on the field tags and
// on the sections above. The functions may change with any release.
//
// Framing, checksums and compression are the task of the code that stores or sends the bytes. The
// bytes do not contain their Schema, so it must be stored with them.
package codec
