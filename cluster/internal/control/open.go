package control

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/oklog/ulid/v2"
	"go.etcd.io/bbolt"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// Names in the directory of a store. All releases make the directory of the snapshots after the file.
const (
	fileName      = "control.db"
	snapshotsName = "snapshots"
)

var resealPoint = failpoint.New("control.reseal")

// openStore opens the store in a directory, and checks all of it. The error wraps [ErrDamaged] if it is damaged. If the
// directory has never had a store, it gets one with a new identity.
func openStore(dir string) (*store, error) {
	data, err := os.ReadFile(filepath.Join(dir, fileName))
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, err
	case len(data) == 0 && exists(filepath.Join(dir, snapshotsName)):
		return nil, damaged("%s is missing or empty", fileName)
	case len(data) == 0:
		if err := createStore(dir, nil); err != nil {
			return nil, err
		}
	default:
		if err := checkPages(data); err != nil {
			return nil, damaged("%s: %w", fileName, err)
		}
	}

	s := &store{path: filepath.Join(dir, fileName), watch: func(string) func() { return func() {} }}
	if s.db, err = openBolt(s.path); err != nil {
		return nil, err
	}
	if err := s.verify(dir); err != nil {
		return nil, errors.Join(err, s.close())
	}
	s.closing, s.beginClose = context.WithCancel(context.Background())
	return s, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func openBolt(path string) (*bbolt.DB, error) {
	options := *bbolt.DefaultOptions
	options.Timeout = time.Second
	return bbolt.Open(path, 0o600, &options)
}

// createStore makes the file of a store with a new identity and further values. After a crash it is whole or missing.
func createStore(dir string, values map[string][]byte) error {
	path := filepath.Join(dir, fileName)
	if err := errors.Join(durable.MakeDir(dir), os.RemoveAll(path+newSuffix)); err != nil {
		return err
	}
	db, err := openBolt(path + newSuffix)
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		_, logErr := tx.CreateBucket(logBucket)
		b, err := tx.CreateBucket(valuesBucket)
		if err = errors.Join(err, logErr); err != nil {
			return err
		}
		for key, v := range values {
			err = errors.Join(err, b.Put([]byte(key), v))
		}
		return errors.Join(err, b.Put([]byte(nodeKey), []byte(ulid.Make().String())))
	})
	if err = errors.Join(err, db.Close()); err != nil {
		return err
	}
	return durable.Rename(path+newSuffix, path)
}

// contents is what a store is found to have.
type contents struct {
	found  seal        // as it would be written now
	stored *seal       // nil if this release has never written the store
	plain  []*raft.Log // entries without a checksum
}

// verify opens the snapshots, and compares them and all entries and values with their checksums. It adds the checksums
// that an earlier release has not written.
func (s *store) verify(dir string) (err error) {
	c := contents{found: seal{Values: map[string][]byte{}, Snapshots: map[string]uint32{}}}
	if s.snapshots, err = openSnapshots(dir, s); err != nil {
		return err
	}
	if err := s.snapshots.describe(&c.found); err != nil {
		return err
	}
	if err := s.guard(func() error { return s.db.View(c.read) }); err != nil {
		return err
	}
	if c.stored != nil {
		if err := c.stored.check(c.found); err != nil {
			return err
		}
	}
	s.sealed.Store(&c.found)

	if c.stored != nil && c.stored.Transaction == c.found.Transaction {
		if len(c.plain) > 0 {
			return damaged("entry %d has no checksum", c.plain[0].Index)
		}
		return nil
	}
	if c.stored != nil {
		resealPoint.Hit()
	}
	if err := s.commit(func(tx *bbolt.Tx, _ *seal) error { return putEntries(tx, c.plain) }); err != nil {
		return err
	}
	return s.passSynced()
}

// read reads all values and entries. The snapshots are in c.found already.
func (c *contents) read(tx *bbolt.Tx) error {
	values, entries := tx.Bucket(valuesBucket), tx.Bucket(logBucket)
	if values == nil || entries == nil || values.Get([]byte(nodeKey)) == nil {
		return damaged("%s lacks the entries or the identity of the node", fileName)
	}
	c.found.Transaction = tx.ID()
	err := values.ForEach(func(k, v []byte) error {
		if string(k) != sealKey {
			c.found.Values[string(k)] = slices.Clone(v)
		} else if c.stored = new(seal); !decodeRecord(v, c.stored) {
			return damaged("the copy of the term and the vote does not match its checksum")
		}
		return nil
	})
	if err != nil {
		return err
	}
	return entries.ForEach(c.readEntry)
}

// readEntry reads the next entry. Entries before it may be missing if the snapshot has them.
func (c *contents) readEntry(k, v []byte) error {
	l := &raft.Log{}
	isSealed := decodeRecord(v, l)
	switch next := max(c.found.Last, c.found.Covered) + 1; {
	case len(k) != 8:
		return damaged("the entry after %d has no index", c.found.Last)
	case !isSealed && !decodePlain(v, l), l.Index != binary.BigEndian.Uint64(k):
		return damaged("entry %d does not match its checksum", binary.BigEndian.Uint64(k))
	case l.Index > next:
		return damaged("entries %d to %d are missing, and in no snapshot", next, l.Index-1)
	case isSealed && c.stored == nil:
		return damaged("the copy of the term and the vote is missing")
	case !isSealed:
		c.plain = append(c.plain, l)
	}
	c.found.Last = l.Index
	return nil
}

// openLog opens the Raft log, which also has the identities of the node and its cluster. A new node gets an identity,
// and so does one whose log is damaged.
func (c *Control) openLog() (err error) {
	if err := finishReplacement(c.Dir); err != nil {
		return err
	}
	if c.store, err = openStore(c.Dir); errors.Is(err, ErrDamaged) {
		c.store, err = c.replaceDamaged(err)
	}
	if err != nil {
		return err
	}
	c.store.failed, c.store.fault = c.Failed, c.diskFault
	if c.Watch != nil {
		c.store.watch = c.Watch
	}

	// With a log but no cluster, the process was interrupted while it began one.
	if c.store.sealed.Load().Last > 0 && c.store.value(clusterKey) == "" {
		if err := c.store.Set([]byte(clusterKey), []byte(ulid.Make().String())); err != nil {
			return errors.Join(fmt.Errorf("store the identity of the cluster: %w", err), c.store.db.Close())
		}
	}
	return nil
}
