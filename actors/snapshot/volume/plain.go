package volume

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/y"

	"github.com/flyball-stream/flyball/dataflow/durable"
)

// endKey is the key of the entry that ends a transaction.
const endKey = "!badger!txn"

// A plainWriter appends to the two logs of a volume with write calls, in Badger's format. Readers, replicas and earlier
// releases cannot tell the difference. It maps no file, so it needs no reserved space: a full disk is an error of
// write. The package comment says where it takes Badger's place.
type plainWriter struct {
	disk         Disk
	values, keys *os.File
	ends         logEnds
	version      uint64              // of the last transaction
	entries      map[string]logEntry // of the log of keys
}

// needsPlainWriter reports whether Badger is known to be unfit for a directory.
func needsPlainWriter(dir string) bool { return runtime.GOOS == "windows" || durable.IsTemporary(dir) }

// newPlainWriter creates the logs of a volume.
func (v *Volume) newPlainWriter() (_ writer, err error) {
	w := &plainWriter{disk: v.disk, ends: logEnds{logHeader, logHeader}, entries: map[string]logEntry{}}
	if w.values, err = w.createLog(filepath.Join(v.dir, valueLog)); err != nil {
		return nil, err
	}
	if w.keys, err = w.createLog(v.workPath(keyLogName)); err != nil {
		return nil, errors.Join(err, w.values.Close())
	}
	return w, nil
}

func (w *plainWriter) createLog(path string) (f *os.File, err error) {
	err = w.disk.try("open", path, func() (err error) {
		f, err = w.disk.open(path, os.O_RDWR|os.O_CREATE|os.O_EXCL)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := w.writeAt(f, make([]byte, logHeader), 0); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (w *plainWriter) writeAt(f *os.File, b []byte, offset int64) error {
	return w.disk.try("write", f.Name(), func() error {
		_, err := f.WriteAt(b, offset)
		return err
	})
}

// write writes the values before the keys that point to them.
func (w *plainWriter) write(recs []Record) (err error) {
	w.version++
	var keys []byte
	entries := make(map[string]logEntry, len(recs))
	for _, r := range slices.Backward(recs) {
		if _, ok := entries[string(r.Key)]; ok { // the last record of a key counts
			continue
		}
		e := logEntry{key: y.KeyWithTs(r.Key, w.version), value: r.Value}
		if int64(len(r.Value)) < loggedBytes.Get() {
			e.value = bytes.Clone(r.Value)
		} else if e, err = w.writeValue(e); err != nil {
			return err
		}
		e.flags |= flagTransaction
		keys, entries[string(r.Key)] = e.appendTo(keys), e
	}

	end := logEntry{flagEnd, y.KeyWithTs([]byte(endKey), w.version), strconv.AppendUint(nil, w.version, 10)}
	keys = end.appendTo(keys)
	if err := w.writeAt(w.keys, keys, w.ends.keys); err != nil {
		return err
	}
	w.ends.keys += int64(len(keys))
	maps.Copy(w.entries, entries)
	return nil
}

// writeValue appends an entry to the value log without copying its value, and returns an entry that points to it.
func (w *plainWriter) writeValue(e logEntry) (logEntry, error) {
	offset, head := w.ends.values, e.appendHead(nil)
	sum := crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, e.value)
	for _, part := range [][]byte{head, e.value, binary.BigEndian.AppendUint32(nil, sum)} {
		if err := w.writeAt(w.values, part, w.ends.values); err != nil {
			return e, err
		}
		w.ends.values += int64(len(part))
	}
	return pointerTo(e.key, offset, w.ends.values-offset), nil
}

func (w *plainWriter) sync() error {
	return errors.Join(w.disk.SyncFile(w.values), w.disk.SyncFile(w.keys))
}

func (w *plainWriter) get(key, buf []byte) ([]byte, error) {
	e, ok := w.entries[string(key)]
	if !ok {
		return buf, badger.ErrKeyNotFound
	}
	return w.disk.readValue(w.values, e, key, buf)
}

func (w *plainWriter) eachKey(f func(key []byte)) error { return eachKeyOf(w.entries, f) }

// eachKeyOf calls f with the keys of a map, in ascending order.
func eachKeyOf[V any](m map[string]V, f func(key []byte)) error {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		f([]byte(key))
	}
	return nil
}

func (w *plainWriter) lengths() logEnds { return w.ends }

// Close closes the logs.
func (w *plainWriter) Close() error { return errors.Join(w.values.Close(), w.keys.Close()) }
