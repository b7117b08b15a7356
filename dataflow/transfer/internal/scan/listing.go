package scan

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/transfer/internal/journal"
)

// A listing is one pass through the directory.
type listing struct {
	*Scanner
	now        time.Duration // since the scanner began
	changing   map[journal.Key]candidate
	untilQuiet time.Duration // time until the first candidate may be quiet

	isFirst     bool                 // the directory has never been listed to its end
	present     map[journal.Key]bool // the files found, if the journal is to be compacted; otherwise nil
	files       int
	hidden      int    // files and directories that are left out for their names
	firstHidden string // path of one of them

	markers []marker // that are quiet, and not in the journal
	held    []Held
	holding map[journal.Key]hold
	stuck   int // held markers that wait for unreadable files; changing has them, too

	problems   Problems
	unreadable map[string]bool // paths of the problems, if there may be markers
}

const (
	// entriesAtOnce limits the memory for large directories.
	entriesAtOnce = 4096
	// maxPending is the size of new entries that are committed before the listing ends.
	maxPending = 1 << 20
	// longChanging is how much longer than the quiet period a file may change before the log names it.
	longChanging = time.Minute
)

// listDir lists a directory and those below it. It returns an error if the directory itself cannot
// be listed.
func (l *listing) listDir(ctx context.Context, dir string) error {
	subdirs, err := l.listFiles(ctx, dir)
	if err != nil {
		return err
	}
	for _, sub := range subdirs {
		err := l.listDir(ctx, sub)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			l.addProblem(sub, fmt.Errorf("%w; make the directory readable for this program, or exclude it", err))
		}
	}
	return nil
}

// listFiles handles the files in a directory and returns the directories in it.
func (l *listing) listFiles(ctx context.Context, dir string) (subdirs []string, err error) {
	full := l.fullPath(dir)
	l.Watch.Add(full) // before listing, so that no change is missed
	f, err := os.Open(full)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	for {
		entries, err := f.ReadDir(entriesAtOnce)
		slices.SortFunc(entries, func(a, b fs.DirEntry) int { return cmp.Compare(a.Name(), b.Name()) })
		for _, e := range entries {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			file := path.Join(dir, e.Name())
			switch {
			case !l.selects(file, e.IsDir()):
			case !utf8.ValidString(e.Name()):
				l.addProblem(file, fmt.Errorf("read %q: the name is not UTF-8; rename the file, or exclude it",
					l.fullPath(file)))
			case e.IsDir():
				subdirs = append(subdirs, file)
			default:
				l.visit(ctx, file, e)
			}
		}
		if errors.Is(err, io.EOF) {
			return subdirs, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

func (l *listing) fullPath(file string) string { return filepath.Join(l.Dir, filepath.FromSlash(file)) }

// selects reports whether a file is sent, or a directory is entered.
func (l *listing) selects(file string, isDir bool) bool {
	if l.Names.Hides(file, isDir) && l.Names.Selects(file) {
		l.hidden, l.firstHidden = l.hidden+1, cmp.Or(l.firstHidden, file)
	}
	if isDir {
		return l.Names.Enters(file)
	}
	return l.Names.Accepts(file)
}

// visit handles a file. Symbolic links and special files are left out and counted once.
func (l *listing) visit(ctx context.Context, file string, e fs.DirEntry) {
	info, err := e.Info()
	if err != nil {
		l.addUnreadable(file, err)
		return
	}
	l.files++
	if l.present != nil {
		l.present[journal.KeyOf(file)] = true
	}
	isResent := l.Resend != nil && info.Mode().IsRegular() && l.Resend(file)
	if isResent && l.Journal.Forget(file) {
		l.Site.Count("resent", 1)
	}

	now := journal.Entry{
		Kind: journal.Known, Path: file, Size: info.Size(), Modified: info.ModTime(), Identity: identityOf(info),
	}
	latest, ok := l.Journal.Find(file, now.Size, now.Modified)
	switch {
	case ok && (latest.Identity == now.Identity || !info.Mode().IsRegular()):
	case ok && latest.Identity == 0: // the entry is of a release that kept no identities
		latest.Identity = now.Identity
		l.Journal.Note(latest)
	case !info.Mode().IsRegular():
		l.add(now)
		l.Site.LeaveOut("omitted", 1, "only regular files are sent, so replace or exclude links and special files")
	case l.isFirst && l.NewOnly && !isResent:
		l.add(now)
	default:
		l.check(ctx, file, info)
	}
}

// check adds a new version of a file if it has been unchanged for the quiet period.
func (l *listing) check(ctx context.Context, file string, info fs.FileInfo) {
	if err := l.recentFailure(file); err != nil {
		l.addUnreadable(file, err)
		return
	}
	c := l.candidate(file, info.Size(), info.ModTime())
	if hasExactListings && c.since < l.now && !l.isQuiet(c) {
		l.checkLater(file, c)
		return
	}

	// Open the file to find out whether it can be read, and to get its current state. The listing
	// may have an older one.
	f, err := Open(l.fullPath(file))
	if isInUse(err) {
		c.since = l.now
		l.checkLater(file, c)
		return
	} else if err != nil {
		l.addUnreadable(file, err)
		return
	}
	defer f.Close()
	latest, looksSame := l.Journal.Find(file, f.Size, f.Modified)
	if looksSame && latest.Identity == f.Listed {
		return
	}
	if c = l.candidate(file, f.Size, f.Modified); !l.isQuiet(c) {
		l.checkLater(file, c)
		return
	}

	// A change of permissions, a link, and a new mount of some file systems also change the identity.
	if looksSame && l.hasDigest(ctx, f, latest.Digest) {
		latest.Identity = f.Listed
		l.Journal.Note(latest)
		return
	}
	e := journal.Entry{Kind: journal.Send, Path: file, Size: f.Size, Modified: f.Modified, Identity: f.Listed}
	if l.Names.IsMarker(file) {
		l.markers = append(l.markers, marker{e, c})
	} else if ctx.Err() == nil {
		l.add(e)
	}
}

// hasDigest reports whether a file is known to have the content with a digest.
func (l *listing) hasDigest(ctx context.Context, f *File, digest uint64) bool {
	if digest == 0 {
		return false
	}
	f.CleanPages()
	sum := sha256.New()
	return Copy(ctx, sum, f) == nil && DigestOf(sum.Sum(nil)) == digest
}

// candidate returns a file in its current state, and when it was first seen in this state.
func (l *listing) candidate(file string, size int64, modified time.Time) candidate {
	state := hash(uint64(size), uint64(modified.Unix()), uint64(modified.Nanosecond()))
	c, ok := l.waiting[journal.KeyOf(file)]
	if !ok {
		c.found = l.now
	}
	if !ok || c.state != state {
		c.state, c.since = state, l.now
	}
	return c
}

func (l *listing) isQuiet(c candidate) bool { return l.now-c.since >= l.Settle }

// checkLater makes the scanner list the directory again when the file may be quiet.
func (l *listing) checkLater(file string, c candidate) {
	if !c.isLogged && l.now-c.found > l.Settle+longChanging {
		c.isLogged = true
		l.Site.Log.Warn("a file keeps changing, and is not sent until it is quiet", "file", l.fullPath(file),
			"settle", l.Settle)
	}
	l.changing[journal.KeyOf(file)] = c
	l.untilQuiet = min(l.untilQuiet, max(0, c.since+l.Settle-l.now))
}

func (l *listing) add(e journal.Entry) {
	e.ChunkSize = l.ChunkSize
	l.Journal.Add(e)
	if l.Journal.Pending() > maxPending {
		_ = l.Journal.Commit() // the next call returns the error, too
	}
}

// presentFiles returns the files that were found, or nil if some may be missing.
func (l *listing) presentFiles() map[journal.Key]bool {
	if l.problems.Count > 0 || l.files == 0 {
		return nil
	}
	return l.present
}

func (l *listing) addProblem(path string, err error) {
	l.problems.add(err)
	if l.Names.HasMarkers() {
		l.unreadable[path] = true
	}
}

// addUnreadable reports a file that cannot be read, unless it was removed.
func (l *listing) addUnreadable(file string, err error) {
	if !errors.Is(err, fs.ErrNotExist) {
		l.addProblem(file, fmt.Errorf("%w; make the file readable for this program, or exclude it", err))
	}
}
