package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/journal"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/manifest"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/names"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/scan"
)

// lanes is the number of splits of the source. Each file belongs to one lane, which sends its
// versions in order. Lanes are read concurrently, so that a large file does not delay all others.
const lanes = 8

// directory is the source of [ReadDirectory].
type directory struct {
	cfg        scan.Config
	untilEnd   bool
	hashFirst  bool
	withdraws  bool
	resending  resending
	whenSent   func()             // may be nil
	whenUnsent func(int, []error) // may be nil
	newWatch   func() scan.Watch

	resumes bool   // the restored checkpoint has lanes of this host
	after   uint64 // latest version in the restored checkpoint
	attempt *attempt
}

var _ interface {
	operator.Buffered
	operator.Checker
	operator.Committer
	operator.Keeper
	operator.Located
	operator.ResourceReader
	operator.Restorer
	operator.Resumer
	operator.SplitDescriber
	operator.Starter
} = (*directory)(nil)

func newDirectory(dir string) *directory {
	cfg := scan.Config{Dir: dir, Settle: defaultQuietPeriod, Poll: defaultPoll, ChunkSize: defaultChunkSize}
	return &directory{cfg: cfg, newWatch: scan.NewWatch}
}

// An attempt has the resources that the readers of one attempt share.
type attempt struct {
	site operator.Site
	idle idleLanes
	// startScanner starts the scanner at its first call, and then sets scanner.
	startScanner func() (*scan.Scanner, error)
	scanner      atomic.Pointer[scan.Scanner]
}

func (d *directory) Grows() bool      { return !d.untilEnd }
func (d *directory) Replayable() bool { return true }
func (d *directory) Located() bool    { return true }

// Buffers implements [operator.Buffered]. Each lane has a chunk that exceeds the size of a batch, and
// buffers to read the journal and to hash a file.
func (d *directory) Buffers(int) (least, most int64) {
	size := lanes * (d.cfg.ChunkSize + 2*scan.CopyBuffer)
	return size, size
}

// Reads reports whether the resource of a sink is in the directory. The source would then send the
// files of the sink.
func (d *directory) Reads(resource string) bool {
	dir, err := paths.Resolve(d.cfg.Dir)
	return err == nil && isWithin(dir, resource)
}

// isWithin reports whether a path is a directory or is below it.
func isWithin(dir, path string) bool {
	relative, err := filepath.Rel(dir, path)
	return err == nil && relative != ".." && !strings.HasPrefix(relative, ".."+string(filepath.Separator))
}

// absolute returns the absolute path, or the path itself if the working directory is unknown.
func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// Start prepares an attempt.
func (d *directory) Start(ctx context.Context, site operator.Site) error {
	path, err := d.findJournal(site)
	if err != nil {
		return err
	}

	a := &attempt{site: site, idle: idleLanes{versions: map[int]uint64{}}}
	a.startScanner = sync.OnceValues(func() (*scan.Scanner, error) {
		s, err := d.scan(ctx, path, site)
		a.scanner.Store(s)
		return s, err
	})
	d.attempt = a
	return nil
}

// Check returns the error of Start, or that of a lost journal.
func (d *directory) Check(_ context.Context, t operator.Trial) error {
	if t.IsRepeated || t.Dir == nil {
		return nil
	}
	path, err := d.findJournal(t.Site())
	if err != nil || t.Host != "" { // the positions may be those of other hosts
		return err
	}
	return d.checkJournal(path, t.Site(), slices.ContainsFunc(t.Positions, func(p operator.Committed) bool {
		return !p.Done
	}))
}

// findJournal returns the path of the journal. The directory must exist when the flow starts for the first time.
// Later the source waits for it.
func (d *directory) findJournal(site operator.Site) (string, error) {
	stateDir, err := site.Dir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(stateDir, "journal")
	if err := d.checkState(stateDir); err != nil {
		return "", operator.Permanent(err)
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return path, operator.Permanent(checkDirectory(d.cfg.Dir))
	}
	return path, nil
}

func checkDirectory(dir string) error {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("read directory: %w; create it, or correct the path", err)
	case err != nil:
		return fmt.Errorf("read directory: %w", err)
	case !info.IsDir():
		return fmt.Errorf("read directory %q: it is a file; pass the directory that has the files", dir)
	}
	return nil
}

// checkState returns an error if the state directory is in the directory that is read and not
// excluded, so that the source would send its state.
func (d *directory) checkState(stateDir string) error {
	dir := absolute(d.cfg.Dir)
	relative, err := filepath.Rel(dir, absolute(stateDir))
	if err != nil || !isWithin(dir, absolute(stateDir)) {
		return nil
	}
	elements := strings.Split(filepath.ToSlash(relative), "/")
	for i := range elements {
		if !d.cfg.Names.Enters(strings.Join(elements[:i+1], "/")) {
			return nil
		}
	}
	return fmt.Errorf("the state directory is in %q, so the source would send it; choose another state directory, "+
		"or exclude it", d.cfg.Dir)
}

// scan opens the journal and starts the scanner. Both end with ctx.
func (d *directory) scan(ctx context.Context, path string, site operator.Site) (*scan.Scanner, error) {
	if err := d.checkJournal(path, site, d.resumes); err != nil {
		return nil, err
	}
	resend, replaced, err := d.resending.choose(ctx)
	if err != nil {
		return nil, err
	}
	cfg := d.cfg
	cfg.Resend, cfg.Resent = resend, func() { d.resending.isDone.Store(true) }
	if cfg.Manifests, err = manifest.OpenStore(filepath.Join(filepath.Dir(path), "manifests")); err != nil {
		return nil, err
	}

	watch := d.newWatch()
	j, err := journal.Open(path, max(d.after, replaced), watch.Now())
	if err != nil {
		return nil, errors.Join(err, watch.Close())
	}
	s := scan.New(cfg, j, watch, site)
	go func() {
		s.Run(ctx)
		<-ctx.Done() // readers use the journal until then
		_ = j.Close()
		_ = watch.Close()
	}()
	return s, nil
}

// Splits returns the lanes.
func (d *directory) Splits(ctx context.Context) (splits []operator.Split, err error) {
	s, err := d.attempt.startScanner()
	if err != nil {
		return nil, err
	}
	for i := range lanes {
		payload, _ := json.Marshal(lane{absolute(d.cfg.Dir), i, lanes}) // never fails
		splits = append(splits, operator.Split{ID: fmt.Sprintf("%d of %d", i+1, lanes), Payload: payload})
	}

	problems := s.LatestProblems()
	if d.untilEnd {
		if problems, err = s.Problems(ctx); err != nil {
			return nil, err
		}
	}
	switch {
	case problems.Count == 0:
		return splits, nil
	case d.untilEnd:
		return nil, operator.Permanent(operator.Unlisted(problems.Errors()))
	}
	return splits, operator.Unlisted(problems.Errors())
}

// A lane is the payload of a split.
type lane struct {
	Dir   string `json:"dir"`
	Lane  int    `json:"lane"`  // number of the lane, starting at 0
	Lanes int    `json:"lanes"` // number of lanes when the flow began
}

func parseLane(s operator.Split) (l lane, err error) {
	if err = json.Unmarshal(s.Payload, &l); err == nil && (l.Lane < 0 || l.Lane >= l.Lanes) {
		err = errors.New("no such lane")
	}
	if err != nil {
		return l, operator.Permanent(fmt.Errorf("split %q: payload %q: %w", s.ID, s.Payload, err))
	}
	return l, nil
}

// Resumes returns an error if the source would not continue a checkpoint.
func (d *directory) Resumes(positions []operator.Committed) error {
	for _, p := range positions {
		l, err := parseLane(p.Split)
		if err != nil {
			return err
		}
		if dir := absolute(d.cfg.Dir); l.Dir != dir {
			return fmt.Errorf("the checkpoint is from a run that reads the directory %q, but it is now %q; restore "+
				"the directory, or %s to send all files of the new one", l.Dir, dir, remedy.Say(remedy.RenameStep))
		}
		if p.Done && !d.untilEnd {
			return errors.New("the checkpoint is from a run that ended by transfer.UntilEnd, so no more files would " +
				"be sent; add the option again, or " + remedy.Say(remedy.RenameStep) + " to send all files")
		}
	}
	return nil
}

// Restored notes the latest version of a checkpoint. If the journal was lost, new versions must
// still be greater.
func (d *directory) Restored(positions []operator.Committed) {
	d.resumes, d.after = len(positions) > 0, 0
	for _, p := range positions {
		if at, err := parsePosition(p.Offset); err == nil {
			d.after = max(d.after, at.Done, at.Version)
		}
	}
}

// Open returns the reader of a lane.
func (d *directory) Open(
	_ context.Context, split operator.Split, offset []byte,
) (dataflow.Reader[Chunk], error) {
	l, err := parseLane(split)
	if err != nil {
		return nil, err
	}
	at, err := parsePosition(offset)
	if err != nil {
		return nil, operator.Permanent(fmt.Errorf("open split %q: %w", split.ID, err))
	}
	s, err := d.attempt.startScanner()
	if err != nil {
		return nil, err
	}
	return &sender{
		lane: l.Lane, idle: &d.attempt.idle, source: d, scanner: s, site: d.attempt.site, journal: s.Journal,
		cursor: s.Journal.Cursor(l.Lane, l.Lanes, at.Done), at: at,
	}, nil
}

// Select passes on the chunks of some files, so that a receiver need not store all files of a
// topic. It drops files that match a pattern in exclude. If include has patterns, it also drops
// files that match none of them. See [Include] for the patterns. Markers do not wait for dropped files.
func Select(
	chunks dataflow.Stream[Chunk], name string, include, exclude []string, opts ...dataflow.Option,
) dataflow.Stream[Chunk] {
	selects, err := Selection(include, exclude)
	if err != nil {
		chunks.Graph().Fail(name, err)
	}
	return dataflow.FilterMap(chunks, name, func(k Chunk) (Chunk, bool) {
		if _, ok := k.part(); ok {
			k.selectPart(selects)
		}
		return k, selects(k.Path)
	}, opts...)
}

// Selection returns a function that reports whether [Select] passes on the file with a path.
func Selection(include, exclude []string) (selects func(path string) bool, err error) {
	var filter names.Filter
	if err := errors.Join(filter.Include(include...), filter.Exclude(exclude...)); err != nil {
		return nil, err
	}
	return filter.Selects, nil // the sender decides about hidden files
}
