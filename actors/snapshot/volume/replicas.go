package volume

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/durable"
)

// A Replica keeps a copy of a directory elsewhere. It receives changes in the order in which they became durable here.
// After each of them the copy looks as a crash could have left the directory.
type Replica interface {
	// Apply queues a change and returns at once. If the replica cannot apply the change, it must not apply any later
	// one, and Sync must fail.
	Apply(Change)
	// Sync returns when all changes so far are durable in the replica, or with an error. If the replica makes no
	// progress, Sync must fail instead of waiting for it.
	Sync() error
}

// ErrRetired is in the error of a replica that has failed while its successor is being made. [Replicas.Sync] ignores it.
var ErrRetired = errors.New("the replica is being replaced")

// Op is the operation of a change.
type Op uint8

const (
	// Replace gives a file the contents of Body, in one step.
	Replace Op = iota + 1
	// Append appends Body to a file, whose length is Offset.
	Append
	// Remove removes a file or a directory with all its files. It does nothing if the path does not exist.
	Remove
	// Retain removes everything from the directory except the names in Path, one a line.
	Retain
)

// Change is one change of a directory.
type Change struct {
	Op     Op
	Path   string // relative to the directory, with slashes
	Known  bool   // the replica may have the file with the same contents already
	Offset int64
	Length int64 // of Body
	Body   Body  // of Replace and Append; the replica closes it
}

// NewChange returns a change whose body is in memory. Several replicas may get it.
func NewChange(op Op, path string, offset int64, body []byte) Change {
	return Change{Op: op, Path: path, Offset: offset, Length: int64(len(body)), Body: memoryBody{bytes.NewReader(body)}}
}

// Body has the new bytes of a change. They can be read until Close, even if the file was changed or removed meanwhile.
// Each read must begin at 0 or where the one before has ended. It fails if the bytes are damaged.
type Body interface {
	io.ReaderAt
	io.Closer
}

// memoryBody is a Body in memory.
type memoryBody struct{ *bytes.Reader }

func (memoryBody) Close() error { return nil }

// Replicas is the set of replicas of a directory.
type Replicas struct {
	Root string // the directory

	mu  sync.Mutex
	all map[Replica]*replicaUse
}

// A replicaUse describes how a set uses one of its replicas.
type replicaUse struct {
	isRequired bool           // Sync waits for the replica
	syncing    sync.WaitGroup // calls of its Sync that are under way
}

// Add sends all further changes to a replica. Sync does not wait for it before [Replicas.Require].
func (s *Replicas) Add(r Replica) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[Replica]*replicaUse{}
	}
	s.all[r] = &replicaUse{}
}

// Require makes Sync wait for a replica. It does nothing if the replica has been removed.
func (s *Replicas) Require(r Replica) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if use := s.all[r]; use != nil {
		use.isRequired = true
	}
}

// Remove sends no more changes to a replica. It returns when no Sync waits for the replica, so that closing the replica
// cannot fail a Sync.
func (s *Replicas) Remove(r Replica) {
	s.mu.Lock()
	use := s.all[r]
	delete(s.all, r)
	s.mu.Unlock()

	if use != nil {
		use.syncing.Wait()
	}
}

// list returns the replicas.
func (s *Replicas) list() []Replica {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.all))
}

// Sync returns when all changes so far are durable in all required replicas.
func (s *Replicas) Sync() (err error) {
	for _, result := range s.startSyncs() {
		if why := <-result; !errors.Is(why, ErrRetired) {
			err = errors.Join(err, why)
		}
	}
	return err
}

// startSyncs calls Sync of each required replica in the background, and returns a channel for each result.
func (s *Replicas) startSyncs() (results []chan error) {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for r, use := range s.all {
		if use.isRequired {
			result := make(chan error, 1)
			use.syncing.Go(func() { result <- r.Sync() })
			results = append(results, result)
		}
	}
	return results
}

// sendRemoval tells all replicas to remove the file or directory at path.
func (d Disk) sendRemoval(path string) (err error) {
	for _, r := range d.Replicas.list() {
		err = errors.Join(err, d.sendTo(r, path, Change{Op: Remove}))
	}
	return err
}

// sendTo sends a change of the file at path to one replica. After an error the replica has not received the change.
func (d Disk) sendTo(r Replica, path string, c Change) error {
	name, err := filepath.Rel(d.Replicas.Root, path)
	if err != nil {
		return err
	}
	c.Path = filepath.ToSlash(name)
	r.Apply(c)
	return nil
}

// sendBody sends a part of a file, which replaces the file if it is its beginning.
func (d Disk) sendBody(r Replica, b *fileBody, isKnown bool) error {
	c := Change{Op: Append, Known: isKnown, Offset: b.offset, Length: b.length, Body: b}
	if b.offset == 0 {
		c.Op = Replace
	}
	return d.sendTo(r, b.file.Name(), c)
}

// sendFile sends a file that should contain data. The replica reads the file, so that a long queue takes no memory.
func (d Disk) sendFile(r Replica, path string, data []byte, isKnown bool) error {
	b, err := openBody(path, 0, 0, spansOf(data))
	if err != nil {
		return err
	}
	return d.sendBody(r, b, isKnown)
}

// CopyRecordTo verifies a file as [Disk.VerifyRecord] does, and sends it to a replica, which may have it already.
func (d Disk) CopyRecordTo(r Replica, path string) error {
	data, err := d.readRecord(path)
	if err != nil {
		return err
	}
	return d.sendFile(r, path, data, true)
}

// CopyTo sends a file that the caller has verified to a replica, which may have it already.
func (d Disk) CopyTo(r Replica, path string) error {
	fi, err := os.Stat(path)
	if err != nil {
		return err
	}
	b, err := openBody(path, 0, fi.Size(), nil)
	if err != nil {
		return err
	}
	return d.sendBody(r, b, true)
}

// logEnds are the ends of the two logs of a volume, as offsets from their beginning; see parseLog.
type logEnds struct{ values, keys int64 }

// keyLogLimit returns a number of bytes that the log of keys does not exceed. The log grows less per record than the
// memtable, whose size is known.
func (v *Volume) keyLogLimit() int64 { return v.memtableUsed + 4096 }

// sendLogs sends the new parts of the logs, which are durable, to the replicas. Keys point to values, so the values go
// first. The caller holds mu.
func (v *Volume) sendLogs() error {
	replicas := v.disk.Replicas.list()
	if len(replicas) == 0 {
		if !durable.IsTemporary(v.dir) { // it would make the kernel write the pages
			dropCached(filepath.Join(v.dir, valueLog), v.used) // pages beyond were read ahead and are written next
		}
		return nil
	}

	maps.DeleteFunc(v.sent, func(r Replica, _ logEnds) bool { return !slices.Contains(replicas, r) })

	log, err := v.readOwnLog()
	for _, r := range replicas {
		if err == nil {
			err = v.sendLogsTo(r, log)
		}
	}
	return v.observe(err)
}

func (v *Volume) sendLogsTo(r Replica, log ownLog) error {
	had, op := v.sent[r], Append
	if had == (logEnds{}) { // the replica has nothing of this volume, or an outdated copy
		op = Replace
	}
	if log.keys < had.keys {
		return fmt.Errorf("%s has lost its end: %w", v.workPath(keyLogName), ErrChecksum)
	}

	values, err := v.openBody(valueLog, had.values, log.values-had.values, log.spans(had.values, nil))
	if err == nil {
		err = v.disk.sendBody(r, values, false)
	}
	if err != nil {
		return err
	}

	// The replica may read this body late, and Badger empties the log of keys when it is closed.
	keys := memoryBody{bytes.NewReader(bytes.Clone(log.data[had.keys:log.keys]))}
	v.sent[r] = log.logEnds
	return v.disk.sendTo(r, v.workPath(keyLogName), Change{Op: op, Offset: had.keys, Length: keys.Size(), Body: keys})
}

// CopyTo sends the whole volume to a replica that has just been added. If the volume is damaged, either CopyTo or the
// replica fails, and the replica keeps the files that it has.
func (v *Volume) CopyTo(r Replica, isLive Filter) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.checkFiles()
	if err := v.Damage(); err != nil {
		return err
	}
	if v.sealed {
		return v.observe(v.copySealedTo(r, isLive))
	}

	// An outdated replica may have an earlier volume of the same name, whose seal would hide these logs.
	if err := v.disk.sendTo(r, filepath.Join(v.dir, sealName), Change{Op: Remove}); err != nil {
		return err
	}
	delete(v.sent, r) // so that sync sends the logs from the beginning
	if v.sync() != nil {
		// This sync or an earlier operation has failed, so the volume takes no more records. The replica gets the logs
		// as they are.
		return v.sendLogs()
	}
	return v.Damage()
}

func (v *Volume) copySealedTo(r Replica, isLive Filter) error {
	files, err := v.disk.readSealed(v.dir)
	if err != nil {
		return err
	}
	spans, err := v.spansOfTable(files[0], isLive)
	if err != nil {
		return err
	}

	values, err := v.openBody(valueLog, 0, v.valueBytes, spans)
	if err == nil {
		err = v.disk.sendBody(r, values, true)
	}
	for i, name := range sealedFiles {
		if err == nil {
			err = v.disk.sendFile(r, filepath.Join(v.dir, name), files[i], true)
		}
	}
	if err != nil {
		return err
	}
	return v.disk.sendTo(r, v.workPath(""), Change{Op: Remove})
}
