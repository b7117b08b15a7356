package control

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// Buckets of the store. Identity, votes and log are in one file, so that a node has all of them or none.
var (
	logBucket    = []byte("entries") // by index
	valuesBucket = []byte("values")  // such as the term, the vote and the identity
)

// Keys of values.
const (
	nodeKey    = "identity"
	clusterKey = "cluster" // that the node belongs to
	rejoinKey  = "rejoins" // why the node has set its log aside, until it has caught up
	sealKey    = "seal"

	// Raft chooses these.
	termKey     = "CurrentTerm"
	voteTermKey = "LastVoteTerm"
	voteKey     = "LastVoteCand"
)

// Points before a transaction, and after it is durable.
var (
	writePoint  = failpoint.New("control.write")
	syncedPoint = failpoint.New("control.synced")
)

var damagePoint = failpoint.New("control.damaged-while-running")

// store keeps the log and the votes of raft on disk. Everything that a method has stored is synced when it returns, and
// everything that it returns has matched its checksum; see seal.go.
type store struct {
	db        *bbolt.DB
	path      string // of db, whose Path races with Close
	snapshots *snapshots
	failed    func(error)                     // see Config.Failed
	watch     func(what string) (done func()) // see Config.Watch
	fault     func() error                    // see Config.diskFault

	writing sync.Mutex           // held from the beginning of a transaction until sealed has its seal
	sealed  atomic.Pointer[seal] // of the latest transaction; never changed

	panicked atomic.Pointer[error] // see guard

	isRunning  atomic.Bool     // only goroutines of raft read entries
	isBroken   atomic.Bool     // all further writes fail
	closing    context.Context // ends when the node closes
	beginClose context.CancelFunc
}

// update writes a transaction, which may also change the seal.
func (s *store) update(write func(tx *bbolt.Tx, next *seal) error) (err error) {
	if s.isBroken.Load() {
		return errors.New("an earlier use of the log has failed")
	}
	defer s.watch("a write to the Raft log")()
	if s.fault != nil {
		err = s.fault()
	}
	if err == nil {
		err = writePoint.At(s.path)
	}
	if err == nil {
		err = s.commit(write)
	}
	if err == nil {
		err = s.passSynced()
	}
	s.observe(err)
	return err
}

// passSynced passes the point after a commit.
func (s *store) passSynced() error {
	if s.db.NoSync {
		return nil
	}
	return syncedPoint.At(s.path)
}

// commit writes a transaction with its seal.
func (s *store) commit(write func(tx *bbolt.Tx, next *seal) error) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	next := s.sealed.Load().clone()
	sealed := func(tx *bbolt.Tx) error {
		if err := write(tx, &next); err != nil {
			return err
		}
		next.Transaction = tx.ID()
		b, err := encodeRecord(&next)
		if err != nil {
			return err
		}
		return tx.Bucket(valuesBucket).Put([]byte(sealKey), b)
	}
	err := s.guard(func() error { return s.db.Update(sealed) })
	if err == nil {
		s.sealed.Store(&next)
	}
	return err
}

// guard calls f, which uses bbolt, and returns a panic as damage. bbolt panics on a damaged page, and its mapping
// faults if the file has been cut.
// It may keep its locks then, so it is not called again.
func (s *store) guard(f func() error) (err error) {
	if why := s.panicked.Load(); why != nil {
		return *why
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			why := damaged("%s: %v", fileName, p)
			s.panicked.Store(&why)
			err = why
		}
	}()
	return f()
}

// close closes the file. After a panic of bbolt it stays open until the process ends.
func (s *store) close() error {
	if s.panicked.Load() != nil {
		return nil
	}
	return s.db.Close()
}

// observe breaks the store after damage, and after an error of the device, when nobody knows what the file has. A disk
// that is full may have room again.
func (s *store) observe(err error) {
	if errors.Is(err, ErrDamaged) {
		damagePoint.Hit()
		s.setBroken(err)
	} else if volume.FailedDevice(err) {
		s.setBroken(fmt.Errorf("write the Raft log: %w", err))
	}
}

func (s *store) setBroken(why error) {
	if !s.isBroken.Swap(true) && s.failed != nil {
		s.failed(why)
	}
}

// keyOf returns a key that sorts by n.
func keyOf(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// Set implements [raft.StableStore]. An empty value deletes the key.
func (s *store) Set(k, v []byte) error {
	return s.update(func(tx *bbolt.Tx, next *seal) error {
		if len(v) == 0 {
			delete(next.Values, string(k))
			return tx.Bucket(valuesBucket).Delete(k)
		}
		next.Values[string(k)] = slices.Clone(v)
		return tx.Bucket(valuesBucket).Put(k, v)
	})
}

// Get implements [raft.StableStore].
func (s *store) Get(k []byte) ([]byte, error) {
	return slices.Clone(s.sealed.Load().Values[string(k)]), nil
}

// value returns the value of a key, "" if there is none.
func (s *store) value(key string) string { return string(s.sealed.Load().Values[key]) }

// SetUint64 implements [raft.StableStore].
func (s *store) SetUint64(k []byte, v uint64) error {
	if string(k) == termKey {
		s.setTerm(v)
		return nil
	}
	return s.Set(k, keyOf(v))
}

// setTerm stores raft's term. Raft panics if that fails, so setTerm returns no error: it breaks the store, and waits
// until the node closes. A broken store keeps the node from voting and from accepting entries in a term that it would
// forget.
func (s *store) setTerm(term uint64) {
	if stored, err := s.GetUint64([]byte(termKey)); err == nil && stored == term { // as at each start
		return
	}
	if err := s.Set([]byte(termKey), keyOf(term)); err != nil {
		s.setBroken(fmt.Errorf("write the Raft log: %w", err))
		<-s.closing.Done()
	}
}

// GetUint64 implements [raft.StableStore].
func (s *store) GetUint64(k []byte) (uint64, error) {
	v, err := s.Get(k)
	if err != nil || len(v) != 8 {
		return 0, err
	}
	return binary.BigEndian.Uint64(v), nil
}

// view reads in a transaction.
func (s *store) view(read func(*bbolt.Tx) error) error {
	err := s.guard(func() error { return s.db.View(read) })
	s.observe(err)
	return err
}

// FirstIndex implements [raft.LogStore].
func (s *store) FirstIndex() (index uint64, err error) {
	err = s.view(func(tx *bbolt.Tx) error {
		index = indexOf(tx.Bucket(logBucket).Cursor().First())
		return nil
	})
	return index, err
}

// LastIndex implements [raft.LogStore].
func (s *store) LastIndex() (uint64, error) { return s.sealed.Load().Last, nil }

// indexOf returns the index of the entry that a cursor has found, 0 for none.
func indexOf(key, _ []byte) uint64 {
	if key == nil {
		return 0
	}
	return binary.BigEndian.Uint64(key)
}

// GetLog implements [raft.LogStore].
//
// Raft panics if it cannot read an entry that it is to apply, and asks again for ever for one that it is to send. So
// after damage GetLog does not return to it: it breaks the store, waits until the node closes, and ends the goroutine.
func (s *store) GetLog(index uint64, l *raft.Log) error {
	err := s.view(func(tx *bbolt.Tx) error { return getEntry(tx, index, l) })
	if errors.Is(err, ErrDamaged) && s.isRunning.Load() {
		<-s.closing.Done()
		runtime.Goexit()
	}
	return err
}

func getEntry(tx *bbolt.Tx, index uint64, l *raft.Log) error {
	if v := tx.Bucket(logBucket).Get(keyOf(index)); v != nil {
		if !decodeRecord(v, l) || l.Index != index {
			return damaged("entry %d does not match its checksum", index)
		}
		return nil
	}
	var then seal // of this transaction: a writer may have removed the entry since, or added it
	isWhole := decodeRecord(tx.Bucket(valuesBucket).Get([]byte(sealKey)), &then)
	if !isWhole || then.Covered < index && index <= then.Last {
		return damaged("entry %d is missing", index)
	}
	return raft.ErrLogNotFound
}

// StoreLog implements [raft.LogStore].
func (s *store) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements [raft.LogStore].
func (s *store) StoreLogs(logs []*raft.Log) error {
	return s.update(func(tx *bbolt.Tx, next *seal) error {
		for _, l := range logs {
			next.Last = max(next.Last, l.Index)
		}
		return putEntries(tx, logs)
	})
}

func putEntries(tx *bbolt.Tx, logs []*raft.Log) error {
	for _, l := range logs {
		v, err := encodeRecord(l)
		if err != nil {
			return err
		}
		if err := tx.Bucket(logBucket).Put(keyOf(l.Index), v); err != nil {
			return err
		}
	}
	return nil
}

// DeleteRange implements [raft.LogStore].
func (s *store) DeleteRange(first, last uint64) error {
	return s.update(func(tx *bbolt.Tx, next *seal) error {
		entries := tx.Bucket(logBucket)
		if first <= next.Last && next.Last <= last { // before the deletions, whose empty pages confuse a cursor
			c := entries.Cursor()
			c.Seek(keyOf(first))
			next.Last = indexOf(c.Prev())
		}
		for i := first; i <= last; i++ {
			if err := entries.Delete(keyOf(i)); err != nil {
				return err
			}
		}
		return nil
	})
}
