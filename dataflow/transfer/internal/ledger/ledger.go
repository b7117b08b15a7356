// Package ledger records the latest version of each file that a receiver has stored.
//
// A ledger is a file of 24-byte records: the first 16 bytes of the SHA-256 hash of a path, and a version in big-endian
// order. The greatest version of a path counts. The first record has zeros for a hash, and the number of records after
// the latest compaction for a version.
package ledger

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/dataflow/durable"
)

const (
	keySize    = 16
	recordSize = keySize + 8
	// minCompacted is the number of records up to which a ledger is never compacted.
	minCompacted = 1 << 16
)

type key [keySize]byte

func keyOf(path string) key {
	sum := sha256.Sum256([]byte(path))
	return key(sum[:keySize])
}

// A Ledger is in memory only after a call of Load, so a receiver without markers only appends to it.
type Ledger struct {
	path     string
	versions map[key]uint64 // nil until Load
	added    []byte         // records that the file lacks
}

// New returns the ledger in a file, which need not exist.
func New(path string) *Ledger { return &Ledger{path: path} }

// Load reads the ledger into memory, unless it is there.
func (l *Ledger) Load() (err error) {
	if l.versions == nil {
		l.versions, err = l.read()
	}
	return err
}

// Version returns the latest version of a path, or 0. The ledger must be loaded.
func (l *Ledger) Version(path string) uint64 { return l.versions[keyOf(path)] }

// Add adds a version of a file. The caller must call Sync before the next Load.
func (l *Ledger) Add(path string, version uint64) {
	k := keyOf(path)
	l.added = appendRecord(l.added, k, version)
	if l.versions != nil {
		l.versions[k] = max(l.versions[k], version)
	}
}

func appendRecord(b []byte, k key, version uint64) []byte {
	return binary.BigEndian.AppendUint64(append(b, k[:]...), version)
}

// Sync makes the added versions durable, and compacts the file if it has doubled. It may be repeated after an error.
func (l *Ledger) Sync() error {
	if len(l.added) == 0 {
		return nil
	}
	records, compacted, err := l.write()
	if err != nil {
		return err
	}
	l.added = nil
	if records > max(minCompacted, 2*compacted) {
		return l.compact()
	}
	return nil
}

// write appends the added records, over a torn one. It returns the number of records in the file, and their number
// after the latest compaction.
func (l *Ledger) write() (records, compacted uint64, err error) {
	f, err := os.OpenFile(l.path, os.O_RDWR|os.O_CREATE, 0o666)
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return 0, 0, err
	}

	end := max(recordSize, size-size%recordSize) // a new file gets a first record of zeros
	if _, err := f.WriteAt(l.added, end); err != nil {
		return 0, 0, err
	}
	var first [recordSize]byte
	if _, err := f.ReadAt(first[:], 0); err != nil {
		return 0, 0, err
	}
	if err = durable.SyncFile(f); err == nil && end == recordSize {
		err = durable.SyncDir(filepath.Dir(l.path))
	}
	return (uint64(end) + uint64(len(l.added))) / recordSize, binary.BigEndian.Uint64(first[keySize:]), err
}

func (l *Ledger) read() (map[key]uint64, error) {
	versions := map[key]uint64{}
	f, err := os.Open(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return versions, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()

	in := bufio.NewReaderSize(f, 64<<10)
	for record := make([]byte, recordSize); ; {
		if _, err := io.ReadFull(in, record); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return versions, nil
		} else if err != nil {
			return nil, err
		}
		if k := key(record[:keySize]); k != (key{}) {
			versions[k] = max(versions[k], binary.BigEndian.Uint64(record[keySize:]))
		}
	}
}

// compact replaces the file by one with a record for each path.
func (l *Ledger) compact() error {
	versions, err := l.read()
	if err != nil {
		return err
	}
	b := appendRecord(make([]byte, 0, (1+len(versions))*recordSize), key{}, uint64(len(versions)))
	for k, version := range versions {
		b = appendRecord(b, k, version)
	}
	return durable.WriteFile(l.path, b, 0o666)
}
