package volume

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

const (
	valueLog = "000001.vlog" // long values
	workDir  = "writing"     // Badger's directory until the volume is sealed

	keyLogName  = "00001.mem" // in workDir: the log of the only memtable, which has the keys
	ballastName = "BALLAST"   // in workDir: keeps space free for the table that Badger writes when it is closed

	discardName = "DISCARD" // Badger ends the process if it cannot create this file
	discardSize = 1 << 20   // bytes

	mappedBytes = 512 << 10 // reads from an unsealed volume may keep this many bytes mapped

	entryOverhead = 64                 // upper limit of an entry's bytes in a log besides key and value
	nodeOverhead  = 256                // upper limit of an entry's bytes in the memtable besides key and inline value
	tableOverhead = 24                 // usual bytes of an entry in the table besides key and value
	txnOverhead   = entryOverhead + 20 // the end of a transaction and the header of a log
)

// spillBytes is how many written bytes are synced without waiting for Sync.
var spillBytes = failpoint.NewThreshold[int64]("volume.unsynced-bytes", 32<<20)

// MaxKey is the longest allowed key of a record, in bytes.
const MaxKey = 64

// A Volume is one Badger database of limited size. It is written by one process, sealed, and in the end removed as a
// whole. Any goroutine may call its methods.
type Volume struct {
	disk     Disk
	dir      string
	log      *slog.Logger
	capacity int64                 // of the value log, in bytes
	memtable int64                 // size of the memtable, in bytes
	damage   atomic.Pointer[error] // see Quarantine

	mu     sync.RWMutex // held for reading while records are read; guards the fields below
	writer writer       // nil once the volume is sealed
	reader *reader      // opened by the first read of a sealed volume; nil while it is suspended
	sealed bool
	closed bool  // the reader must not be opened again
	failed error // first error of a write or sync; the volume takes no more records and is not sealed

	count        int                 // records written
	used         int64               // bytes of the value log, at most
	memtableUsed int64               // bytes of the memtable, at most
	synced       int64               // value of used at the last sync
	sealedBytes  int64               // result of Size for the sealed volume; 0 if it is not known yet
	valueBytes   int64               // length of the value log once the volume is sealed
	sent         map[Replica]logEnds // up to where each replica has received the logs
}

// Record is one entry of a volume.
type Record struct{ Key, Value []byte }

// SpaceFor returns how many bytes of the value log and of the memtable a transaction with these records takes, at most.
func SpaceFor(recs []Record) (values, memtable int64) {
	values, memtable = txnOverhead, nodeOverhead
	for _, r := range recs {
		values += int64(len(r.Key)+len(r.Value)) + entryOverhead
		memtable += int64(len(r.Key)+min(len(r.Value), valueThreshold)) + nodeOverhead
	}
	return values, memtable
}

// RecordsFor returns how many records of any length fit into a memtable of the given size.
func RecordsFor(memtable int64) int {
	return int(memtable * 3 / 4 / (MaxKey + valueThreshold + nodeOverhead))
}

// TableBytes estimates the memory that a record takes while its volume is read, given the lengths of its key and value.
func TableBytes(key, value int) int64 {
	if value >= valueThreshold {
		value = 12 // a pointer
	}
	return int64(key+value) + tableOverhead
}

// Create makes an empty volume in a new directory. The capacity limits the value log and memtable limits the keys,
// both in bytes.
func Create(d Disk, dir string, capacity, memtable int64, log *slog.Logger) (v *Volume, err error) {
	v = &Volume{disk: d, dir: dir, log: log, capacity: capacity, memtable: memtable, sent: map[Replica]logEnds{}}
	switch {
	case d.IsView():
		v.writer = memoryWriter{}
	case needsPlainWriter(dir):
		err = v.create(v.newPlainWriter)
	default:
		if err = v.create(v.newBadgerWriter); isAny(err, refusals) {
			err = v.create(v.newPlainWriter)
		}
	}
	if err != nil {
		return nil, err
	}
	return v, nil
}

// create makes the directories of the volume and its writer. After an error it leaves nothing.
func (v *Volume) create(newWriter func() (writer, error)) (err error) {
	d := v.disk
	if err := d.mkdir(v.dir); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(v.dir))
		}
	}()
	if err := d.mkdir(v.workPath("")); err != nil {
		return err
	}
	if v.writer, err = newWriter(); err != nil {
		return err
	}
	if err = errors.Join(d.SyncDir(v.workPath("")), d.SyncDir(v.dir), d.SyncDir(filepath.Dir(v.dir))); err != nil {
		v.closeWriter(v.writer)
	}
	return err
}

// workPath returns the path of a file that exists only until the volume is sealed.
func (v *Volume) workPath(name string) string { return filepath.Join(v.dir, workDir, name) }

// reserveSpace returns an error if the disk has too little space for the volume. It must run before Badger creates its
// files, because Badger does not survive a full disk.
//
// The ballast file first takes the space of all files together. Then it shrinks to the size of the memtable, which
// Badger needs when it is closed, and the files take the rest.
func (v *Volume) reserveSpace() error {
	ballast := v.workPath(ballastName)
	if err := v.disk.Reserve(ballast, v.capacity+4*v.memtable+discardSize); err != nil {
		return err
	}
	return errors.Join(
		v.disk.truncate(ballast, v.memtable), v.disk.Reserve(filepath.Join(v.dir, discardName), discardSize))
}

// Fits reports whether the volume can take the records: there is enough reserved space, and no write has failed. A
// quarter of the memtable stays free, because Badger begins a second one when the first is full.
func (v *Volume) Fits(recs []Record) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	v.checkFiles() // a write to a truncated file would end the process
	values, memtable := SpaceFor(recs)
	return !v.sealed && v.failed == nil && v.Damage() == nil &&
		v.used+values <= v.capacity && v.memtableUsed+memtable <= v.memtable*3/4
}

// Write writes records in one transaction. They must fit; see [Volume.Fits]. They are durable after [Volume.Sync] with
// the returned position.
func (v *Volume) Write(recs []Record) (position int64, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.sealed || v.failed != nil {
		return 0, errors.Join(errors.New("the volume takes no more records"), v.failed)
	}
	if err := v.writer.write(recs); err != nil {
		v.failed = fmt.Errorf("write to %s: %w", v.dir, err)
		return 0, v.failed
	}

	values, memtable := SpaceFor(recs)
	v.count += len(recs)
	v.used += values
	v.memtableUsed += memtable
	if v.used-v.synced >= spillBytes.Get() {
		err = v.sync()
	}
	return v.used, err
}

// Sync makes all records up to a position durable. A caller that waits while another one syncs may find that its
// records have become durable, too.
func (v *Volume) Sync(position int64) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.synced >= position {
		return nil
	}
	return v.sync()
}

// sync makes all records durable and sends them to the replicas. The caller holds mu.
//
// After a failed sync the volume takes no more records. The kernel may have dropped the pages that it could not
// write, so a later sync could succeed without them.
func (v *Volume) sync() error {
	if v.failed != nil || v.sealed || v.Damage() != nil {
		return v.failed
	}
	err := v.disk.callBadger("badger sync", v.dir, v.writer.sync)
	if err == nil {
		err = v.sendLogs()
	}
	if v.observe(err) != nil && v.Damage() == nil {
		v.failed = fmt.Errorf("sync %s: %w", v.dir, err)
		return v.failed
	}
	v.synced = v.used
	return nil
}

// records reads the records of an open volume. A writer and a reader implement it.
type records interface {
	get(key, buf []byte) ([]byte, error)
	eachKey(f func(key []byte)) error
}

// A writer has the records of a volume that is not sealed.
type writer interface {
	records
	io.Closer
	write(recs []Record) error
	sync() error
	lengths() logEnds // that the files of the logs have, at least
}

// Get appends the value of a key to buf and returns the extended buffer. The error wraps [ErrChecksum] if the value has
// changed since it was written, and [fs.ErrClosed] if the volume has been closed.
func (v *Volume) Get(key, buf []byte) ([]byte, error) {
	err := v.withRecords(func(r records) (err error) {
		buf, err = r.get(key, buf)
		return err
	})
	return buf, err
}

// EachKey calls f with every key. The key is valid until f returns.
func (v *Volume) EachKey(f func(key []byte)) error {
	return v.withRecords(func(r records) error { return r.eachKey(f) })
}

// withRecords calls f with the records of the volume, which it opens if necessary.
func (v *Volume) withRecords(f func(records) error) error {
	v.mu.RLock()
	if v.writer == nil && v.reader == nil {
		v.mu.RUnlock()
		if err := v.openReader(); err != nil {
			return err
		}
		v.mu.RLock()
	}
	defer v.mu.RUnlock()

	return v.disk.callBadger("badger view", v.dir, func() error {
		switch {
		case v.writer != nil:
			return f(v.writer)
		case v.reader != nil:
			return f(v.reader)
		}
		return fs.ErrClosed
	})
}

// openReader opens a sealed volume for reading, unless it is open or has been closed.
func (v *Volume) openReader() (err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.writer == nil && v.reader == nil && !v.closed {
		v.reader, err = v.disk.openReader(v.dir)
	}
	return err
}

// Suspend seals the volume, if it is not sealed, and closes its files until the next read. If sealing fails, the volume
// stays open and readable, and the next call tries again.
func (v *Volume) Suspend() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.suspend()
}

// Close seals the volume, if it is not sealed, and closes it. If sealing fails, Close leaves the directory as a crash
// would, and does not close Badger: that would replace the log of keys by a table without a seal. See [Release].
func (v *Volume) Close() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	err := v.suspend()
	if v.writer != nil && !v.closed && !v.isInMemory() {
		v.strand()
	}
	v.closed = true
	return err
}

func (v *Volume) suspend() error {
	if v.isInMemory() {
		return nil
	}
	if v.failed != nil {
		return nil // the next process seals the volume
	}
	if !v.sealed {
		return v.seal()
	}
	if v.reader == nil {
		return nil
	}
	r := v.reader
	v.reader = nil
	return r.close()
}

// seal seals the volume and then closes Badger. The order matters: when Badger closes, it removes the log of keys, from
// which the seal is made.
func (v *Volume) seal() error {
	if err := v.sync(); err != nil {
		return err
	}
	v.checkFiles()
	log, err := v.readOwnLog()
	if err = cmp.Or(v.observe(err), v.Damage()); err != nil {
		return err
	}
	if err := v.disk.writeSeal(v.dir, log.records); err != nil {
		return err
	}

	w := v.writer
	v.writer, v.sealed, v.valueBytes = nil, true, log.values
	if v.closeWriter(w) {
		if err := v.disk.removeWorkFiles(v.dir); err != nil {
			v.log.Warn("remove what a sealed volume does not need", "dir", v.dir, "err", err)
		}
	}
	return nil
}

// Remove deletes a volume that has no more readers.
func (v *Volume) Remove() error {
	if err := v.Close(); err != nil && v.Damage() == nil {
		v.log.Warn("close volume before its removal", "dir", v.dir, "err", err)
	}
	v.Abandon()
	return v.disk.RemoveTree(v.dir)
}

// Size returns the disk space that the volume takes or has reserved, in bytes.
func (v *Volume) Size() (n int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.sealed {
		logs := v.writer.lengths()
		return logs.values + logs.keys + v.memtable // the table needs less than that
	}
	if v.sealedBytes > 0 {
		return v.sealedBytes
	}

	files, failed := os.ReadDir(v.dir)
	for _, e := range files {
		if fi, err := e.Info(); err != nil {
			failed = err
		} else {
			n += fi.Size()
		}
	}
	if failed == nil {
		v.sealedBytes = n
	}
	return n
}
