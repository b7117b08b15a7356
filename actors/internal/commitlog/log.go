package commitlog

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// ErrClosed reports that a log takes no more records.
var ErrClosed = errors.New("the commit log is closed")

var lostReplicaPoint = failpoint.New("commitlog.lost-replica")

// A Log writes the logs of a state directory, one after the other. Any goroutine may call its methods.
type Log struct {
	disk volume.Disk // without replicas
	dir  string

	turn     chan struct{} // a semaphore for the fields below, which is held while replicas answer
	file     *volume.File  // nil while the log is closed
	base     Base
	last     uint64 // ID of the last record, or the checkpoint
	size     int64
	replicas []volume.Replica
}

// New returns a log that is closed.
func New(d volume.Disk, dir string) *Log {
	d.Replicas = nil
	return &Log{disk: d, dir: dir, turn: make(chan struct{}, 1)}
}

func (l *Log) lock() (unlock func()) {
	l.turn <- struct{}{}
	return func() { <-l.turn }
}

// Close makes the log refuse further records. It waits for an append that is under way.
func (l *Log) Close() {
	defer l.lock()()
	l.close()
}

func (l *Log) close() {
	if l.file != nil {
		_ = l.file.Close() // all records that count are synced
		l.file = nil
	}
}

// Start begins an empty log. The caller syncs the directory and the replicas.
func (l *Log) Start(base Base) error {
	defer l.lock()()
	l.close()
	return l.create(base, newHeader(base.Generation))
}

// create makes a file with some contents the current one.
func (l *Log) create(base Base, contents []byte) (err error) {
	name := Name(base.Checkpoint)
	l.send(volume.NewChange(volume.Replace, name, 0, contents))
	path := filepath.Join(l.dir, name)
	if err := l.disk.WriteFile(path, contents); err != nil {
		return err
	}
	l.base, l.last, l.size = base, base.Checkpoint, int64(len(contents))
	l.file, err = l.disk.OpenFile(path)
	return err
}

func (l *Log) send(c volume.Change) {
	for _, r := range l.replicas {
		r.Apply(c)
	}
}

// Append makes a record durable, here and in all replicas. Previous is the ID of the record before, or the base of an
// empty log. If base names the last record, another file begins. After an error the log is closed, and any copy may or
// may not have the record.
func (l *Log) Append(base Base, previous uint64, r Record) (err error) {
	defer l.lock()()
	switch {
	case l.file == nil:
		return ErrClosed
	case base.Generation != l.base.Generation || previous != l.last || base != l.base && base.Checkpoint != l.last:
		return fmt.Errorf("%w for record %d, because it ends with number %d", ErrClosed, r.ID, l.last)
	case base != l.base:
		err = l.rotate(base, r)
	default:
		err = l.append(r)
	}

	if err == nil {
		l.last = r.ID
		err = errors.Join(l.file.WriteAt(newNote(l.size, 0), noteAt), l.file.CheckName())
	}
	if err != nil {
		l.close()
	}
	return err
}

func (l *Log) append(r Record) error {
	b, offset := r.encode(l.base.Checkpoint, l.size), l.size
	l.size += int64(len(b))
	if len(l.replicas) > 0 {
		l.send(volume.NewChange(volume.Append, Name(l.base.Checkpoint), offset, b))
	}
	return l.syncWith(func() error {
		if err := l.file.WriteAt(b, offset); err != nil {
			return err
		}
		return l.file.Sync()
	})
}

// rotate begins another file with a record.
func (l *Log) rotate(base Base, r Record) error {
	old, size := l.file, l.size
	defer old.Close()
	l.file = nil
	if err := l.create(base, append(newHeader(base.Generation), r.encode(base.Checkpoint, headerBytes)...)); err != nil {
		return err
	}
	if err := l.syncWith(func() error { return l.disk.SyncDir(l.dir) }); err != nil {
		return err
	}
	return old.WriteAt(newNote(size, base.Checkpoint), noteAt)
}

// syncWith calls local while the replicas sync. It forgets the replicas that fail.
func (l *Log) syncWith(local func() error) error {
	var syncing sync.WaitGroup
	errs := make([]error, len(l.replicas))
	for i, r := range l.replicas {
		syncing.Go(func() { errs[i] = r.Sync() })
	}
	err := local()
	syncing.Wait()
	for i, why := range slices.Backward(errs) {
		if why != nil {
			lostReplicaPoint.Hit()
			l.replicas, err = slices.Delete(l.replicas, i, i+1), errors.Join(err, why)
		}
	}
	return err
}

// AddReplica sends the logs that follow some checkpoints to a replica, and then all further records. The checkpoints
// are in ascending order. The caller syncs the replica.
func (l *Log) AddReplica(r volume.Replica, bases []Base) error {
	defer l.lock()()
	if l.file != nil && !slices.Contains(bases, l.base) {
		bases = append(slices.Clone(bases), l.base)
	}
	if err := Send(l.disk, l.dir, bases, r); err != nil {
		return err
	}
	l.replicas = append(l.replicas, r)
	return nil
}

// RemoveReplica closes the log if a replica has a copy of it.
func (l *Log) RemoveReplica(r volume.Replica) {
	defer l.lock()()
	if i := slices.Index(l.replicas, r); i >= 0 {
		l.replicas = slices.Delete(l.replicas, i, i+1)
		l.close()
	}
}

// Send verifies the logs that follow some checkpoints, and sends them to a replica. Later files go first, so that an
// interrupted copy does not pass for a shorter log.
func Send(d volume.Disk, dir string, bases []Base, to volume.Replica) error {
	var all []*File
	for _, base := range bases {
		if slices.ContainsFunc(all, func(f *File) bool { return f.Base == base }) {
			continue
		}
		files, err := Read(d, dir, base)
		if err != nil {
			return err
		}
		all = append(all, files...)
	}
	for _, f := range slices.Backward(all) {
		to.Apply(volume.NewChange(volume.Replace, Name(f.Checkpoint), 0, f.Bytes))
	}
	return nil
}
