package history

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

	"google.golang.org/protobuf/proto"

	historyv1 "github.com/flyball-stream/flyball/proto/history/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A record is an encoded message of a stream. It is never changed.
type record struct {
	time int64 // in nanoseconds since 1970; of a point, its beginning
	data []byte
	keys []key // of a point's values
}

// A key is a [nodev1.SeriesKey].
type key struct{ name, step string }

func (k key) proto() *nodev1.SeriesKey { return &nodev1.SeriesKey{Name: k.name, Step: k.step} }

const headerBytes = 16

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// marshal encodes a message. That fails only for text that is no UTF-8, which its makers have replaced.
func marshal(m proto.Message) []byte {
	b, _ := proto.Marshal(m)
	return b
}

func appendFrame(b []byte, time int64, message []byte) []byte {
	start := len(b)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(message)))
	b = binary.LittleEndian.AppendUint32(b, 0)
	b = append(binary.LittleEndian.AppendUint64(b, uint64(time)), message...)
	binary.LittleEndian.PutUint32(b[start+4:], crc32.Checksum(b[start+8:], castagnoli))
	return b
}

// frames returns the frames of a record in a segment whose latest keys are known.
func (r record) frames(known []key) (b []byte) {
	if !slices.Equal(r.keys, known) {
		m := &historyv1.Keys{}
		for _, k := range r.keys {
			m.Keys = append(m.Keys, k.proto())
		}
		b = appendFrame(b, 0, marshal(m))
	}
	return appendFrame(b, r.time, r.data)
}

// parse calls yield for each record of a segment. It returns the length of the valid frames, and the latest keys.
func parse(b []byte, yield func(record)) (valid int, keys []key) {
	for len(b)-valid >= headerBytes {
		frame := b[valid:]
		length := binary.LittleEndian.Uint32(frame)
		if int64(length) > int64(len(frame)-headerBytes) {
			break
		}
		frame = frame[:headerBytes+int(length)]
		if crc32.Checksum(frame[8:], castagnoli) != binary.LittleEndian.Uint32(frame[4:]) {
			break
		}
		valid += len(frame)
		if time := int64(binary.LittleEndian.Uint64(frame[8:])); time != 0 {
			yield(record{time, frame[headerBytes:], keys})
		} else {
			keys = decodeKeys(frame[headerBytes:])
		}
	}
	return valid, keys
}

// decodeKeys returns no keys for an invalid message. The points that follow are then skipped.
func decodeKeys(b []byte) (keys []key) {
	var m historyv1.Keys
	if proto.Unmarshal(b, &m) != nil {
		return nil
	}
	for _, k := range m.Keys {
		keys = append(keys, key{k.Name, k.Step})
	}
	return keys
}
