package commitlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math"
	"path/filepath"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// Prefix begins the names of the files.
const Prefix = "log-"

const (
	magic       = "FLYLOG1\n"
	noteAt      = 20 // offset of the part of the header that changes
	headerBytes = 40
	headBytes   = 20 // of a record
)

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	tornPoint  = failpoint.New("commitlog.torn-end")
)

// A Base identifies the checkpoint that a file follows.
type Base struct{ Generation, Checkpoint uint64 }

// Name returns the name of the file that follows a checkpoint.
func Name(checkpoint uint64) string { return fmt.Sprintf("%s%08d", Prefix, checkpoint) }

// A Record is an entry of a log. IDs ascend.
type Record struct {
	ID   uint64
	Data []byte
}

// A File has the records of one file.
type File struct {
	Base
	Records []Record
	Bytes   []byte // of the header and the records, without a torn end
	// IsGarbled says that the torn end is not merely the beginning of a record. A power cut can leave that, and so can
	// damage to a last record that the header does not note.
	IsGarbled bool

	next uint64 // base of the next file, if the owner has noted one
}

// Last returns the ID of the last record, or the checkpoint if there is none.
func (f *File) Last() uint64 {
	if len(f.Records) == 0 {
		return f.Checkpoint
	}
	return f.Records[len(f.Records)-1].ID
}

// A FileError says that a file is damaged or missing.
type FileError struct {
	Base
	Err error
}

// Error names the file and its fault.
func (e *FileError) Error() string { return fmt.Sprintf("%s: %v", Name(e.Checkpoint), e.Err) }

// Unwrap returns Err.
func (e *FileError) Unwrap() error { return e.Err }

func appendChecksum(b []byte) []byte { return le.AppendUint32(b, crc32.Checksum(b, castagnoli)) }

func hasChecksum(b []byte) bool {
	return le.Uint32(b[len(b)-4:]) == crc32.Checksum(b[:len(b)-4], castagnoli)
}

func newHeader(generation uint64) []byte {
	return append(appendChecksum(le.AppendUint64([]byte(magic), generation)), newNote(0, 0)...)
}

func newNote(synced int64, next uint64) []byte {
	return appendChecksum(le.AppendUint64(le.AppendUint64(nil, uint64(synced)), next))
}

// headChecksum returns the last checksum of the record at an offset.
func headChecksum(head []byte, checkpoint uint64, offset int64) uint32 {
	return crc32.Update(uint32(checkpoint*0x9e3779b1)^uint32(offset), castagnoli, head[:headBytes-4])
}

// encode returns the bytes of a record for an offset.
func (r Record) encode(checkpoint uint64, offset int64) []byte {
	b := le.AppendUint64(make([]byte, 0, headBytes+len(r.Data)), r.ID)
	b = le.AppendUint32(b, uint32(len(r.Data)))
	b = le.AppendUint32(b, crc32.Checksum(r.Data, castagnoli))
	return append(le.AppendUint32(b, headChecksum(b, checkpoint, offset)), r.Data...)
}

// isCutShort reports whether the bytes end within the record at an offset, as when its writer has died.
func isCutShort(b []byte, checkpoint uint64, offset int) bool {
	b = b[offset:]
	if len(b) < headBytes {
		return true
	}
	hasHead := le.Uint32(b[16:]) == headChecksum(b, checkpoint, int64(offset))
	return hasHead && int64(le.Uint32(b[8:])) > int64(len(b)-headBytes)
}

// recordAt returns the record at an offset, and whether it is valid.
func recordAt(b []byte, checkpoint uint64, offset int) (Record, bool) {
	b = b[offset:]
	if len(b) < headBytes || le.Uint64(b) <= checkpoint || int64(le.Uint32(b[8:])) > int64(len(b)-headBytes) ||
		le.Uint32(b[16:]) != headChecksum(b, checkpoint, int64(offset)) {
		return Record{}, false
	}
	data := b[headBytes:][:le.Uint32(b[8:])]
	return Record{le.Uint64(b), data}, le.Uint32(b[12:]) == crc32.Checksum(data, castagnoli)
}

// Parse returns the file that follows a checkpoint, given its bytes. It leaves out a torn end, and fails for damage.
func Parse(b []byte, checkpoint uint64) (*File, error) {
	if len(b) < headerBytes || !bytes.HasPrefix(b, []byte(magic)) || !hasChecksum(b[:noteAt]) {
		return nil, fmt.Errorf("its header: %w", volume.ErrChecksum)
	}
	f, synced := &File{Base: Base{le.Uint64(b[len(magic):]), checkpoint}}, uint64(0)
	if note := b[noteAt:headerBytes]; hasChecksum(note) { // a crash may tear it
		synced, f.next = le.Uint64(note), le.Uint64(note[8:])
	}

	end := headerBytes
	for r, ok := recordAt(b, checkpoint, end); ok; r, ok = recordAt(b, checkpoint, end) {
		f.Records, end = append(f.Records, r), end+headBytes+len(r.Data)
	}
	isDamaged := uint64(end) < synced
	for at := end + 1; at < len(b) && !isDamaged; at++ {
		_, isDamaged = recordAt(b, checkpoint, at)
	}
	if isDamaged {
		return nil, fmt.Errorf("the commit after number %d, at byte %d: %w", f.Last(), end, volume.ErrChecksum)
	}
	if end < len(b) {
		tornPoint.Hit()
	}
	f.Bytes, f.IsGarbled = b[:end], !isCutShort(b, checkpoint, end)
	return f, nil
}

// ReadFile reads the file that follows a checkpoint, of any generation.
func ReadFile(d volume.Disk, dir string, checkpoint uint64) (*File, error) {
	b, err := d.ReadFile(filepath.Join(dir, Name(checkpoint)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fs.ErrNotExist // without the path, which may be a temporary link
	}
	if err != nil {
		return nil, err
	}
	return Parse(b, checkpoint)
}

// Read returns the files of the log that follows a checkpoint, oldest first. An error is a [FileError].
func Read(d volume.Disk, dir string, base Base) ([]*File, error) {
	return ReadUpTo(d, dir, base, math.MaxUint64)
}

// ReadUpTo is Read without the files that begin after a number.
func ReadUpTo(d volume.Disk, dir string, base Base, upto uint64) (files []*File, _ error) {
	for isNeeded := true; ; {
		f, err := ReadFile(d, dir, base.Checkpoint)
		if err == nil && f.Base != base {
			err = fmt.Errorf("it is of generation %d: %w", f.Generation, fs.ErrNotExist)
		}
		switch {
		case errors.Is(err, fs.ErrNotExist) && !isNeeded:
			return files, nil
		case err != nil:
			return nil, &FileError{base, err}
		case len(f.Records) == 0 || f.Last() >= upto:
			return append(files, f), nil
		}
		files, base.Checkpoint, isNeeded = append(files, f), f.Last(), f.next != 0
	}
}
