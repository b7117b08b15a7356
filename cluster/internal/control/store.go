package control

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/oklog/ulid/v2"
	"go.etcd.io/bbolt"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// Buckets of the store. Identity, votes and log are in one file, so that a node has all of them or none.
var (
	logBucket    = []byte("entries") // by index
	valuesBucket = []byte("values")  // such as the term, the vote and the identity
)

// Keys of values that this package stores. Raft has others.
var (
	nodeKey    = []byte("identity")
	clusterKey = []byte("cluster") // that the node belongs to
)

// Points before a transaction, and after it is durable.
var (
	writePoint  = failpoint.New("control.write")
	syncedPoint = failpoint.New("control.synced")
)

// store keeps the log and the votes of raft on disk. Everything that a method has stored is synced when it returns.
type store struct {
	db     *bbolt.DB
	failed func(error)  // see Config.Failed
	fault  func() error // see Config.diskFault

	isBroken   atomic.Bool     // all further writes fail
	closing    context.Context // ends when the node closes
	beginClose context.CancelFunc
}

func openStore(dir string) (*store, error) {
	options := *bbolt.DefaultOptions
	options.Timeout = time.Second
	db, err := bbolt.Open(filepath.Join(dir, "control.db"), 0o600, &options)
	if err != nil {
		return nil, err
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		_, logErr := tx.CreateBucketIfNotExists(logBucket)
		_, valuesErr := tx.CreateBucketIfNotExists(valuesBucket)
		return errors.Join(logErr, valuesErr)
	})
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	s := &store{db: db}
	s.closing, s.beginClose = context.WithCancel(context.Background())
	return s, nil
}

// update writes a transaction. After an error of the device nobody knows what the file has, so the store is broken. A
// disk that is full may have room again.
func (s *store) update(write func(*bbolt.Tx) error) (err error) {
	if s.isBroken.Load() {
		return errors.New("an earlier write to the log has failed")
	}
	if s.fault != nil {
		err = s.fault()
	}
	if err == nil {
		err = writePoint.At(s.db.Path())
	}
	if err == nil {
		err = s.db.Update(write)
	}
	if err == nil && !s.db.NoSync {
		err = syncedPoint.At(s.db.Path())
	}
	if volume.FailedDevice(err) {
		s.setBroken(err)
	}
	return err
}

func (s *store) setBroken(why error) {
	if !s.isBroken.Swap(true) && s.failed != nil {
		s.failed(fmt.Errorf("write the Raft log: %w", why))
	}
}

// openSnapshots opens the snapshots of the state. It returns an error if entries are neither in the log nor in a
// snapshot.
func openSnapshots(dir string, s *store, log hclog.Logger) (raft.SnapshotStore, error) {
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(dir, 1, log)
	if err != nil {
		return nil, err
	}
	all, err := snapshots.List()
	if err != nil {
		return nil, err
	}
	covered := uint64(0)
	if len(all) > 0 {
		covered = all[0].Index
	}
	first, err := s.FirstIndex()
	if err == nil && first > covered+1 {
		err = fmt.Errorf("entries %d to %d are in no snapshot: bring the snapshots back; if a quorum of the "+
			"cluster runs without this node, move its directory away, and it joins as a new node", covered+1, first-1)
	}
	return snapshots, err
}

// keyOf returns a key that sorts by n.
func keyOf(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// Set implements [raft.StableStore].
func (s *store) Set(k, v []byte) error {
	return s.update(func(tx *bbolt.Tx) error { return tx.Bucket(valuesBucket).Put(k, v) })
}

// Get implements [raft.StableStore].
func (s *store) Get(k []byte) (v []byte, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		v = append(v, tx.Bucket(valuesBucket).Get(k)...)
		return nil
	})
	return v, err
}

// readID returns an identity. If there is none, it may make a new one.
func (s *store) readID(k []byte, create bool) (string, error) {
	v, err := s.Get(k)
	if err == nil && len(v) == 0 && create {
		v = []byte(ulid.Make().String())
		err = s.Set(k, v)
	}
	return string(v), err
}

// SetUint64 implements [raft.StableStore].
func (s *store) SetUint64(k []byte, v uint64) error {
	if string(k) == termKey {
		s.setTerm(v)
		return nil
	}
	return s.Set(k, keyOf(v))
}

// termKey is the key of raft's current term.
const termKey = "CurrentTerm"

// setTerm stores raft's term. Raft panics if that fails, so setTerm returns no error: it breaks the store, and waits
// until the node closes. A broken store keeps the node from voting and from accepting entries in a term that it would
// forget.
func (s *store) setTerm(term uint64) {
	if stored, err := s.GetUint64([]byte(termKey)); err == nil && stored == term { // as at each start
		return
	}
	if err := s.Set([]byte(termKey), keyOf(term)); err != nil {
		s.setBroken(err)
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

// FirstIndex implements [raft.LogStore].
func (s *store) FirstIndex() (uint64, error) { return s.indexAt((*bbolt.Cursor).First) }

// LastIndex implements [raft.LogStore].
func (s *store) LastIndex() (uint64, error) { return s.indexAt((*bbolt.Cursor).Last) }

// indexAt returns the index of the entry that seek finds, 0 if the log is empty.
func (s *store) indexAt(seek func(*bbolt.Cursor) (k, v []byte)) (index uint64, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		if k, _ := seek(tx.Bucket(logBucket).Cursor()); k != nil {
			index = binary.BigEndian.Uint64(k)
		}
		return nil
	})
	return index, err
}

// GetLog implements [raft.LogStore].
func (s *store) GetLog(index uint64, l *raft.Log) error {
	return s.db.View(func(tx *bbolt.Tx) error {
		v := tx.Bucket(logBucket).Get(keyOf(index))
		if v == nil {
			return raft.ErrLogNotFound
		}
		if err := json.Unmarshal(v, l); err != nil {
			return fmt.Errorf("read entry %d of the log: %w", index, err)
		}
		return nil
	})
}

// StoreLog implements [raft.LogStore].
func (s *store) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements [raft.LogStore].
func (s *store) StoreLogs(logs []*raft.Log) error {
	return s.update(func(tx *bbolt.Tx) error {
		for _, l := range logs {
			v, err := json.Marshal(l)
			if err != nil {
				return err
			}
			if err := tx.Bucket(logBucket).Put(keyOf(l.Index), v); err != nil {
				return err
			}
		}
		return nil
	})
}

// DeleteRange implements [raft.LogStore].
func (s *store) DeleteRange(first, last uint64) error {
	return s.update(func(tx *bbolt.Tx) error {
		for i := first; i <= last; i++ {
			if err := tx.Bucket(logBucket).Delete(keyOf(i)); err != nil {
				return err
			}
		}
		return nil
	})
}
