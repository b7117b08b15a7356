package transfer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A store is the sink behind an assembler. It writes the data of chunks to hidden files, one for
// each version, at their offsets. After a failure it may write chunks again, which changes nothing.
// The state of the assembler says which chunks the hidden files have.
type store struct {
	step, dir string
	// shows is true for [WriteDirectory]: a commit moves whole files to their paths below dir. It
	// is false for [Files]: the following steps read the hidden files, and a commit removes them.
	shows       bool
	replaces    bool                                   // see [Replace]
	whenStored  func(context.Context, []File) error    // may be nil
	whenPending func(context.Context, []Pending) error // may be nil

	awaitsReceipts bool // see [AwaitReceipts]

	site   operator.Site
	outage *remote.Outage
	hidden string // directory of the hidden files of this step
	claim  string // file in the state directory that says that hidden exists; see checkMounted

	backlog *backlog // nil until the attempt needs it; only the leader's host does
	counts  *pendingCounts
}

var _ interface {
	operator.Buffered
	operator.Checker
	operator.Describer
	operator.Forgetter
	operator.GroupCommitter
	operator.Keeper
	operator.ResourceWriter
	operator.Starter
} = (*store)(nil)

// Start is called on each host of the flow.
func (s *store) Start(_ context.Context, site operator.Site) error {
	s.site, s.outage = site, remote.NewOutageFor(site.WaitFor)
	s.hidden = filepath.Join(s.dir, hiddenDir, site.State+"-"+nameOf(site.Step))
	counts := &pendingCounts{}
	s.backlog, s.counts = nil, counts
	if site.Gauge != nil {
		site.Gauge("versions incomplete", func() float64 { return float64(counts.incomplete.Load()) })
		site.Gauge("markers held", func() float64 { return float64(counts.held.Load()) })
	}
	own, err := site.Dir()
	if err != nil {
		return err
	}
	s.claim = filepath.Join(own, "has-hidden-directory")
	if site.Restored == 0 || !s.shows {
		return nil
	}
	return s.checkMounted()
}

// Check returns the error of Start, or says that the process may not write to the directory.
func (s *store) Check(ctx context.Context, t operator.Trial) error {
	if t.IsRepeated || t.Dir == nil {
		return nil
	}
	trial := store{step: s.step, dir: s.dir, shows: s.shows}
	if err := trial.Start(ctx, t.Site()); err != nil {
		return err
	}
	if err := paths.CheckWritable(trial.hidden); err != nil {
		return s.describeError("make a directory for unfinished files", "", err)
	}
	return nil
}

// checkMounted returns an error if the step has made its hidden directory, and that is gone. The
// directory is then most likely an empty mount point, and the volume would cover files written there.
func (s *store) checkMounted() error {
	if !exists(s.claim) {
		return nil
	}
	if _, err := os.Stat(s.hidden); err != nil {
		return operator.Unavailable(fmt.Errorf("%q is not the directory that the flow has written to: %w; mount its "+
			"volume. If the directory has been emptied or replaced for good, make the directory %q",
			s.dir, err, s.hidden))
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// Buffers implements [operator.Buffered]. Each subtask has buffers to compare and to copy a file.
func (s *store) Buffers(subtasks int) (least, most int64) {
	const perSubtask = 2 * 32 << 10 // of io.Copy
	return int64(subtasks) * perSubtask, int64(subtasks) * perSubtask
}

func (s *store) Delivery() operator.Delivery { return operator.Transactional }

// Describe returns the directory, which must be the same on all hosts.
func (s *store) Describe() (string, error) { return filepath.Abs(s.dir) }

// Resource returns a path below the directory, because a source must not send the files of a sink.
// Several sinks may write to one directory.
func (s *store) Resource() string {
	if !s.shows {
		return ""
	}
	dir, err := paths.Resolve(s.dir)
	if err != nil {
		return ""
	}
	return filepath.Join(dir, hiddenDir, s.step)
}

// Recover makes the directory of the hidden files. If the flow resumes from a checkpoint, the files
// of the last attempt stay, because the source does not send their first chunks again.
func (s *store) Recover(ctx context.Context, r operator.Recovery) error {
	if r.Restored == 0 {
		if err := s.removeHidden(); err != nil {
			return s.describeError("remove the unfinished files of an earlier run", "", err)
		}
	}
	if err := durable.MakeDir(s.hidden); err != nil {
		return s.describeError("make a directory for unfinished files", "", err)
	}
	return s.commit(ctx, token{}) // reports the backlog
}

// Open opens a writer. Recover has made the directory on the host of the leader, and all other
// hosts must see it.
func (s *store) Open(context.Context, operator.Place) (dataflow.Writer[piece], error) {
	if _, err := os.Stat(s.hidden); errors.Is(err, os.ErrNotExist) {
		return nil, operator.Permanent(fmt.Errorf("this machine does not see the directory %q of the machine that "+
			"leads the flow; let all machines share it, or run the flow on one", s.hidden))
	} else if err != nil {
		return nil, s.describeError("open the directory for unfinished files", "", err)
	}
	if !exists(s.claim) {
		if err := setMark(s.claim); err != nil {
			return nil, err
		}
	}
	return newStoreWriter(s), nil
}

// Forget removes the hidden files of the step when the flow has ended.
func (s *store) Forget(context.Context, operator.Recovery) error {
	if err := setMark(s.ended()); err != nil {
		return err
	}
	if err := errors.Join(removeFile(s.claim), durable.SyncDir(filepath.Dir(s.claim))); err != nil {
		return err
	}
	err := s.removeHidden()
	_ = os.Remove(filepath.Dir(s.hidden)) // fails if other flows use it
	return err
}

// setMark makes an empty file whose name says something.
func setMark(path string) error {
	if err := os.WriteFile(path, nil, 0o666); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}

// removeFile removes a file that need not exist.
func removeFile(path string) error {
	if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// describeError adds the action, the file and a remedy to an error.
func (s *store) describeError(action, path string, err error) error {
	of := ""
	if path != "" {
		of = fmt.Sprintf(" %q", path)
	}
	return fmt.Errorf("%s%s in %q: %w%s", action, of, s.dir, err, remedyFor(err))
}

func remedyFor(err error) string {
	switch {
	case isFull(err):
		return "; free space on the volume or in the quota"
	case errors.Is(err, os.ErrPermission):
		return "; let the process write to the directory"
	}
	return ""
}

// nameOf returns the name of a step in a form that can be a part of a file name on every system.
func nameOf(step string) string {
	return strings.Map(func(r rune) rune {
		if r == '-' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' {
			return r
		}
		return '_'
	}, step)
}
