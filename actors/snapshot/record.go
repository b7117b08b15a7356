package snapshot

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/klauspost/compress/s2"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// ErrFormat reports a record in a format that this release cannot read.
var ErrFormat = errors.New("state of another format")

// maxRecord limits the uncompressed size of a record, in bytes. The manifest of ten million segments is that large. The
// limit matters for imported archives, which may come from anywhere.
const maxRecord = 1 << 30

// EncodeRecord returns the record of a value: a line with its schema, its bytes and a line with the name of this
// release, all compressed, and then a checksum.
func EncodeRecord[T any](v *T) ([]byte, error) {
	b, err := appendValue(nil, v)
	//lint:ignore SA1019 stored state has this format
	return volume.AppendChecksum(s2.Encode(nil, b)), err
}

// appendValue appends the uncompressed part of a record.
func appendValue[T any](b []byte, v *T) ([]byte, error) {
	c, err := codec.For[T]()
	if err != nil {
		return b, err
	}
	b, err = c.Append(append(b, c.Schema().String()+"\n"...), v)
	return append(b, releasePrefix+thisRelease...), err
}

// bulkyTokens is the size of tokens from which the file of a manifest is not compressed. They are then the records of
// an outbox, which cost more CPU time to compress than to write.
var bulkyTokens = failpoint.NewThreshold("snapshot.bulky-tokens", 1<<20)

// encodeFile returns the record of a manifest for a disk.
func (m *Manifest) encodeFile() ([]byte, error) {
	tokens := 0
	for _, c := range m.commits() {
		tokens += len(c.Token)
	}
	if tokens < bulkyTokens.Get() {
		return m.MarshalBinary()
	}

	// This is a block of S2 with one literal: its size, the tag for a length of four bytes, and that length less one.
	const room, longLiteral = binary.MaxVarintLen64 + 5, 63 << 2
	b, err := appendValue(make([]byte, room, tokens+tokens/8), (*plain)(m))
	if err != nil {
		return nil, err
	}
	size := len(b) - room
	header := append(binary.AppendUvarint(nil, uint64(size)), longLiteral)
	header = binary.LittleEndian.AppendUint32(header, uint32(size-1))
	b = b[room-len(header):]
	copy(b, header)
	return volume.AppendChecksum(b), nil
}

// writeFile is writeRecord for a manifest.
func (m *Manifest) writeFile(d volume.Disk, path string) error {
	b, err := m.encodeFile()
	if err != nil {
		return err
	}
	return d.WriteFile(path, b)
}

// DecodeRecord sets v to the value of a record, which an earlier release may have written. The error wraps ErrFormat if
// package codec cannot convert the value.
func DecodeRecord[T any](record []byte, v *T) error {
	compressed, err := volume.CutChecksum(record)
	if err != nil {
		return err
	}
	if n, _ := s2.DecodedLen(compressed); n > maxRecord {
		return fmt.Errorf("it decompresses to %d bytes, more than the %d that a record may have", n, maxRecord)
	}

	b, err := s2.Decode(nil, compressed)
	if err == nil {
		err = decodeValue(b, v)
	}
	if err != nil {
		by := cmp.Or(releaseIn(b), "a release that has left no name")
		return fmt.Errorf("%w, written by %s; finish the flow with the release that wrote it, or start over "+
			"with another directory: %w", ErrFormat, by, err)
	}
	return nil
}

// decodeValue decodes the uncompressed part of a record.
func decodeValue[T any](b []byte, v *T) error {
	text, value, _ := bytes.Cut(b, []byte("\n"))
	d, err := decoderFor[T](text)
	if err != nil {
		return err
	}
	_, err = d.Decode(value, v) // the name of the release follows the value
	if m, ok := any(v).(*plain); ok {
		names := interned{}
		for r := range (*Manifest)(m).Refs() {
			names.intern(r)
		}
	}
	return err
}

// decoderFor returns the decoder for a stored schema. It compiles one only for the schema of another release, because
// that takes longer than decoding a usual manifest.
func decoderFor[T any](text []byte) (codec.Decoder[T], error) {
	if c, err := codec.For[T](); err == nil && c.Schema().String() == string(text) {
		return c, nil
	}
	schema, err := codec.ParseSchema(string(text))
	if err != nil {
		return nil, err
	}
	return codec.Reader[T](schema)
}

// writeRecord writes a file with the record of a value, in one step; see [volume.Disk.WriteFile].
func writeRecord[T any](d volume.Disk, path string, v *T) error {
	b, err := EncodeRecord(v)
	if err != nil {
		return err
	}
	return d.WriteFile(path, b)
}

// readRecord sets v to the value of the record in a file.
func readRecord[T any](d volume.Disk, path string, v *T) error {
	b, err := d.ReadFile(path)
	if err != nil {
		return err
	}
	return DecodeRecord(b, v)
}

// plain is a Manifest without its methods. Package codec encodes it field by field, because it does not find
// MarshalBinary, which would call codec again. The type is stored, so it keeps its name.
type plain Manifest

// MarshalBinary returns the record of the manifest, as it is stored and as hosts send it to each other.
func (m *Manifest) MarshalBinary() ([]byte, error) { return EncodeRecord((*plain)(m)) }

// UnmarshalBinary sets the manifest to the value of a record.
func (m *Manifest) UnmarshalBinary(b []byte) error { return DecodeRecord(b, (*plain)(m)) }

// wrap adds the name of the failed operation to *err, unless *err is nil.
func wrap(err *error, format string, args ...any) {
	if *err != nil {
		*err = fmt.Errorf(format+": %w", append(args, *err)...)
	}
}
