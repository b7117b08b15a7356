// Package follow reads files as they grow and as they are rotated.
//
//   - [Files] lists the files at a path as splits, and opens them.
//   - [Tail] reads one file to its end, and continues when the file grows. If the file was renamed,
//     compressed, or copied and emptied, it finds the unread text in the directory.
//   - [Watch] tells readers when files change.
//
// A followed file is identified by its inode, the time when it was created, and its first record.
// So it is the same piece under each of its names. [Files.Splits] decides which new files are
// copies of known ones, and which files were rotated away before they were seen.
//
// The listing and the readers share a registry of all pieces, and one reading of each directory.
package follow

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Config configures Files.
type Config struct {
	Path string // a file, a directory or a pattern
	// Settle is how long a renamed file must have been silent before its reader ends, and how long
	// readers search for a copy of text that is gone.
	Settle time.Duration
	Format text.Format // text.AnyFormat or text.PlainFormat
	Watch  Watch

	// Where the first record of a file ends:
	Header  bool // it follows a header
	MaxLine int
	Ends    text.Ends
	Quoted  bool // a quoted field may contain line ends
	// EndsInQuotes is as in [text.Scanner]. Several goroutines call it.
	EndsInQuotes func(line []byte, wasOpen bool) bool
}

// Files follows the files at a path. One goroutine at a time calls Splits, Restored and Forgotten.
// Any goroutine may call Open and use a Tail.
type Files struct {
	cfg      Config
	registry *registry
	state
}

// state is what one listing remembers for the next ones.
type state struct {
	hasListed  bool // the first listing is complete
	bases      map[string]*base
	inspected  map[string]inspection // by path
	suspects   map[string]suspect    // by ID
	ignored    map[string]string     // from the IDs of rotated files that are older than the source, to their bases
	searchedAt time.Time             // time of the latest search for missing files
	forgotten  []string              // IDs for the next call of Forgotten
	round      round
}

// A round is one listing. The first one of a source may take several calls of Splits.
type round struct {
	found   paths.Listing
	next    int // index in found of the next file to inspect; 0 if the round is over
	began   time.Time
	present map[string]bool           // paths
	changed map[string]split.Identity // by path: contents of files that have changed since the last round
	paths   map[string][]string       // by ID
	dirs    map[string]string         // directories without symbolic links
	splits  []operator.Split
	listed  map[string]bool // IDs of splits
}

// New returns Files that follow the path of cfg.
func New(cfg Config) *Files {
	return &Files{cfg: cfg, registry: newRegistry(), state: newState()}
}

func newState() state {
	return state{
		bases: map[string]*base{}, inspected: map[string]inspection{},
		suspects: map[string]suspect{}, ignored: map[string]string{},
	}
}

// Restored replaces all knowledge about files by the pieces in the checkpoint from which the flow
// continues.
func (f *Files) Restored(positions []operator.Committed) {
	f.registry.reset(positions)
	f.state = newState()
}

// Committed stores the positions of a durable checkpoint.
func (f *Files) Committed(positions []operator.Committed) { f.registry.setCommitted(positions) }

// firstPart is the time after which the first call of Splits returns the splits that it has found.
// Each further call takes as long as those before it together.
const firstPart = time.Second

// Splits lists the files that have a complete first record, old and new ones. The error may be an
// [operator.Unlisted] about files that were skipped; then the splits are valid.
//
// The first listing of many files may take long. Splits then returns a part of them, so that
// reading can begin, and continues with the next call.
func (f *Files) Splits(ctx context.Context) ([]operator.Split, error) {
	if f.round.next == 0 {
		found, err := paths.ListCommitted(f.cfg.Path)
		if err != nil {
			return nil, err
		}
		f.round.found = found
	}

	splits, errs := f.list(ctx)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if len(errs) > 0 {
		return splits, errs
	}
	return splits, nil
}

// Matched returns the number of files that the latest call of Splits has found at the path, with or without a record.
func (f *Files) Matched() int { return len(f.round.found.Files) }

// Listed returns the number of files among the splits of the latest call of Splits.
func (f *Files) Listed() int { return len(f.round.listed) }

func (f *Files) list(ctx context.Context) ([]operator.Split, operator.Unlisted) {
	r, now := &f.round, f.cfg.Watch.Now()
	if r.next == 0 {
		r.start(now)
		f.registry.startListing()
		f.registry.dirs.clear()
	}

	errs := slices.Clip(r.found.Unlisted)
	for i := r.next; i < len(r.found.Files); i++ {
		if ctx.Err() != nil {
			return nil, nil
		}
		r.next = i
		if !f.hasListed && f.cfg.Watch.Now().Sub(now) > max(firstPart, now.Sub(r.began)) {
			return r.splits, append(errs, f.registry.takeReports()...) // the next call continues at r.next
		}
		errs = append(errs, f.listFile(ctx, r.found.Files[i], r.found.Infos[i], now)...)
	}
	errs = append(errs, f.listRotated(ctx, now)...)
	if err := ctx.Err(); err != nil {
		return nil, nil
	}
	r.next = 0

	f.registry.setPaths(r.paths)
	f.storeTexts()
	f.forget(now)
	f.hasListed = true
	return r.splits, append(errs, f.registry.takeReports()...)
}

func (r *round) start(now time.Time) {
	files := len(r.found.Files)
	r.began = now
	r.present, r.changed = make(map[string]bool, files), map[string]split.Identity{}
	r.paths, r.listed = make(map[string][]string, files), make(map[string]bool, files)
	r.splits, r.dirs = make([]operator.Split, 0, files), map[string]string{}
	for _, path := range r.found.Files {
		r.present[path] = true
	}
}

var errCompressed = errors.New("skipped: compressed files cannot be " +
	"followed; use a path that does not match them")

// listFile lists the file at a path that the source covers.
func (f *Files) listFile(ctx context.Context, path string, info os.FileInfo, now time.Time) operator.Unlisted {
	p, err := f.inspect(ctx, path, info, now)
	if err == nil && p.Format > text.PlainFormat {
		err = fmt.Errorf("read %q: %w", path, errCompressed)
	}
	if err != nil {
		return operator.Unlisted{err}
	}

	id, _ := f.registry.idOf(p)
	if p.FirstRecord == 0 {
		id = ""
	}
	var errs operator.Unlisted
	if e := f.registry.entry(id); e.piece.CopyOf != "" {
		id, errs = f.listGrownCopy(p, e)
	} else if e.readToEnd {
		id, errs = f.listSuccessor(p, e)
	}
	f.setBase(path, id, now)
	if id == "" {
		return nil
	}
	return append(errs, f.listPiece(ctx, p, id, now, "")...)
}

// listPiece lists a piece, unless its file may become a copy of another one. basePath is the path from
// which the file was rotated away, or empty if the source covers the path of the file.
func (f *Files) listPiece(
	ctx context.Context, p split.Piece, id string, now time.Time, basePath string,
) operator.Unlisted {
	r := &f.round
	listed := f.registry.entry(id).split
	if listed.ID == "" { // the piece is unknown
		p, wait, err := f.classify(ctx, p, id, now, basePath)
		if err != nil {
			return operator.Unlisted{fmt.Errorf("read %q: %w", p.Path, err)}
		} else if wait {
			return nil
		}
		p.DirInode, p.Round = f.registry.dirs.of(p.Path).inode(), f.registry.nextRound(p)
		if listed, err = f.registry.add(id, p, f.inspected[p.Path].prefixes); err != nil {
			return operator.Unlisted{err}
		}
		delete(f.suspects, id)
	}

	r.paths[id] = append(r.paths[id], p.Path)
	if !r.listed[id] { // a file can have two names
		r.listed[id] = true
		r.splits = append(r.splits, listed)
	}
	return nil
}

// storeTexts stores the contents of the listed pieces that have changed, so that copies of them can be
// recognized.
func (f *Files) storeTexts() {
	if len(f.round.changed) == 0 {
		return
	}
	for id, names := range f.round.paths {
		if changed := f.round.changed[names[0]]; changed.Size > 0 {
			f.registry.setText(id, changed, f.inspected[names[0]].prefixes)
		}
	}
}

// Open returns a Tail that reads a piece from a position, under whatever name the file has now.
func (f *Files) Open(ctx context.Context, id string, p split.Piece, at split.Position) (*Tail, error) {
	t := &Tail{
		piece: p, id: id, registry: f.registry, cfg: &f.cfg,
		notifier: f.cfg.Watch.Notifier(realPath(p)), descriptors: descriptors,
		sample: sample{pos: at.Pos}, restored: fingerprintAt(at), size: max(at.Pos, at.Size), firstSize: -1,
	}
	t.grewAt = t.notifier.Now()
	if p.CopyOf != "" {
		t.phase = ended
	}
	if err := t.locate(ctx); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return t, nil
}
