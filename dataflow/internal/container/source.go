package container

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A File is one version of a file or an object.
type File struct {
	Name    string `json:"name"` // with slashes
	Version string `json:"version"`
	Size    int64  `json:"size"`
}

// A Store has files. It may be an [operator.ResourceReader].
type Store interface {
	// Start connects to the store for an attempt.
	Start(ctx context.Context, site operator.Site) error
	// List returns the files, and the logs of their tables.
	List(ctx context.Context) (Listing, error)
	// Open opens a file. It and its Input return an [Unreadable] error if that version is gone.
	Open(f File) (Input, error)
	// Covers reports whether the name of a file could be in the list. It does no I/O.
	Covers(name string) bool
	// String names the place of the files, for errors.
	String() string
}

// An Input is an open file. ReadAt fills b, which ends within the file, or returns an error.
type Input interface {
	ReadAt(ctx context.Context, b []byte, at int64) error
	Close() error
}

// Unreadable is the error for a file whose remaining records no attempt can read.
type Unreadable struct{ Err error }

// Error returns the cause.
func (u Unreadable) Error() string { return u.Err.Error() }

// Unwrap returns the cause.
func (u Unreadable) Unwrap() error { return u.Err }

// A Source reads the files of a store. Each version of a file is a split, or each of its sections is. The source has
// no cursor, because neither names nor times of change grow in the order in which files appear. Checkpoints have all
// splits instead, until their files have left the store, or a [Window] has closed them.
type Source struct {
	Store   Store
	Format  *Format
	Package string // whose options errors name
	// StoreBytes is the memory of an Input.
	StoreBytes int64

	Every           time.Duration // between listings; 0 for only one
	Cuts            bool          // each section is a split
	SkipsUnreadable bool
	SkipsEmpty      bool // an empty file has no records, in any format
	IgnoresLogs     bool // of tables
	Partitions      []Partition

	mu                  sync.Mutex
	ctx                 context.Context // of the attempt
	site                operator.Site
	emptyRows           *EmptyRowWarning          // of the attempt
	listed              map[File][]operator.Split // by the latest listing
	splits              []operator.Split          // the same, in order
	listBegan, listedAt time.Time                 // of the latest listing
	done                map[string]*doneSplit     // by ID
	selected            selection                 // by the latest listing
	hidden              map[string]string         // of the latest listing
	isPartial           bool                      // likewise
	listings            int                       // in this attempt
	isConfirming        bool                      // see confirmAfter
	notes               notes
	hasTrace            bool // according to a durable checkpoint
}

var _ interface {
	operator.Buffered
	operator.CachedLister
	operator.Catcher
	operator.Checker
	operator.Committer
	operator.Omitter
	operator.Poller
	operator.Pruner
	operator.ResourceReader
	operator.Restorer
	operator.Resumer
	operator.Rewinder
	operator.SplitDescriber
	operator.Starter
	operator.Unordered
} = (*Source)(nil)

// A Partition sets a field of records to a value in the path of their file.
type Partition struct {
	Name string
	Set  func(record unsafe.Pointer, value string)
}

// A doneSplit is read to its end, according to a durable checkpoint.
type doneSplit struct {
	file     File
	missed   int  // listings in a row that did not have the file
	isGone   bool // the latest listing has no version of the file
	closedBy int  // the number of the note that closes the file, or 0
}

// A payload describes a split.
type payload struct {
	File
	Extension string `json:"format"`
	Section   int    `json:"section,omitempty"`
	End       int    `json:"end,omitempty"`  // see Position
	Note      *note  `json:"note,omitempty"` // if not nil, the other fields are zero
}

func (p payload) split() operator.Split {
	id := p.Name + "@" + p.Version
	if p.End > 0 {
		id += fmt.Sprintf("#%d", p.Section)
	}
	b, _ := json.Marshal(p) // its types can be encoded
	return operator.Split{ID: id, Payload: b}
}

func parsePayload(s operator.Split) (p payload, err error) {
	if json.Unmarshal(s.Payload, &p) != nil || p.Note == nil && (p.Name == "" || p.Extension == "") {
		return p, fmt.Errorf("the checkpoint has the split %q of another kind of source; "+
			remedy.Say("give the step another name"),
			s.ID)
	}
	return p, nil
}

// Grows reports whether the source looks for new files.
func (s *Source) Grows() bool { return s.Every > 0 }

// CatchesUp reports whether the first listing has all files. Each split ends.
func (s *Source) CatchesUp() bool { return s.window() == nil }

// Polls returns true, because each split ends.
func (s *Source) Polls() bool { return true }

// ListedAt implements [operator.CachedLister].
func (s *Source) ListedAt() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.listBegan
}

// Replayable returns true: a split names one version of its file.
func (s *Source) Replayable() bool { return true }

// Unordered reports whether files are cut.
func (s *Source) Unordered() bool { return s.Cuts }

// Reads reports whether the source would read the files of a sink.
func (s *Source) Reads(resource string) bool {
	r, ok := s.Store.(operator.ResourceReader)
	return ok && r.Reads(resource)
}

// maxReaders is the number of splits that a task reads at the same time.
const maxReaders = 32

// Buffers implements [operator.Buffered].
func (s *Source) Buffers(subtasks int) (least, most int64) {
	least = int64(subtasks) * (s.Format.ReadBytes + s.StoreBytes)
	return least, maxReaders * least
}

// Start connects to the store.
func (s *Source) Start(ctx context.Context, site operator.Site) error {
	s.mu.Lock()
	s.ctx, s.site, s.emptyRows = ctx, site, &EmptyRowWarning{Log: site.Log}
	s.mu.Unlock()
	s.Restored(nil)
	if s.Format.Start != nil {
		if err := s.Format.Start(ctx, site); err != nil {
			return err
		}
	}
	return s.Store.Start(ctx, site)
}

// Resumes returns an error if a checkpoint has unfinished splits of another place or format.
func (s *Source) Resumes(positions []operator.Committed) error {
	_, takesNotes := s.Store.(Window)
	for _, c := range positions {
		p, err := parsePayload(c.Split)
		switch {
		case err != nil:
			return err
		case c.Done && s.Grows(), p.Note != nil && takesNotes:
		case !s.Store.Covers(p.Name):
			return fmt.Errorf("the checkpoint reads %q, and the flow reads %v; restore the place, or "+
				remedy.Say("give the step another name")+" to read from the start", p.Name, s.Store)
		case p.Extension != s.Format.Extension:
			return fmt.Errorf("the checkpoint reads %q as %s, and the flow as %s; restore the format, or "+
				remedy.Say("give the step another name")+" to read from the start",
				p.Name, p.Extension, s.Format.Extension)
		}
	}
	return nil
}

// Restored starts from the splits of a checkpoint. Files keep the splits that they have there, even if Cuts has
// changed.
func (s *Source) Restored(positions []operator.Committed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listed, s.splits, s.listedAt, s.done = map[File][]operator.Split{}, nil, time.Time{}, map[string]*doneSplit{}
	s.listBegan, s.isPartial, s.listings, s.isConfirming = time.Time{}, false, 0, false
	s.hasTrace = false
	s.restoreNotes(positions)
	for _, c := range positions {
		if p, err := parsePayload(c.Split); err == nil && p.Note == nil {
			s.listed[p.File] = append(s.listed[p.File], c.Split)
		}
	}
	s.noteDone(positions)
}

// Committed notes the splits that a durable checkpoint has as finished.
func (s *Source) Committed(_ context.Context, _ uint64, positions []operator.Committed) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteDone(positions)
	return nil
}

func (s *Source) noteDone(positions []operator.Committed) {
	for _, c := range positions {
		s.hasTrace = s.hasTrace || c.Split.ID == traceID
		if !c.Done || !s.Grows() || s.done[c.Split.ID] != nil {
			continue
		}
		if p, err := parsePayload(c.Split); err == nil && p.Note != nil {
			s.noteDurable(c.Split.ID, p.Note)
		} else if err == nil {
			s.done[c.Split.ID] = &doneSplit{file: p.File}
		}
	}
}

// forgetAfter is the number of listings in a row that must lack a file. A store that starts may list too few.
const forgetAfter = 3

// confirmAfter is the longest time between the first listings of an attempt, while they all lack some file. Checkpoints
// do not count listings, so a job that restarts more often than it makes three would otherwise forget nothing.
const confirmAfter = time.Minute

// isListingDue reports whether the latest listing is too old. The caller holds the lock.
func (s *Source) isListingDue() bool {
	age := time.Since(s.listedAt)
	return s.isPartial || age >= s.Every || s.isConfirming && age >= confirmAfter
}

// Forgotten returns the finished splits whose files have left the store or are closed.
func (s *Source) Forgotten() (ids []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, d := range s.done {
		if d.missed >= forgetAfter && (s.hasTrace || !d.isGone) || 0 < d.closedBy && d.closedBy <= s.notes.durable {
			ids = append(ids, id)
			delete(s.done, id)
		}
	}
	return append(ids, s.forgetNotes()...)
}

// Splits lists the files, unless the latest listing is recent.
func (s *Source) Splits(ctx context.Context) ([]operator.Split, error) {
	s.mu.Lock()
	known, splits, isDue := s.listed, s.splits, s.isListingDue()
	isFirst, log := s.listedAt.IsZero(), s.site.Log
	var added []operator.Split
	if w := s.window(); w != nil && isDue {
		added, isDue = s.mayList(w)
	}
	s.mu.Unlock()
	if !isDue {
		return splits, nil
	}

	began := time.Now()
	l, err := s.list(ctx)
	if err != nil {
		return nil, err
	}
	files := l.Files
	if len(files) == 0 && !s.Grows() {
		return nil, s.errEmpty()
	} else if len(files) == 0 && isFirst && !l.IsPartial {
		log.Warn("there is nothing to read yet; the place is a key or a directory, and not a pattern. "+EmptyMeanwhile,
			"place", s.Store.String())
	}
	listed := make(map[File][]operator.Split, len(files))
	splits = added
	for _, f := range files {
		if listed[f] = known[f]; listed[f] == nil {
			if listed[f], err = s.splitsOf(ctx, f); err != nil {
				return nil, err
			}
		}
		splits = append(splits, listed[f]...)
	}
	return s.noteListing(listed, splits, began, l.IsPartial), nil
}

// EmptyMeanwhile ends the warning of a source that follows its files and has none. A backfill does not wait for them.
const EmptyMeanwhile = "Meanwhile the input counts as empty, so a sink that deletes other rows may empty its table"

func (s *Source) errEmpty() error {
	return operator.Permanent(fmt.Errorf("read %v: there is nothing to read; names that begin with a dot or an "+
		"underscore are left out", s.Store))
}

// list returns the listing of the store with only the files that count.
func (s *Source) list(ctx context.Context) (Listing, error) {
	l, err := s.Store.List(ctx)
	if err != nil {
		return Listing{}, err
	}
	s.warnOfHidden(l.Hidden)
	if s.IgnoresLogs || len(l.Logs) == 0 {
		return l, nil
	}
	s.mu.Lock()
	before, log := s.selected, s.site.Log
	s.mu.Unlock()
	now, err := selectFiles(l, s.Package, func(f File) ([]string, error) {
		if names, ok := before.batches[f]; ok {
			return names, nil
		}
		in := &input{store: s.Store, file: f, ctx: ctx}
		names, err := parseBatch(io.NewSectionReader(in, 0, f.Size))
		return names, errors.Join(in.explain(err), in.close())
	})
	if err != nil {
		return Listing{}, err
	}
	for dir, text := range now.warnings {
		if before.warnings[dir] == "" {
			log.Warn(text, "log", dir)
		}
	}
	maps.Copy(now.warnings, before.warnings) // a job that runs has uncommitted files again and again
	s.mu.Lock()
	defer s.mu.Unlock()
	s.selected, l.Files = now, now.files
	return l, nil
}

// warnOfHidden warns once of each hidden place that has output of a sink.
func (s *Source) warnOfHidden(hidden map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for place, file := range hidden {
		if s.hidden[place] == "" {
			s.site.Log.Warn("output of a sink is left out, because a name in its path begins with an underscore; "+
				"to read it, rename it or give its path to another source", "place", place, "file", file)
		}
	}
	s.hidden = hidden
}

// noteListing stores a listing. It returns its splits, with the trace if that is needed.
func (s *Source) noteListing(
	listed map[File][]operator.Split, splits []operator.Split, began time.Time, isPartial bool,
) []operator.Split {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.splits, s.listedAt, s.isPartial = splits, time.Now(), isPartial
	if !isPartial {
		s.listBegan = began
	}
	if s.window() != nil { // a file that the listing lacks may be in the next, so only notes let go of files
		maps.Copy(s.listed, listed)
		return s.splits
	}
	s.listed, s.listings, s.isConfirming = listed, s.listings+1, false
	for _, d := range s.done {
		d.missed++
		if listed[d.file] != nil {
			d.missed = 0
		} else if d.missed == s.listings && d.missed < forgetAfter {
			s.isConfirming = true
		}
	}
	if name := s.markGone(); name != "" && !s.hasTrace {
		s.splits = append(s.splits, traceOf(name))
	}
	return s.splits
}

// markGone sets isGone in the splits that are due to be forgotten. It returns the name of a file that is gone, or "".
func (s *Source) markGone() (name string) {
	isListed := sync.OnceValue(func() map[string]bool { return namesOf(slices.Collect(maps.Keys(s.listed))) })
	for _, d := range s.done {
		if d.isGone = d.missed >= forgetAfter && !isListed()[d.file.Name]; d.isGone {
			name = max(name, d.file.Name)
		}
	}
	return name
}

// splitsOf returns the splits of a new file. A file that cannot be read is one split, whose reader reports it.
func (s *Source) splitsOf(ctx context.Context, f File) (splits []operator.Split, err error) {
	whole := payload{File: f, Extension: s.Format.Extension}
	sections := 0
	if s.Cuts {
		in := &input{store: s.Store, file: f, ctx: ctx}
		sections, err = s.Format.Sections(io.NewSectionReader(in, 0, f.Size))
		if err = errors.Join(in.explain(err), in.close()); err != nil && !isUnreadable(err) {
			return nil, err
		}
	}
	if sections < 2 {
		return []operator.Split{whole.split()}, nil
	}
	for i := range sections {
		whole.Section, whole.End = i, i+1
		splits = append(splits, whole.split())
	}
	return splits, nil
}

// omittedTime limits the listing of Omitted, which only gives a warning.
const omittedTime = time.Minute

// Omitted reports files that have appeared since the flow first started.
func (s *Source) Omitted([]operator.Committed) operator.Unlisted {
	s.mu.Lock()
	ctx, cancel := context.WithTimeout(s.ctx, omittedTime)
	known := s.listed
	s.mu.Unlock()
	defer cancel()
	l, _ := s.list(ctx) // readers report a store that fails
	var names []string
	for _, f := range l.Files {
		if known[f] == nil {
			names = append(names, f.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return operator.Unlisted{fmt.Errorf("%d files are new or changed since the flow first started, and are not read, "+
		"such as %s; start over with another state directory", len(names),
		strings.Join(names[:min(3, len(names))], ", "))}
}
