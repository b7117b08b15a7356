// Package column (engine only; do not import) encodes batches of records column by column, for the connections between
// the processes of one build. This is several times faster than encoding each record with package codec.
//
// The main terms:
//
//   - [Codec] encodes a slice of T as a frame and decodes it. [Of] compiles it by reflection.
//   - A frame is the encoding of one slice: a header, the blob and the columns.
//   - A column holds one part of all values: adjacent numbers, a bool, a string, a time, or a part
//     that package codec encodes.
//   - The blob holds the bytes of all strings. Decoded strings share one copy of it.
//   - The digest is a hash of the layout of T. It must be the same at both ends of a connection.
//
// One process writes a batch, and another one reads it:
//
//	c, err := column.Of(reflect.TypeFor[Order]())          // error: the field path and what to do about it
//	frame, err := c.Append(frame[:0], raw.SliceOf(orders)) // bytes
//
//	var decoded raw.Slice                  // at the other end
//	rest, err := c.Decode(frame, &decoded) // error: ErrLayout or codec.ErrCorrupt
//	err = c.Own(decoded)                   // before keeping the values
//
// # Supported types
//
// The package supports the same types as package codec, leaves out the same fields, and returns the
// same values: a time keeps its instant and its offset from UTC, and nil differs from empty.
//
// # Frame, version 1
//
//	header     digest, 8 bytes; number of values, 4; size of the blob, 4
//	blob       the strings and byte slices, by column
//	columns    in order of memory
//
//	numbers    the memory of adjacent numbers; of the whole slice if T consists only of these
//	bool       1 byte
//	string     the width of a length, 1 byte (1, 2 or 4); the lengths
//	[]byte     the same, with 1+length (0 is nil)
//	time       flags for the optional parts, 1 byte; seconds since 1970, 8; nanoseconds, 4; offset, 8
//	others     the size of the column, 4 bytes; the values by package codec
//
// Numbers are in the byte order of the CPU, everything else is little endian. A type without
// columns gets one with a zero byte for each value.
//
// # Guarantees
//
// Decode returns values or an error for any input, and never panics. It checks lengths against the
// frame before it allocates memory, so its memory is proportional to the frame, by a factor that
// depends on the type. It refuses frames of another layout.
//
// Decoded values share no memory with the frame. Their strings and byte slices share one allocation,
// which stays in memory as long as any of them. Call Own for values that are kept.
//
// If all fields are numbers, bools, strings, byte slices and times, Append allocates no memory if dst
// is large enough, and Decode allocates only the blob. Codecs are safe for concurrent use.
//
// # Scope
//
// Only the connections of the engine use this package; it is not an API for programs.
//
// Do not store frames: another build may be unable to read them. Package codec has a permanent format.
// Checksums, compression and framing are the task of the connection.
package column
