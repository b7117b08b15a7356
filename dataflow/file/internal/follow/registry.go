package follow

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A registry knows which file belongs to which piece. The listing and the readers of a source share
// it.
type registry struct {
	dirs   directories
	scarce atomic.Bool // the process has run out of descriptors

	mu     sync.Mutex        // protects the fields below
	pieces map[string]*entry // by ID
	copies map[string]string // from the ID of a copy to the ID of the copied piece
	// byRecord has the pieces by their first records, without copies. byPath has them by the path
	// at which they were found, and by the paths from which a file there may have been rotated
	// away.
	byRecord map[uint64][]*entry
	byPath   map[string][]*entry
	// withoutTime has the IDs of pieces without a time of creation, as in checkpoints of earlier
	// versions.
	withoutTime map[inodeAndRecord]string
	successors  map[string]*entry // the latest one, by the ID that its file has
	notes       notes
	trace       traceState
	reports     operator.Unlisted
	listing     int  // number of the latest listing
	restored    bool // there are pieces from a checkpoint, whose files may have changed since
}

type inodeAndRecord struct{ inode, record uint64 }

// An entry is a piece and what is known about its file.
type entry struct {
	id       string
	piece    split.Piece
	split    operator.Split
	paths    []string       // of the file in the latest listing that had it
	text     split.Identity // of the file in the latest listing that had it; Size is 0 before the first one
	prefixes prefixHashes   // of the text when it was found; zero for pieces from a checkpoint

	position  split.Position // in the latest durable checkpoint
	readToEnd bool           // in that checkpoint

	foundIn      int       // number of the listing that found the file
	listedIn     int       // number of the latest listing that has it
	missingSince time.Time // zero if the latest listing has the file
}

func newRegistry() *registry {
	r := &registry{dirs: directories{byPath: map[string]*directory{}}}
	r.reset(nil)
	return r
}

// reset replaces all entries by the pieces in a checkpoint.
func (r *registry) reset(positions []operator.Committed) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.pieces, r.copies = map[string]*entry{}, map[string]string{}
	r.byRecord, r.byPath = map[uint64][]*entry{}, map[string][]*entry{}
	r.withoutTime, r.successors = map[inodeAndRecord]string{}, map[string]*entry{}
	r.notes, r.reports, r.listing = notes{byID: map[string]*note{}}, nil, 0
	r.trace = noTrace
	r.scarce.Store(false)
	r.restored = len(positions) > 0
	for _, p := range positions {
		piece, err := split.Parse(p.Split)
		if err != nil || !piece.IsFollowed() {
			continue // opening the split returns the error
		}
		if piece.IsTrace() {
			r.trace = traceDurable
			continue
		}
		if piece.IsNote() {
			r.notes.add(p.Split.ID, piece, p.Done)
			continue
		}
		e := &entry{id: p.Split.ID, piece: piece, split: p.Split, paths: []string{piece.Path}}
		e.setCommitted(p)
		r.insert(e)
		if piece.Created == 0 {
			r.withoutTime[inodeAndRecord{piece.Inode, piece.FirstRecord}] = e.id
		}
	}
	r.restoreMissing()
}

func (e *entry) setCommitted(p operator.Committed) {
	position, err := split.ParsePosition(p.Offset)
	if err == nil {
		e.position = position
	}
	e.readToEnd = p.Done
}

// setCommitted stores the positions of a durable checkpoint.
func (r *registry) setCommitted(positions []operator.Committed) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range positions {
		if e := r.pieces[p.Split.ID]; e != nil {
			e.setCommitted(p)
		} else if n := r.notes.byID[p.Split.ID]; n != nil {
			n.isDurable = p.Done
		} else if p.Split.ID == traceID {
			r.trace = traceDurable
		}
	}
}

// idOf returns the ID under which a piece is known, or else its own ID.
func (r *registry) idOf(p split.Piece) (id string, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	id = p.ID()
	if e := r.successors[id]; e != nil {
		return e.id, true
	}
	if r.pieces[id] != nil {
		return id, true
	}
	if old, ok := r.withoutTime[inodeAndRecord{p.Inode, p.FirstRecord}]; ok {
		return old, true
	}
	return id, false
}

// add adds a piece that the current listing has found.
func (r *registry) add(id string, p split.Piece, prefixes prefixHashes) (operator.Split, error) {
	s, err := p.Split()
	if err != nil {
		return s, err
	}
	s.ID = id

	r.mu.Lock()
	defer r.mu.Unlock()
	r.insert(&entry{
		id: id, piece: p, split: s, paths: []string{p.Path}, prefixes: prefixes,
		foundIn: r.listing, listedIn: r.listing,
	})
	return s, nil
}

// insert adds an entry to all indexes. The caller must hold r.mu.
func (r *registry) insert(e *entry) {
	r.pieces[e.id] = e
	r.noteSuccessor(e)
	if e.piece.CopyOf != "" {
		r.copies[e.id] = e.piece.CopyOf
	} else {
		r.byRecord[e.piece.FirstRecord] = append(r.byRecord[e.piece.FirstRecord], e)
	}
	for _, path := range e.indexPaths() {
		r.byPath[path] = append(r.byPath[path], e)
	}
}

// indexPaths returns the path where the piece was found, and those from which it may have been
// rotated away.
func (e *entry) indexPaths() []string {
	dir, name := filepath.Split(e.piece.Path)
	paths := []string{e.piece.Path}
	for _, base := range baseNames(name) {
		paths = append(paths, dir+base)
	}
	return paths
}

// remove removes pieces and the knowledge of their copies.
func (r *registry) remove(pieces []entry) {
	if len(pieces) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, p := range pieces {
		e := r.pieces[p.id]
		delete(r.pieces, p.id)
		delete(r.withoutTime, inodeAndRecord{e.piece.Inode, e.piece.FirstRecord})
		if r.successors[e.piece.ID()] == e {
			delete(r.successors, e.piece.ID())
		}
		removeFrom(r.byRecord, e.piece.FirstRecord, e)
		for _, path := range e.indexPaths() {
			removeFrom(r.byPath, path, e)
		}
	}
	maps.DeleteFunc(r.copies, func(_, original string) bool { return r.pieces[original] == nil })
}

func removeFrom[K comparable](index map[K][]*entry, key K, e *entry) {
	remaining := slices.DeleteFunc(index[key], func(o *entry) bool { return o == e })
	index[key] = remaining
	if len(remaining) == 0 {
		delete(index, key)
	}
}

// An unlistedEntry is an entry whose file is not in the latest listing.
type unlistedEntry struct {
	entry
	copies []split.Piece // with only their inodes and times of creation
}

// readAndUnlisted returns the pieces that were read to their ends and are not in the latest
// listing.
func (r *registry) readAndUnlisted() (all []unlistedEntry) {
	r.mu.Lock()
	defer r.mu.Unlock()

	copies := map[string][]split.Piece{}
	for id, original := range r.copies {
		var c split.Piece
		if _, err := fmt.Sscanf(id, "%x-%x-", &c.Inode, &c.Created); err == nil {
			copies[original] = append(copies[original], c)
		}
	}
	for _, e := range r.pieces {
		if e.listedIn < r.listing && e.readToEnd {
			all = append(all, unlistedEntry{*e, copies[e.id]})
		}
	}
	return all
}

// setMissing stores since when the file of a piece has been missing.
func (r *registry) setMissing(id string, since time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pieces[id].missingSince = since
}

// hasPath reports whether a piece was found at a path or may have been rotated away from it.
func (r *registry) hasPath(path string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.byPath[path]) > 0
}

func (r *registry) startListing() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.listing++
}

// lastModified returns the latest modification time of the pieces that earlier listings have found
// at a path, or rotated away from it; 0 if there are none.
func (r *registry) lastModified(path string) (last int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.byPath[path] {
		if e.foundIn < r.listing {
			last = max(last, e.piece.Modified)
		}
	}
	return last
}

// foundPaths returns the paths at which pieces were found, each once.
func (r *registry) foundPaths() (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.pieces {
		all = append(all, e.piece.Path)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// setPaths stores the paths of the listed pieces.
func (r *registry) setPaths(paths map[string][]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, paths := range paths {
		if e := r.pieces[id]; e != nil {
			e.paths, e.listedIn, e.missingSince = paths, r.listing, time.Time{}
		}
	}
}

// setText stores the identity of a listed piece's text.
func (r *registry) setText(id string, text split.Identity, prefixes prefixHashes) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.pieces[id]; e != nil {
		e.text, e.prefixes = text, prefixes
	}
}

// entry returns a copy of an entry, or an empty entry for an unknown piece.
func (r *registry) entry(id string) entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.pieces[id]; e != nil {
		return *e
	}
	return entry{id: id}
}

// similarPieces returns the pieces, without copies, that have the given first record and may begin
// like the text with the given prefixes. The piece with the ID always is one of them if it has the
// first record.
func (r *registry) similarPieces(record uint64, prefixes prefixHashes, always string) (all []entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.byRecord[record] {
		if e.id == always || !e.prefixes.differ(&prefixes) {
			all = append(all, *e)
		}
	}
	slices.SortFunc(all, func(a, b entry) int { // the latest first
		return cmp.Or(cmp.Compare(b.piece.Created, a.piece.Created), cmp.Compare(b.piece.From, a.piece.From))
	})
	return all
}

// originalOf returns the ID of the piece whose copy has the given ID. It is empty if the file is
// not a copy.
func (r *registry) originalOf(id string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.copies[id]
}

// claimCopy marks a file as a copy of a piece, for the reader of the piece. It returns false if the
// file is a piece itself, or a copy of another piece.
func (r *registry) claimCopy(file, original string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if o, ok := r.copies[file]; ok {
		return o == original
	}
	if r.pieces[file] != nil {
		return false
	}
	r.copies[file] = original
	return true
}

// report keeps an error, to be logged with the next listing. Equal errors are reported once.
func (r *registry) report(err error) {
	r.noteScarcity(err)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.ContainsFunc(r.reports, func(n error) bool { return n.Error() == err.Error() }) {
		r.reports = append(r.reports, err)
	}
}

// takeReports returns the errors since the last call.
func (r *registry) takeReports() operator.Unlisted {
	r.mu.Lock()
	defer r.mu.Unlock()
	reports := r.reports
	r.reports = nil
	return reports
}

// noteScarcity remembers if err means that the process has run out of descriptors.
func (r *registry) noteScarcity(err error) {
	if isScarcity(err) {
		r.scarce.Store(true)
	}
}
