package control

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// remains is what can be read of a store, which may be damaged.
type remains struct {
	values   map[string][]byte
	snapshot raft.SnapshotMeta // zero for none
	state    []byte            // of the snapshot
	entries  []*raft.Log       // after the snapshot, in order; some may be missing
	last     uint64            // index at which the log should end
}

// readRemains reads a closed store. It also returns the damage, if there is any.
func readRemains(dir string) (r remains, damage, err error) {
	s, err := openStore(dir)
	if errors.Is(err, ErrDamaged) {
		damage = err
		r, err = salvage(dir)
		return r, damage, err
	} else if err != nil {
		return r, nil, err
	}
	defer func() { err = errors.Join(err, s.db.Close()) }()

	sealed := s.sealed.Load()
	r = remains{values: sealed.Values, last: max(sealed.Last, sealed.Covered)}
	err = r.readSnapshot(s.snapshots, nil)
	for i := r.snapshot.Index + 1; i <= sealed.Last && err == nil; i++ {
		l := &raft.Log{}
		r.entries, err = append(r.entries, l), s.GetLog(i, l)
	}
	return r, nil, err
}

// readSnapshot reads the latest snapshot, unless it is damaged or does not match its checksum in sums.
func (r *remains) readSnapshot(s *snapshots, sums map[string]uint32) error {
	m, err := s.latest()
	if m == nil {
		return err
	}
	state, err := s.read(m)
	if sum, ok := sums[m.ID]; errors.Is(err, ErrDamaged) || ok && sum != checksumOf(m) {
		return nil
	}
	r.snapshot, r.state = *m, state
	return err
}

// salvage reads a damaged store. It does not follow the pages of the file, but searches its bytes for records that
// match their checksums. So it also finds the copies that earlier transactions have left in free pages.
func salvage(dir string) (r remains, err error) {
	data, err := os.ReadFile(filepath.Join(dir, fileName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return r, err
	}
	var latest seal
	for s := range findRecords[seal](data, `{"Transaction":`) {
		if s.Transaction > latest.Transaction {
			latest = *s
		}
	}
	files, err := openSnapshots(dir, nil)
	if err == nil {
		err = r.readSnapshot(files, latest.Snapshots)
	}

	found := map[uint64]*raft.Log{}
	for l := range findRecords[raft.Log](data, `{"Index":`) {
		if other := found[l.Index]; l.Index > r.snapshot.Index && (other == nil || other.Term < l.Term) {
			found[l.Index] = l
		}
	}
	r.values, r.last = latest.Values, max(latest.Last, latest.Covered, r.snapshot.Index)
	for _, index := range slices.Sorted(maps.Keys(found)) {
		if l := found[index]; l.Term >= r.lastTerm() { // otherwise a later leader has cut it off
			r.entries, r.last = append(r.entries, l), max(r.last, index)
		}
	}
	return r, err
}

// findRecords iterates over the records in data that begin with a prefix and match their checksums.
func findRecords[T any](data []byte, prefix string) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for rest := range bytes.SplitSeq(data, []byte(prefix)) {
			end, v := bytes.Index(rest, []byte(checksumField))+checksumBytes, new(T)
			if end <= len(rest) && decodeRecord(append([]byte(prefix), rest[:end]...), v) && !yield(v) {
				return
			}
		}
	}
}

// lastTerm returns the term of the last entry.
func (r remains) lastTerm() uint64 {
	if len(r.entries) == 0 {
		return r.snapshot.Term
	}
	return r.entries[len(r.entries)-1].Term
}

// term returns the highest term that the node has heard of.
func (r remains) term() uint64 {
	if v := r.values[termKey]; len(v) == 8 {
		return max(binary.BigEndian.Uint64(v), r.lastTerm())
	}
	return r.lastTerm()
}

// cluster returns the identity of the node's cluster, "" if it is unknown.
func (r remains) cluster() string {
	var s controlv1.State
	if v := r.values[clusterKey]; len(v) > 0 || proto.Unmarshal(r.state, &s) != nil {
		return string(v)
	}
	return s.Cluster
}

// servers returns the latest configuration.
func (r remains) servers() []raft.Server {
	for _, l := range slices.Backward(r.entries) {
		if l.Type == raft.LogConfiguration {
			return raft.DecodeConfiguration(l.Data).Servers
		}
	}
	return r.snapshot.Configuration.Servers
}
