package volume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// valueThreshold is the length, in bytes, from which on Badger writes a value to the value log instead of the table. A
// value in the log is written once and never moved. The threshold must exceed the 20 bytes of the record with which
// Badger ends a transaction.
const valueThreshold = 256

// loggedBytes is valueThreshold, or less in a simulator, whose values would otherwise hardly reach the value log.
var loggedBytes = failpoint.NewThreshold[int64]("volume.value-bytes", valueThreshold)

// tableBytes is the size for which Badger's table builder allocates its first buffers; it allocates twice as much. A
// volume has a single table, which may be longer or shorter.
const tableBytes = 256 << 10

// badgerOptions returns options for a database that is written once, into one memtable and one value log file, and then
// sealed: no compaction, no caches and no second memtable.
//
// Records become durable by DB.Sync. It skips all memtables but the last, which does not matter with a single one. The
// alternative, SyncWrites, costs half of the throughput and hides the error if the value log cannot be synced.
//
// VerifyValueChecksum is needed for closing: without it, reading a value with a damaged length leaves a lock behind
// that DB.Close waits for.
func badgerOptions(dir string, capacity, memtable int64) badger.Options {
	logged := loggedBytes.Get()
	if filepath.Base(filepath.Dir(dir)) == trialDir { // its values must lie where storedTable expects them
		logged = valueThreshold
	}
	return badger.DefaultOptions(dir).
		WithLogger(nil).           // the errors that matter are returned, too
		WithBypassLockGuard(true). // the state directory is locked already
		WithSyncWrites(false).
		WithValueThreshold(logged).
		WithValueLogFileSize(capacity).
		WithMemTableSize(memtable).
		WithNumMemtables(1).
		WithBaseTableSize(tableBytes).
		WithNumCompactors(0).
		WithCompression(options.None).
		WithBlockCacheSize(0).
		WithMetricsEnabled(false).
		WithDetectConflicts(false).
		WithChecksumVerificationMode(options.OnTableAndBlockRead).
		WithVerifyValueChecksum(true).
		WithNumVersionsToKeep(1)
}

// openBadger opens a database. If badger.Open fails, it may return an unusable database besides the error, and a read
// from it would never return. openBadger returns nil instead.
func openBadger(d Disk, o badger.Options) (db *badger.DB, err error) {
	err = d.callBadger("badger open", o.ValueDir, func() (err error) {
		db, err = badger.Open(o)
		return err
	})
	if err != nil {
		return nil, err
	}
	return db, nil
}

// A badgerWriter is the open Badger database of a volume that is not sealed.
type badgerWriter struct {
	disk     Disk
	dir      string
	reserved logEnds
	db       io.Closer    // see dbOf
	mapped   mapping      // memory mapping of the value log; it stays in place until db is closed
	read     atomic.Int64 // bytes read since the mapping was last released, roughly
}

// newBadgerWriter reserves all disk space that a volume can need, and opens its database.
func (v *Volume) newBadgerWriter() (writer, error) {
	if err := v.reserveSpace(); err != nil {
		return nil, err
	}
	db, err := openBadger(v.disk, badgerOptions(v.workPath(""), v.capacity, v.memtable).WithValueDir(v.dir))
	if err != nil {
		return nil, err
	}
	values, reserved := filepath.Join(v.dir, valueLog), logEnds{values: v.capacity, keys: 2 * v.memtable}
	err = errors.Join(v.disk.Reserve(values, reserved.values), v.disk.Reserve(v.workPath(keyLogName), reserved.keys))
	if err != nil {
		v.closeWriter(db)
		return nil, err
	}
	return &badgerWriter{disk: v.disk, dir: v.dir, reserved: reserved, db: db, mapped: mappingOf(values)}, nil
}

// refusals are the errors of a file system that cannot sync a directory or map a file.
var refusals = []syscall.Errno{syscall.EINVAL, syscall.EBADF, syscall.ENOSYS, syscall.ENOTSUP, syscall.EOPNOTSUPP}

func (w *badgerWriter) lengths() logEnds { return w.reserved }

// Close closes the database.
func (w *badgerWriter) Close() error { return w.db.Close() }

// dbOf returns the database of a writer. If a field or a method named its type, each package that can reach a Volume
// would compile Badger's generic caches.
func dbOf(w *badgerWriter) *badger.DB { return w.db.(*badger.DB) }

func (w *badgerWriter) write(recs []Record) error {
	defer w.mapped.release()
	return w.disk.callBadger("badger commit", w.dir, func() error {
		txn := dbOf(w).NewTransaction(true)
		defer txn.Discard()
		for _, r := range recs {
			if err := txn.Set(r.Key, r.Value); err != nil {
				return err
			}
		}
		return txn.Commit()
	})
}

// sync makes both logs durable.
func (w *badgerWriter) sync() error {
	if err := dbOf(w).Sync(); err != nil {
		return err
	}
	return errors.Join(
		syncedPoint.At(filepath.Join(w.dir, valueLog)), syncedPoint.At(filepath.Join(w.dir, workDir, keyLogName)))
}

func (w *badgerWriter) get(key, buf []byte) ([]byte, error) {
	err := dbOf(w).View(func(txn *badger.Txn) error {
		item, err := txn.Get(key)
		if err != nil {
			return err
		}
		err = item.Value(func(b []byte) error {
			buf = append(buf, b...)
			if len(b) == 0 && item.ValueSize() > 0 {
				return ErrChecksum // Badger only logs a wrong checksum and returns an empty value
			}
			return nil
		})

		if w.read.Add(item.ValueSize()) >= mappedBytes {
			w.read.Store(0)
			w.mapped.release()
		}
		return err
	})
	return buf, err
}

func (w *badgerWriter) eachKey(f func(key []byte)) error {
	return dbOf(w).View(func(txn *badger.Txn) error {
		it := txn.NewIterator(badger.IteratorOptions{})
		defer it.Close()
		for it.Rewind(); it.Valid(); it.Next() {
			f(it.Item().Key())
		}
		return nil
	})
}

// closeTimeout limits how long closing waits for Badger, which retries without end if it cannot create a file.
const closeTimeout = 5 * time.Second

// closeWriter closes the writer of a sealed volume, or of one that is not used. It reports whether the call has
// returned.
//
// When Badger closes, it first writes its memtable to a table file through a memory mapping. Nothing needs that table,
// but the write would end the process with SIGBUS if the disk were full. So closeWriter first removes the ballast file,
// whose only purpose is to keep that space free.
func (v *Volume) closeWriter(db io.Closer) bool {
	err := v.disk.RemoveAll(v.workPath(ballastName))
	if err == nil {
		done := make(chan error, 1)
		go func() { done <- v.disk.callBadger("badger close", v.dir, db.Close) }()

		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		select {
		case err = <-done:
		case <-ctx.Done():
			err = fmt.Errorf("not done after %v; check that the disk exists and has free space and inodes",
				closeTimeout)
		}
	}
	if err != nil && v.Damage() == nil {
		v.log.Warn("badger does not close a volume, which is intact", "dir", v.dir, "err", err)
	}
	return err == nil
}

// callBadger calls Badger for the volume in dir, and turns a panic into an error. A memory fault becomes EIO: the
// kernel raises it if it cannot read a page of a mapped file from the disk.
func (d Disk) callBadger(call, dir string, f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		r := recover()
		if fault, ok := r.(interface{ Addr() uintptr }); ok {
			err = fmt.Errorf("read a mapped file at %#x: %w", fault.Addr(), syscall.EIO)
		} else if r != nil {
			err = fmt.Errorf("badger panicked: %v", r)
		}
	}()
	return d.try(call, dir, f)
}
