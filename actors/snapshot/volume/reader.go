package volume

import (
	"bytes"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
)

// A reader reads the records of a sealed volume. It keeps the table of keys in memory and reads values with pread(2).
//
// Badger itself would map the value log into memory. Then every value that was ever read would count as memory of the
// process, and only Badger would know when the pages may be released.
type reader struct {
	disk   Disk
	keys   any // a *table.Table; dbOf has the reason
	values *os.File
}

func (d Disk) openReader(dir string) (*reader, error) {
	files, err := d.readSealed(dir)
	if err != nil {
		return nil, err
	}
	return d.newReader(dir, files[0])
}

// newReader returns a reader of the value log in dir with the table b, whose bytes the caller has verified.
func (d Disk) newReader(dir string, b []byte) (r *reader, err error) {
	r = &reader{disk: d}
	err = d.callBadger("badger table", dir, func() (err error) {
		r.keys, err = table.OpenInMemoryTable(b, 1, &table.Options{})
		return err
	})
	if err != nil {
		return nil, err
	}

	path := filepath.Join(dir, valueLog)
	err = d.try("open", path, func() (err error) {
		r.values, err = d.open(path, os.O_RDONLY)
		return err
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}

func (r *reader) close() error { return r.values.Close() }

// get appends the value of the latest record with the given key to buf.
func (r *reader) get(key, buf []byte) ([]byte, error) {
	it := r.keys.(*table.Table).NewIterator(table.NOCACHE)
	defer it.Close()
	it.Seek(y.KeyWithTs(key, math.MaxUint64))
	if !it.Valid() || !bytes.Equal(y.ParseKey(it.Key()), key) {
		return buf, badger.ErrKeyNotFound
	}

	found := it.Value()
	return r.disk.readValue(r.values, logEntry{flags: found.Meta, value: found.Value}, key, buf)
}

// readValue appends the value that e has or points to. In the value log, the value is part of an entry with the same
// key and a checksum.
func (d Disk) readValue(values *os.File, e logEntry, key, buf []byte) ([]byte, error) {
	if e.flags&flagPointer == 0 {
		return append(buf, e.value...), nil
	}
	offset, size := e.pointer()
	all := slices.Grow(buf, int(size))[:len(buf)+int(size)]
	entry := all[len(buf):]
	err := d.try("read", values.Name(), func() error {
		_, err := values.ReadAt(entry, offset)
		return err
	})
	if err == io.EOF {
		return buf, ErrChecksum
	}
	if err != nil {
		return buf, err
	}

	inLog, n := parseEntry(entry)
	if n == 0 || !bytes.Equal(y.ParseKey(inLog.key), key) {
		return buf, ErrChecksum
	}
	return all[:len(buf)+copy(entry, inLog.value)], nil
}

// eachKey calls f once for every key. A key that was written several times has several entries, one after the other.
func (r *reader) eachKey(f func(key []byte)) error {
	it := r.keys.(*table.Table).NewIterator(table.NOCACHE)
	defer it.Close()
	var last []byte
	for it.Rewind(); it.Valid(); it.Next() {
		key := y.ParseKey(it.Key())
		if !bytes.Equal(key, last) {
			last = append(last[:0], key...)
			f(last)
		}
	}
	return nil
}
