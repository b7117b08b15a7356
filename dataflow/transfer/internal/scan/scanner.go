// Package scan finds new and changed files in a directory and adds them to a journal.
package scan

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/journal"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/manifest"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/names"
)

// Config says which files a [Scanner] finds and when.
type Config struct {
	Dir    string
	Names  names.Filter
	Settle time.Duration // how long a file must be unchanged
	Poll   time.Duration // time between listings without a reported change
	// NewOnly leaves out the files of the first listing.
	NewOnly   bool
	ChunkSize int64 // of new versions, in bytes
	// Resend chooses files of the first listing that get a new version although they have not
	// changed. It may be nil. Resent is called when the journal has that.
	Resend func(file string) bool
	Resent func()
	// Manifests stores the manifests of markers. Report gets the held markers when they change; it may be nil.
	Manifests *manifest.Store
	Report    func(context.Context, []Held) error
}

// A Scanner adds new and changed files to a journal.
type Scanner struct {
	Config
	Journal *journal.Journal
	Watch   Watch
	Site    operator.Site

	began   time.Time
	waiting map[journal.Key]candidate // the changing files of the latest listing
	files   int                       // in the latest listing
	endWait func()                    // ends the wait for a directory that is unavailable; nil if it is there
	first   sync.Once                 // calls endFirst
	listed  chan struct{}             // closed after the first listing

	holds    map[journal.Key]hold // of the markers that the latest listing has held
	reported []Held               // nil before the first report

	mu       sync.Mutex
	problems Problems // of the latest listing
	failures map[journal.Key]failure
}

// A candidate is a file that is new or has changed, but may still be changing.
type candidate struct {
	state uint64 // hash of its size and modification time
	// found is when it became a candidate, and since when it was first seen in this state. Both count
	// from the start of the scanner.
	found, since time.Duration
	isLogged     bool
}

// New returns a Scanner. Its method Run scans.
func New(cfg Config, j *journal.Journal, w Watch, site operator.Site) *Scanner {
	return &Scanner{
		Config: cfg, Journal: j, Watch: w, Site: site, began: w.Now(), listed: make(chan struct{}),
		failures: map[journal.Key]failure{},
	}
}

// Limits of the time between two listings.
const (
	minPause = 100 * time.Millisecond
	maxPause = time.Minute
)

// Run lists the directory again and again, until ctx ends or the journal fails. The readers of the
// journal then get its error.
func (s *Scanner) Run(ctx context.Context) {
	for {
		began := s.Watch.Now()
		untilQuiet, err := s.list(ctx)
		if err != nil {
			return
		}

		// Listings take at most a tenth of the time while files change, and a twentieth otherwise.
		// But a listing of a slow network drive must not delay the next one for long.
		took := s.Watch.Now().Sub(began)
		least := max(minPause, min(10*took, s.Poll))
		most := max(s.Poll, min(20*took, maxPause))
		if s.Watch.Wait(ctx, least, min(most, untilQuiet)) != nil {
			return
		}
	}
}

// list lists the directory once. It returns the time until the next file may be quiet.
func (s *Scanner) list(ctx context.Context) (untilQuiet time.Duration, err error) {
	l := listing{
		Scanner: s, now: s.Watch.Now().Sub(s.began), changing: map[journal.Key]candidate{}, untilQuiet: maxPause,
		isFirst: !s.Journal.WasListed(), holding: map[journal.Key]hold{}, held: []Held{}, unreadable: map[string]bool{},
	}
	if s.Journal.IsLarge(s.files) {
		l.present = map[journal.Key]bool{}
	}
	s.forgetFailures()
	mark := s.Journal.Begin()
	s.Journal.Advance(journal.VersionAt(s.Watch.Now()))
	err = l.listDir(ctx, "")
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	if err != nil {
		if s.endWait == nil {
			s.endWait = s.Site.WaitFor(fmt.Sprintf("the directory %q, which cannot be read: %v", s.Dir, err),
				"mount the directory, or make it readable for this program")
		}
		return maxPause, s.Journal.Commit()
	}
	if s.endWait != nil {
		s.endWait()
		s.endWait = nil
	}

	if err := l.addMarkers(ctx); err != nil {
		return 0, err
	}
	if l.isFirst {
		s.Journal.Add(journal.Entry{Kind: journal.Listed})
	}
	if err := s.Journal.Commit(); err != nil {
		return 0, err
	}
	if l.present != nil {
		if err := s.Journal.Compact(l.presentFiles()); err != nil {
			return 0, err
		}
	}
	s.waiting, s.holds, s.files = l.changing, l.holding, l.files
	s.report(ctx, l.held)
	s.mu.Lock()
	s.problems = l.problems
	s.mu.Unlock()
	s.Journal.Finish(mark, len(l.changing) == l.stuck)
	s.first.Do(func() { s.endFirst(&l) })
	return l.untilQuiet, nil
}

// report passes the held markers on if they have changed.
func (s *Scanner) report(ctx context.Context, held []Held) {
	slices.SortFunc(held, func(a, b Held) int { return strings.Compare(a.Path, b.Path) })
	if s.Report == nil || reflect.DeepEqual(held, s.reported) {
		return
	}
	if err := s.Report(ctx, held); err == nil {
		s.reported = held
	} else if ctx.Err() == nil {
		s.Site.Log.Warn("the held markers cannot be reported; the next listing tries again", "err", err)
	}
}

// endFirst ends the first listing of the scanner.
func (s *Scanner) endFirst(l *listing) {
	if s.Resend != nil {
		s.Resend = nil
		s.Resent()
	}
	if l.hidden > 0 {
		s.Site.Log.Warn("files or directories with hidden or temporary names are left out; to send them, name them in "+
			remedy.Say(remedy.IncludeName)+", or use the "+remedy.Say(remedy.Hidden),
			"count", l.hidden, "first", l.firstHidden)
	}
	close(s.listed)
}
