package file

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// An owner identifies the run that a sink's files belong to. A hidden file next to them contains
// it. The number of a checkpoint would not be enough, because numbers start again with each state
// directory.
type owner struct {
	Flow, State string
	// One of these is the name of the step. Releases up to 0.5.0 know only Step, and rewrite the file when they start
	// unless it is their step. So Sink proves that none of them has run since the work directory was complete.
	Step, Sink string `json:",omitempty"`
}

func ownerOf(r operator.Recovery) owner { return owner{Flow: r.Flow, State: r.State, Sink: r.Step} }

func (o owner) String() string {
	return fmt.Sprintf("flow %q, step %q, whose state directory has the identity %s",
		o.Flow, cmp.Or(o.Sink, o.Step), o.State)
}

func (s *sink) ownerPath(base string) string {
	return filepath.Join(s.dir, "."+base+s.ext+".owner")
}

// readOwner returns the owner in the hidden file, or in that of a former name of the sink. It
// returns nil if there is none.
func (s *sink) readOwner() (*owner, error) {
	for _, base := range s.allBases() {
		if of, err := s.readOwnerFile(s.ownerPath(base)); of != nil || err != nil {
			return of, err
		}
	}
	return nil, nil
}

// temporaryOwnerPath returns where the file of an owner is written before it is renamed. No other
// run uses the path.
func (s *sink) temporaryOwnerPath(o owner) string { return s.ownerPath(s.base) + "." + o.State }

// sampleStateID is as long as the ID of a state directory.
const sampleStateID = "01234567890123456789012345"

func (s *sink) readOwnerFile(path string) (*owner, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, s.pathError("read", path, err)
	}

	var o owner
	if err := json.Unmarshal(b, &o); err != nil {
		return nil, s.pathError("read", path, fmt.Errorf("%w; move it away, with the files it belongs to", err))
	}
	return &o, nil
}

// Claim returns an error if the sink's directory has files of another flow or state directory, or
// of checkpoints after the restored one. It changes nothing.
func (s *sink) Claim(ctx context.Context, r operator.Recovery) error {
	if s.stdout != nil {
		return nil
	}
	of, err := s.readOwner()
	if err != nil {
		return err
	}
	return cmp.Or(s.checkRolled(ctx, r), s.checkFiles(of, r))
}

// Check returns the error of Claim, or says that the process may not write to the directory.
func (s *sink) Check(ctx context.Context, t operator.Trial) error {
	if t.IsRepeated || s.stdout != nil || s.cfg.local && t.Dir == nil {
		return nil
	}
	of, err := s.readOwner()
	if err != nil {
		return err
	}
	r := t.Recovery()
	isLatest := !t.GoesBack && r.Rewound() == 0
	if isLatest && !t.IsOwner && of != nil && of.State == t.State {
		r.Restored = math.MaxUint64 // later files are those of the process that still runs
	} else if err := s.checkRolled(ctx, r); err != nil {
		return err
	}
	return cmp.Or(s.checkFiles(of, r), s.pathError("write to", s.dir, paths.CheckWritable(s.dir)),
		s.pathError("write to", s.workDir(), paths.CheckWritable(s.workDir())), s.format.Check(ctx, t))
}

// checkFiles returns an error if a file of the given owner must not be mixed with those of the run. It lists the output
// only if the work directory cannot rule that out.
func (s *sink) checkFiles(of *owner, r operator.Recovery) error {
	w, err := s.readWork()
	if err != nil {
		return err
	}
	if w.isComplete(of) && of.State == r.State && r.Restored > 0 && r.Rewound() == 0 &&
		slices.Max(w.marks) <= r.Restored {
		return nil
	}
	return s.checkListed(of, r, w)
}

// checkListed is checkFiles with a listing. The error names the first file in the order of paths.
func (s *sink) checkListed(of *owner, r operator.Recovery, w work) (refusal error) {
	first := ""
	check := func(n fileName) {
		if refusal != nil && n.path > first {
			return
		}
		if err := s.checkFile(n, of, r); err != nil {
			first, refusal = n.path, err
		}
	}
	for _, n := range w.pending {
		check(n)
	}
	if err := s.eachFile(s.dir, s.partition != nil, check); err != nil {
		return err
	}
	if _, ok := errors.AsType[*operator.ConsentError](refusal); ok {
		return refusal
	}
	return s.pathError("open", first, refusal)
}

func (s *sink) checkFile(n fileName, of *owner, r operator.Recovery) error {
	switch {
	case of != nil && of.State != r.State:
		return fmt.Errorf("the file belongs to another run. If its results are not "+
			"needed, remove them:\n  %s\nOtherwise write to another path, or continue that run with its state "+
			"directory (-state). The run is of %v", s.removeCommand(), of)
	case of == nil && n.isPending:
		return fmt.Errorf("the file belongs to an unknown, unfinished "+
			"run; remove that run's output: %s; or write to another path", s.removeCommand())
	case n.isPending || n.number <= r.Restored:
		return nil
	case n.isDir:
		return errors.New("a directory has the name of a file that the flow " +
			"will write; move it away, or write to another path")
	}
	return s.checkRepeat(n, r)
}

// checkRepeat returns an error unless a run may write next to a visible file of a later checkpoint. That takes a
// consent, and a state that knows of later checkpoints: only then do new files get higher numbers.
func (s *sink) checkRepeat(n fileName, r operator.Recovery) error {
	if r.Restored == 0 {
		return fmt.Errorf("the file is from a run with another state directory, whose output this "+
			"run would repeat; remove that output: %s; or write to another path", s.removeCommand())
	}
	move := fmt.Sprintf("move away all files of checkpoints after %d. This command lists them: %s",
		r.Restored, s.listCommand(r.Restored))
	if r.Rewound() > 0 {
		return r.Consent.Require(operator.Consent{Repeats: true}, r.Restored, fmt.Sprintf("the file %q is from after "+
			"checkpoint %d, from which the flow resumes, so its records would be repeated", n.path, r.Restored), move)
	}
	return fmt.Errorf("the file is from checkpoint %d and the flow resumes from checkpoint %d, so its "+
		"records would be repeated; %s", n.number, r.Restored, move)
}

// removeCommand returns a shell command that removes the sink's files.
func (s *sink) removeCommand() string {
	if s.partition != nil {
		return fmt.Sprintf("find %s -name %s'[0-9]*' -delete -o -name %s'[0-9]*' -delete",
			shellQuote(s.dir), shellQuote(s.base+"-"), shellQuote("."+s.base+"-"))
	}
	hidden := "." + s.base + "-"
	return fmt.Sprintf("rm -f %s[0-9]* %s[0-9]* %s[0-9]*", shellQuote(filepath.Join(s.dir, s.base+"-")),
		shellQuote(s.legacyPath(hidden)), shellQuote(s.pendingPath(hidden)))
}

// listCommand returns a shell command that lists the visible files of checkpoints after the given
// one.
func (s *sink) listCommand(checkpoint uint64) string {
	return fmt.Sprintf("find %s -name %s'[0-9]*' | awk -F- '$(NF-1) > %d'",
		shellQuote(s.dir), shellQuote(s.base+"-"), checkpoint)
}

// shellQuote quotes a word for a shell if necessary.
func shellQuote(word string) string {
	if strings.Trim(word, unquotedChars) == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

const unquotedChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+:@%"

// takeOver makes the run the owner of the directory. The previous owner may still be running, even
// if there are no files. Each run writes its name or file first and then looks for that of the
// other, so at least one of the two notices; see [sink.checkOwner].
// It returns the owner as it is stored now.
func (s *sink) takeOver(r operator.Recovery) (*owner, error) {
	if err := durable.MakeDir(s.dir); err != nil {
		return nil, s.pathError("make directory", s.dir, err)
	}
	was, err := s.readOwner()
	if err != nil {
		return nil, err
	}

	s.stateID = r.State
	if was != nil && was.State == r.State {
		return was, nil
	}
	now := ownerOf(r)
	if err := s.writeOwner(now); err != nil {
		return nil, err
	}

	if err := s.checkFiles(was, r); err != nil {
		if was != nil {
			err = errors.Join(err, s.writeOwner(*was))
		}
		return nil, err
	}
	if err := s.checkOwner(r.State); err != nil {
		return nil, err
	}
	return &now, s.removeMarks(s.workDir()) // they count the checkpoints of another run
}

// writeOwner writes and syncs the hidden file.
func (s *sink) writeOwner(o owner) error {
	b, err := json.Marshal(o)
	if err != nil {
		return err
	}
	path := s.ownerPath(s.base)
	part := s.temporaryOwnerPath(o)
	if err := s.pathError("write", part, writeDurably(part, append(b, '\n'))); err != nil {
		return err
	}

	if err := renameFile(part, path); err != nil {
		return s.pathError("write", path, err)
	}
	return s.syncDirectory("write", s.dir)
}

func writeDurably(path string, b []byte) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	return errors.Join(err, f.Sync(), f.Close())
}

// checkVisible returns an error if another machine took over the directory for the run, and this
// machine sees a different directory.
func (s *sink) checkVisible(state string) error {
	if state == s.stateID {
		return nil
	}
	of, err := s.readOwner()
	if err != nil || of != nil && of.State == state {
		return err
	}
	return s.pathError("write to", s.dir, errors.New("this machine does not see the directory of the machine that "+
		"leads the flow; let all machines share it"+remedy.Say(", or give each its own with file.Local")))
}

// checkOwner returns an error if another run than the one with the given state directory owns the
// directory.
func (s *sink) checkOwner(state string) error {
	of, err := s.readOwner()
	if err != nil {
		return err
	}
	if of == nil || of.State == state {
		return nil // if the hidden file was removed, there is no other owner
	}
	return s.pathError("write to", s.dir, fmt.Errorf("another run took over the directory: %v; "+
		"stop one of the two", of))
}
