package control

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"

	"github.com/hashicorp/raft"
)

// Earlier releases keep no checksums, and must be able to read and write the log after this one has. So the checksums
// are where those releases do not look:
//
//   - An entry is a JSON object whose last field has the checksum of the bytes before it.
//   - The values, such as the term and the vote, stay as they were. Each transaction also writes a seal, which has a
//     checksum, a copy of all values, and the end of the log.
//
// An earlier release changes values and leaves the seal as it is. That is no damage. The two are told apart by the
// number of the latest transaction, which bbolt protects with a checksum of its own: if the seal has that number, it
// must match the file. Otherwise only that is checked which no release changes, and the file is sealed anew.

// ErrDamaged says that the Raft log of a node, its vote or its snapshot is not as the node has written it.
var ErrDamaged = errors.New("the Raft log is damaged")

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrDamaged, fmt.Errorf(format, args...))
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksumField begins the last field of a record, and checksumBytes is the length of the record from there.
const (
	checksumField = `,"CRC":"`
	checksumBytes = len(checksumField + `00000000"}`)
)

// encodeRecord returns a struct as a JSON object with a checksum.
func encodeRecord(v any) ([]byte, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	b = b[:len(b)-1]
	return append(b, recordEnd(b)...), nil
}

func recordEnd(body []byte) []byte {
	return fmt.Appendf(nil, `%s%08x"}`, checksumField, crc32.Checksum(body, castagnoli))
}

// decodeRecord sets v to a record of encodeRecord, and reports whether the record matches its checksum.
func decodeRecord(b []byte, v any) bool {
	n := len(b) - checksumBytes
	return n > 0 && bytes.Equal(b[n:], recordEnd(b[:n])) && json.Unmarshal(b, v) == nil
}

// decodePlain sets l to an entry of an earlier release, and reports whether b is one. A record whose checksum is
// damaged is none, because it has a further field.
func decodePlain(b []byte, l *raft.Log) bool {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	return d.Decode(l) == nil && d.InputOffset() == int64(len(b))
}

// A seal describes the store after a transaction. It is stored, so its fields keep their names and their order.
type seal struct {
	Transaction int
	Values      map[string][]byte
	Last        uint64            // index of the last entry, 0 for none
	Covered     uint64            // index of the latest snapshot, 0 for none
	Snapshots   map[string]uint32 // checksums of the metadata of the latest snapshot and of the next one, by ID
}

func (s seal) clone() seal {
	s.Values, s.Snapshots = maps.Clone(s.Values), maps.Clone(s.Snapshots)
	return s
}

// check returns an error unless found, which describes the store as it is, fits the seal.
func (s seal) check(found seal) error {
	if found.Covered < s.Covered {
		return damaged("the snapshot of entries up to %d is missing", s.Covered)
	}
	for id, sum := range found.Snapshots {
		if want, ok := s.Snapshots[id]; sum != want && (ok || found.Transaction == s.Transaction) {
			return damaged("the metadata of snapshot %s does not match its checksum", id)
		}
	}
	if found.Transaction != s.Transaction {
		return s.checkSuccessor(found.Values)
	}

	if found.Last != s.Last {
		return damaged("it ends with entry %d, and should end with %d", found.Last, s.Last)
	}
	for _, values := range []map[string][]byte{s.Values, found.Values} {
		for key := range values {
			if !bytes.Equal(s.Values[key], found.Values[key]) {
				return damaged("the value %q does not match its checksum", key)
			}
		}
	}
	return nil
}

// checkSuccessor returns an error unless an earlier release may have changed the sealed values into the given ones:
// identities stay, terms rise, and a vote stays within its term.
func (s seal) checkSuccessor(values map[string][]byte) error {
	for key, before := range s.Values {
		order := bytes.Compare(values[key], before) // terms are big-endian
		switch key {
		case termKey, voteTermKey:
			order = min(order, 0)
		case voteKey:
			if !bytes.Equal(values[voteTermKey], s.Values[voteTermKey]) {
				continue
			}
		}
		if order != 0 {
			return damaged("the value %q does not match its checksum", key)
		}
	}
	return nil
}
