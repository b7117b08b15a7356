package transfer

import (
	"context"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"time"
)

// A transaction lists the changes of hidden files between two checkpoints.
type transaction struct {
	store      *store
	touched    map[string]bool       // hidden files with new data
	unfinished map[string]hiddenFile // touched versions that lack chunks, by name
	token      token
	isWanted   bool  // it must be committed even without changes
	failure    error // error of a sync, after which the system may have dropped the data
}

// A token is the part of a transaction that its commit needs. Checkpoints have it as JSON.
type token struct {
	Whole     []wholeFile `json:",omitempty"`
	Discarded []string    `json:",omitempty"` // names of hidden files
	Guarded   []string    `json:",omitempty"` // hashes of paths whose first version was refused
	// Unfinished has the versions that got chunks and lack others, and Refused the refused ones of OpenMSIStream.
	Unfinished []hiddenFile `json:",omitempty"`
	Refused    []hiddenFile `json:",omitempty"`
	// MarksEnd is false in tokens of earlier releases, which left no mark when a flow ended; see [store.ended].
	MarksEnd bool `json:",omitempty"`
}

// join adds the content of another token.
func (t *token) join(other token) {
	t.Whole = append(t.Whole, other.Whole...)
	t.Discarded = append(t.Discarded, other.Discarded...)
	t.Guarded = append(t.Guarded, other.Guarded...)
	t.Unfinished = append(t.Unfinished, other.Unfinished...)
	t.Refused = append(t.Refused, other.Refused...)
	t.MarksEnd = t.MarksEnd || other.MarksEnd
}

// A wholeFile is a complete hidden file.
type wholeFile struct {
	Name     string // of the hidden file
	Path     []byte // path below the directory; bytes, because it need not be UTF-8
	Modified time.Time

	// The other fields are zero in tokens of earlier releases.
	Version uint64 `json:",omitempty"`
	Size    int64  `json:",omitempty"`
	Hash    []byte `json:",omitempty"`
	// WasFree says that this is the first version, and that nothing was at its path when it was complete.
	WasFree bool `json:",omitempty"`
	// IsMarker says that the file has a manifest, and must be held.
	IsMarker bool `json:",omitempty"`
}

func newTransaction(s *store) *transaction {
	return &transaction{store: s, touched: map[string]bool{}, unfinished: map[string]hiddenFile{}}
}

func (t *transaction) isEmpty() bool {
	return !t.isWanted && len(t.touched) == 0 && len(t.token.Whole) == 0 && len(t.token.Discarded) == 0
}

func (t *transaction) touch(name string) { t.touched[name] = true }

func (t *transaction) add(name string, f File, isFree, isMarker bool) {
	delete(t.unfinished, name)
	whole := wholeFile{name, []byte(f.Path), f.Modified, f.Version, f.Size, f.Hash, isFree, isMarker}
	t.token.Whole = append(t.token.Whole, whole)
}

// leaveUnfinished records that the version of a chunk lacks other chunks.
func (t *transaction) leaveUnfinished(name string, k *Chunk) {
	if _, ok := t.unfinished[name]; !ok {
		t.unfinished[name] = hiddenFile{name, []byte(k.Path), k.Version, k.Size}
	}
}

// refuse records that a version was refused.
func (t *transaction) refuse(name string, f File) {
	if isClocked(name) {
		t.token.Refused = append(t.token.Refused, hiddenFile{name, []byte(f.Path), f.Version, f.Size})
	}
}

// guard records that the first version of a file was refused, so that the sink still does not own the path.
func (t *transaction) guard(path string) { t.token.Guarded = append(t.token.Guarded, hashPath(path)) }

func (t *transaction) discard(name string) {
	delete(t.touched, name)
	delete(t.touched, name+manifestSuffix)
	delete(t.unfinished, name)
	t.token.Discarded = append(t.token.Discarded, name)
}

// Persist makes the new data of hidden files durable.
func (t *transaction) Persist(ctx context.Context) ([]byte, error) {
	if t.failure != nil {
		return nil, t.failure
	}
	if t.store.shows {
		for _, f := range t.token.Whole {
			path := filepath.Join(t.store.hidden, f.Name)
			if err := setModified(path, f.Modified); err != nil {
				return nil, t.store.describeError("set the time of", string(f.Path), err)
			}
		}
	}

	if err := syncFiles(ctx, t.store.hidden, t.touched); err != nil {
		t.failure = t.store.describeError("sync", "", err)
		return nil, t.failure
	}
	t.token.MarksEnd, t.token.Unfinished = true, nil
	for _, name := range slices.Sorted(maps.Keys(t.unfinished)) {
		t.token.Unfinished = append(t.token.Unfinished, t.unfinished[name])
	}
	return json.Marshal(t.token)
}
