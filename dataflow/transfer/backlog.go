package transfer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/ledger"
)

// Suffixes of the files next to the hidden directory, which only commits write.
const (
	backlogSuffix = ".pending"
	ledgerSuffix  = ".stored"
)

// A backlog has the versions that commits know of and have not stored. It is a JSON file, not keyed
// state, because only a commit knows the stored files. A repeated commit leaves it as it is.
type backlog struct {
	Unfinished map[string]hiddenFile  `json:",omitempty"` // by name
	Refused    map[string]hiddenFile  `json:",omitempty"` // by the hash of the path
	Held       map[string]*heldMarker `json:",omitempty"` // by the hash of the path

	ledger   *ledger.Ledger
	saved    []byte    // content of the file
	obsolete []string  // hidden files to remove once the file does not refer to them
	reported []Pending // nil before the first report

	unconfirmed map[string]uint64 // by path, the versions whose receipts are due with the next commit
}

// pendingCounts has the values of a store's gauges.
type pendingCounts struct{ incomplete, held atomic.Int64 }

// A hiddenFile is a version that is not complete, or was refused.
type hiddenFile struct {
	Name    string
	Path    []byte // as in wholeFile
	Version uint64
	Size    int64
}

// loadBacklog reads the backlog, once in each attempt. It leaves out versions whose hidden files users have removed.
func (s *store) loadBacklog() (*backlog, error) {
	if s.backlog != nil {
		return s.backlog, nil
	}
	b := &backlog{
		Unfinished: map[string]hiddenFile{}, Refused: map[string]hiddenFile{}, Held: map[string]*heldMarker{},
		ledger: ledger.New(s.hidden + ledgerSuffix),
	}
	saved, err := os.ReadFile(s.hidden + backlogSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		saved, err = []byte("{}"), nil
	}
	if err != nil {
		return nil, s.describeError("read the list of pending files", "", err)
	}
	if err := json.Unmarshal(saved, b); err != nil {
		return nil, fmt.Errorf("read %q: %w; remove that file, and send the markers that have not arrived again",
			s.hidden+backlogSuffix, err)
	}

	isGone := func(_ string, f hiddenFile) bool { return !exists(s.hiddenPath(f.Name)) }
	maps.DeleteFunc(b.Unfinished, isGone)
	maps.DeleteFunc(b.Refused, isGone)
	for key, m := range b.Held {
		if s.isSettled(m.Name) { // only the loss of the hidden directory leaves the backlog behind
			delete(b.Held, key)
			s.site.LeaveOut("markers lost", 1, "send the markers that the log names again")
			s.site.Log.Warn("the hidden files of a held marker are gone; send it again", "marker", string(m.Path))
		}
	}
	b.saved, s.backlog = saved, b
	return b, nil
}

// removeHidden removes the hidden directory, the backlog and the ledger.
func (s *store) removeHidden() error {
	s.backlog = nil
	return errors.Join(removeFile(s.hidden+backlogSuffix), removeFile(s.hidden+ledgerSuffix), os.RemoveAll(s.hidden))
}

func (s *store) hiddenPath(name string) string { return filepath.Join(s.hidden, name) }

// track adds the versions that a token leaves unfinished or refuses, and removes complete and discarded versions.
func (s *store) track(b *backlog, t token) {
	for _, f := range t.Unfinished {
		if exists(s.hiddenPath(f.Name)) { // before a repeated commit, a user may have removed it
			b.Unfinished[f.Name] = f
		}
	}
	for _, w := range t.Whole {
		delete(b.Unfinished, w.Name)
	}
	for _, name := range t.Discarded {
		delete(b.Unfinished, name)
	}
	for _, f := range t.Refused {
		s.trackRefused(b, f)
	}
}

// markRefused sets the [refusedMark] of a version, if it is of OpenMSIStream.
func (s *store) markRefused(name string) error {
	if !isClocked(name) {
		return nil
	}
	return setMark(s.hiddenPath(name + refusedMark))
}

// trackRefused adds a version to the backlog if it has a [refusedMark].
func (s *store) trackRefused(b *backlog, f hiddenFile) {
	f.Name += refusedMark
	key := hashPath(string(f.Path))
	if other, ok := b.Refused[key]; exists(s.hiddenPath(f.Name)) && other.Name != f.Name {
		if ok {
			b.obsolete = append(b.obsolete, other.Name)
		}
		b.Refused[key] = f
	}
}

// noteStored records files that are durably stored, or that [Files] has passed on.
func (s *store) noteStored(ctx context.Context, b *backlog, files []File) error {
	for _, f := range files {
		key := hashPath(f.Path)
		if refused, ok := b.Refused[key]; ok && refused.Version <= f.Version {
			delete(b.Refused, key)
			b.obsolete = append(b.obsolete, refused.Name)
		}
		if m := b.Held[key]; m != nil && m.Version <= f.Version {
			b.drop(m)
		}
	}
	if s.awaitsReceipts {
		return nil
	}
	return s.addToLedger(ctx, b, files)
}

// addToLedger ends the wait of markers for some files.
func (s *store) addToLedger(ctx context.Context, b *backlog, files []File) error {
	for _, f := range files {
		b.ledger.Add(f.Path, f.Version)
	}
	b.recheckAbove(files)
	if err := s.waitForSpace(ctx, "the list of stored files", b.ledger.Sync); err != nil {
		return s.describeError("note the stored files", "", err)
	}
	return nil
}

// save writes the backlog if it has changed, and then removes the obsolete files.
func (s *store) save(ctx context.Context, b *backlog) error {
	content, err := json.Marshal(b)
	if err == nil && !bytes.Equal(content, b.saved) {
		err = s.waitForSpace(ctx, "the list of pending files", func() error {
			return durable.WriteFile(s.hidden+backlogSuffix, content, 0o666)
		})
	}
	if err != nil {
		return s.describeError("write the list of pending files", "", err)
	}
	b.saved = content

	for _, name := range b.obsolete {
		if err := removeFile(s.hiddenPath(name)); err != nil {
			return s.describeError("remove an unfinished file", name, err)
		}
	}
	b.obsolete = nil
	return nil
}

// report sets the gauges, and calls the function of [WhenPending] if the backlog has changed.
func (s *store) report(ctx context.Context, b *backlog) error {
	s.counts.incomplete.Store(int64(len(b.Unfinished)))
	s.counts.held.Store(int64(len(b.Held)))
	if s.whenPending == nil {
		return nil
	}

	all := []Pending{}
	add := func(files map[string]hiddenFile, isRefused bool) {
		for _, f := range files {
			all = append(all, Pending{
				Path: string(f.Path), Version: f.Version, Size: f.Size, IsRefused: isRefused,
				Location: absolute(s.hiddenPath(f.Name)),
			})
		}
	}
	add(b.Unfinished, false)
	add(b.Refused, true)
	for _, m := range b.Held {
		all = append(all, m.pending(b.unconfirmed))
	}
	slices.SortFunc(all, func(a, b Pending) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Version, b.Version),
			cmp.Compare(a.Location, b.Location))
	})

	if reflect.DeepEqual(all, b.reported) {
		return nil
	}
	if err := s.whenPending(ctx, slices.Clone(all)); err != nil {
		return err
	}
	b.reported = all
	return nil
}
