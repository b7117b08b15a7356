package volume

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
)

// Quarantine records that the files of the volume are damaged, and tells [Disk.Damaged] the first time. From then on
// the volume takes no records, and sends nothing to replicas, which keep their good copies. Its intact records can
// still be read. The caller must move them to another volume before it relies on them, even if Sync succeeds.
func (v *Volume) Quarantine(cause error) {
	if v.damage.CompareAndSwap(nil, &cause) && v.disk.Damaged != nil {
		v.disk.Damaged(v.dir, cause)
	}
}

// Damage returns the cause of the volume's quarantine, or nil.
func (v *Volume) Damage() error {
	if cause := v.damage.Load(); cause != nil {
		return *cause
	}
	return nil
}

// IsDamage reports whether an error says that a file is missing or has changed.
func IsDamage(err error) bool { return errors.Is(err, ErrChecksum) || errors.Is(err, fs.ErrNotExist) }

// observe quarantines the volume if an error of its files means damage. It returns the error.
func (v *Volume) observe(err error) error {
	if IsDamage(err) {
		v.Quarantine(err)
	}
	return err
}

// sealedFiles are the files of a sealed volume besides its value log. The seal comes last.
var sealedFiles = []string{tableName, badger.ManifestFilename, sealName}

// CheckFiles quarantines the volume if one of its files is missing or truncated. It reads no bytes.
func (v *Volume) CheckFiles() {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if !v.closed {
		v.checkFiles()
	}
}

func (v *Volume) checkFiles() {
	if v.isInMemory() {
		return
	}
	if !v.sealed {
		logs := v.writer.lengths()
		v.checkMapped(valueLog, logs.values)
		v.checkMapped(filepath.Join(workDir, keyLogName), logs.keys)
		return
	}
	_ = v.checkFile(valueLog, v.valueBytes)
	for _, name := range sealedFiles {
		_ = v.checkFile(name, 1)
	}
}

// checkFile quarantines the volume if a file is missing or too short. Other errors say nothing about the file.
func (v *Volume) checkFile(name string, least int64) error {
	path := filepath.Join(v.dir, name)
	size, err := v.disk.sizeOf(path)
	if err == nil && size < least {
		err = fmt.Errorf("%s is truncated to %d bytes: %w", path, size, ErrChecksum)
	}
	return v.observe(err)
}

// checkMapped is checkFile for a file that may be mapped. It gives a truncated file its length back, because an
// access beyond the end raises SIGBUS.
func (v *Volume) checkMapped(name string, size int64) {
	if errors.Is(v.checkFile(name, size), ErrChecksum) {
		_ = os.Truncate(filepath.Join(v.dir, name), size) // otherwise reads fail with EIO
	}
}

// A Filter reports whether the record of a key is still needed. Only such records are verified, because a crash may
// have torn the others.
type Filter func(key []byte) bool

// Scrub reads the files of the volume as the next process would, and quarantines it if they are damaged. It calls pause
// after each read with the number of bytes, and stops if that fails. The volume can be used as usual meanwhile.
func (v *Volume) Scrub(isLive Filter, pause func(bytes int) error) error {
	body, err := v.openValues(isLive)
	if body == nil {
		return err
	}
	defer body.Close()

	const readBytes = 256 << 10
	in, buf := io.NewSectionReader(body, 0, body.length), make([]byte, min(readBytes, body.length))
	for {
		n, err := in.Read(buf)
		if err == io.EOF {
			return nil
		}
		if err = cmp.Or(err, pause(n)); err != nil {
			return err
		}
	}
}

// openValues verifies the keys of the volume, and opens its value log. It returns nil if there is nothing to read.
func (v *Volume) openValues(isLive Filter) (*fileBody, error) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if v.closed || v.isInMemory() {
		return nil, nil
	}

	v.checkFiles()
	var spans []span
	if v.sealed {
		files, err := v.disk.readSealed(v.dir)
		if err == nil {
			spans, err = v.spansOfTable(files[0], isLive)
		}
		if err != nil {
			return nil, v.observe(err)
		}
	} else {
		log, err := v.readOwnLog()
		if err != nil {
			return nil, v.observe(err)
		}
		spans = log.spans(0, isLive)
	}
	return v.openBody(valueLog, 0, 0, spans)
}

// openBody opens a part of one of the volume's files.
func (v *Volume) openBody(name string, offset, length int64, spans []span) (*fileBody, error) {
	b, err := openBody(filepath.Join(v.dir, name), offset, length, spans)
	if err != nil {
		return nil, v.observe(err)
	}
	b.volume = v
	return b, nil
}

// spansOfTable returns the places of the live values of a sealed volume, given its verified table.
func (v *Volume) spansOfTable(b []byte, isLive Filter) (spans []span, err error) {
	err = v.disk.callBadger("badger table", v.dir, func() error {
		keys, err := table.OpenInMemoryTable(b, 1, &table.Options{})
		if err != nil {
			return err
		}
		it := keys.NewIterator(table.NOCACHE)
		for it.Rewind(); it.Valid(); it.Next() {
			found := it.Value()
			spans = logEntry{found.Meta, it.Key(), found.Value}.appendSpan(spans, isLive)
		}
		return it.Close()
	})
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.offset, b.offset) })
	return spans, err
}

// appendSpan appends the place of the entry's value, if that is in the value log and live. A nil filter accepts all.
func (e logEntry) appendSpan(spans []span, isLive Filter) []span {
	offset, size := e.pointer()
	if size == 0 || isLive != nil && !isLive(y.ParseKey(e.key)) {
		return spans
	}
	return append(spans, span{offset: offset, length: size, isEntry: true})
}

// An ownLog is the log of keys of a volume that this process writes.
type ownLog struct {
	data    []byte
	records []logEntry
	logEnds
}

// readOwnLog reads the log of keys, and verifies that it has all that was written. The caller holds mu.
//
// Badger reads its memtable, so a damaged entry goes unnoticed while the process runs. But it ends the log for the next
// one, which loses all later records, too.
func (v *Volume) readOwnLog() (l ownLog, err error) {
	path := v.workPath(keyLogName)
	if l.data, err = v.disk.readFirst(path, v.keyLogLimit()); err != nil {
		return l, err
	}
	l.records, l.keys, l.values = parseLog(l.data)

	const entryHead = 5 // bytes, of which some are never zero
	rest := l.data[l.keys:min(l.keys+entryHead, int64(len(l.data)))]
	endsEarly := v.failed == nil && slices.ContainsFunc(rest, func(c byte) bool { return c != 0 })
	if len(l.records) < v.count || endsEarly {
		return l, fmt.Errorf("%s, after %d of %d records: %w", path, len(l.records), v.count, ErrChecksum)
	}
	l.records = l.records[:v.count] // a failed write may have left more
	return l, nil
}

// spans returns the places of the live values from an offset on.
func (l ownLog) spans(from int64, isLive Filter) (spans []span) {
	for _, e := range l.records {
		if offset, _ := e.pointer(); offset >= from {
			spans = e.appendSpan(spans, isLive)
		}
	}
	return spans
}

// Abandon closes Badger for a quarantined volume that is not sealed, whose records are then lost. It does nothing to
// other volumes.
func (v *Volume) Abandon() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.writer == nil || v.Damage() == nil || v.isInMemory() {
		return
	}
	// Badger does not close without its directories.
	_ = os.Mkdir(v.dir, 0o700)
	_ = os.Mkdir(v.workPath(""), 0o700)
	v.dropWriter()
}
