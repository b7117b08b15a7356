package volume

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"path/filepath"
)

// Badger never opens a volume a second time, so this package reads Badger's logs itself, for three purposes: to make
// the table of a volume that is being sealed, to read single values of a sealed volume, and to find the new part of
// the logs that replicas lack.
//
// There are two logs. The value log has the long values. The log of the memtable, here called the log of keys, has all
// keys, grouped in transactions, each with its value or, if that is long, a pointer into the value log.
//
// Both logs consist of a header and entries. An entry has two bytes of flags, three varints (length of the key, length
// of the value, expiry), the key, the value, and the CRC-32C of all that. The space behind the last entry is zero.
const (
	logHeader   = 20      // bytes: the number of the encryption key, always 0 here, and a random part
	maxLogEntry = 5 << 28 // bytes; far more than any entry that this package writes

	flagPointer     = 1 << 1 // the value is a pointer
	flagTransaction = 1 << 6 // the entry is part of a transaction
	flagEnd         = 1 << 7 // the entry ends a transaction and is not a record
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// logEntry is one entry of a log. Its slices are parts of the parsed bytes.
type logEntry struct {
	flags byte
	key   []byte // ends with the version, 8 bytes
	value []byte
}

// parseEntry parses the entry at the beginning of b. It returns the length of the entry, or 0 if there is no complete
// one with the right checksum.
func parseEntry(b []byte) (e logEntry, size int) {
	if len(b) < 2 {
		return e, 0
	}
	at := 2
	var head [3]uint64
	for i := range head {
		v, n := binary.Uvarint(b[at:])
		if n <= 0 {
			return e, 0
		}
		head[i] = v
		at += n
	}

	keyBytes, valueBytes := head[0], head[1]
	if keyBytes <= 8 || keyBytes > MaxKey+8 || valueBytes > maxLogEntry {
		return e, 0
	}
	value := at + int(keyBytes)
	end := value + int(valueBytes)
	if end+crc32.Size > len(b) ||
		binary.BigEndian.Uint32(b[end:]) != crc32.Checksum(b[:end], castagnoli) {
		return e, 0
	}
	return logEntry{b[0], b[at:value], b[value:end]}, end + crc32.Size
}

// appendHead appends the bytes of the entry that precede its value.
func (e logEntry) appendHead(b []byte) []byte {
	b = append(b, e.flags, 0)
	b = binary.AppendUvarint(b, uint64(len(e.key)))
	b = binary.AppendUvarint(b, uint64(len(e.value)))
	b = binary.AppendUvarint(b, 0) // it does not expire
	return append(b, e.key...)
}

// appendTo is the inverse of parseEntry.
func (e logEntry) appendTo(b []byte) []byte {
	start := len(b)
	b = append(e.appendHead(b), e.value...)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

// pointerTo is the inverse of [logEntry.pointer].
func pointerTo(key []byte, offset, size int64) logEntry {
	e := logEntry{flags: flagPointer, key: key}
	for _, n := range []int64{1, size, offset} {
		e.value = binary.NativeEndian.AppendUint32(e.value, uint32(n))
	}
	return e
}

// pointer returns the place of the entry in the value log, or 0 and 0 if the entry contains its value. Badger stores
// pointers in the byte order of the machine: number of the file, length, offset.
func (e logEntry) pointer() (offset, size int64) {
	if e.flags&flagPointer == 0 || len(e.value) != 12 {
		return 0, 0
	}
	return int64(binary.NativeEndian.Uint32(e.value[8:])), int64(binary.NativeEndian.Uint32(e.value[4:]))
}

// parseLog parses a log of keys up to the first incomplete entry. It returns the records, the end of the last complete
// entry, and the end of the last value in the value log to which a record points. Both ends are offsets from the
// beginning of their log. Everything behind them is unused or torn.
//
// A crash may have torn the end of either log. Synced records are complete, unless the disk has changed them. Later
// ones may lack their value, but no caller was told that they are durable, and no checkpoint refers to them.
func parseLog(b []byte) (records []logEntry, keysEnd, valuesEnd int64) {
	at := min(logHeader, len(b))
	valuesEnd = logHeader
	for at < len(b) {
		e, n := parseEntry(b[at:])
		if n == 0 {
			break
		}
		at += n
		if e.flags&flagEnd != 0 {
			continue
		}
		offset, size := e.pointer()
		records = append(records, e)
		valuesEnd = max(valuesEnd, offset+size)
	}
	return records, int64(at), valuesEnd
}

// readKeyLog returns the records of a volume, and the end of their values in the value log. The volume must not be
// sealed: sealing replaces the log of keys by a table. Only the first limit bytes of the log are read, because the file
// is longer than the log.
func (d Disk) readKeyLog(dir string, limit int64) (records []logEntry, valuesEnd int64, err error) {
	b, err := d.readFirst(filepath.Join(dir, workDir, keyLogName), limit)
	if err != nil {
		return nil, 0, err
	}
	records, _, valuesEnd = parseLog(b)
	if len(records) == 0 {
		err = errors.New("the log of its keys holds nothing")
	}
	return records, valuesEnd, err
}
