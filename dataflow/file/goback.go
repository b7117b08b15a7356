package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A run that goes back may find that a file was open at its checkpoint, and has been finished with later records since.
// A sink never changes visible files, so it asks the user to copy that successor to the open file's hidden path. The
// next start verifies the beginning of the copy against the token, and publishes only that. With consent
// to repeats, the successor stands for the open file.

// checkRolled calls [sink.checkForks] and [sink.checkOpen] before the tokens are committed. Its error must precede that
// of [sink.checkFiles], whose remedy would take the successors away.
func (s *sink) checkRolled(ctx context.Context, r operator.Recovery) error {
	var u unfinished
	var finished []token
	for _, b := range r.Tokens {
		tokens, _ := s.parseTokens(b) // CheckToken reports the error
		if err := u.update(ctx, tokens); err != nil {
			return err
		}
		finished = append(finished, slices.DeleteFunc(tokens, token.isOpen)...)
	}
	open := u.take()
	if err := s.checkForks(r.Restored, append(finished, open...)); err != nil {
		return err
	}
	_, err := s.checkOpen(open, r, s.cfg.local)
	return err
}

// listLines formats the files or commands at the end of an error.
func listLines(lines []string) string {
	const most = 100
	if more := len(lines) - most; more > 0 {
		lines = append(lines[:most:most], fmt.Sprintf("# and %d more, which the next start lists", more))
	}
	return "\n  " + strings.Join(lines, "\n  ")
}

// checkOpen returns the open files of the restored checkpoint that the run must finish, or an error
// if it cannot. If some of the files may be on other machines, it ignores a missing file that has no successor.
func (s *sink) checkOpen(open []token, r operator.Recovery, mayBeElsewhere bool) (toFinish []token, _ error) {
	var commands []string
	for _, t := range open {
		hidden := s.pendingPath(t.Open)
		if !isMissing(hidden) || !isMissing(s.finalPath(t)) {
			toFinish = append(toFinish, t)
			continue
		}
		successor, err := s.findSuccessor(t, r.Restored)
		if err != nil {
			return nil, err
		}
		if successor == "" && mayBeElsewhere {
			continue
		}
		if successor == "" {
			return nil, operator.Permanent(fmt.Errorf("the file %q was open at checkpoint %d, and is neither there nor "+
				"at its hidden path %q; put it back, or restore the path of the sink. If you have moved away the files "+
				"of later checkpoints, put those back, because one has its records. %s",
				s.finalPath(t), r.Restored, hidden, s.lossRemedy(t)))
		}
		commands = append(commands, fmt.Sprintf("cp -- %s %s", shellQuote(successor), shellQuote(hidden)))
	}
	if len(commands) == 0 {
		return toFinish, nil
	}
	cause := fmt.Sprintf("files that were open at checkpoint %d have been finished with later records", r.Restored)
	copies := "run these commands and start again, so that the sink can recover their earlier records:" +
		listLines(commands)
	if r.Rewound() == 0 { // see checkRepeat
		return nil, operator.Permanent(errors.New(cause + "; " + copies))
	}
	return toFinish, r.Consent.Require(operator.Consent{Repeats: true}, r.Restored,
		cause+", which the flow would repeat", copies)
}

// findSuccessor returns the path of the first file after a checkpoint that has the directory and writer of an open
// file, or "" if there is none.
func (s *sink) findSuccessor(t token, restored uint64) (string, error) {
	open, _ := s.parseName(t.Final)
	var first fileName
	err := s.eachFile(filepath.Dir(s.finalPath(t)), false, func(n fileName) {
		if n.number <= restored || first.path != "" && n.number > first.number {
			return
		}
		// The oldest file of a checkpoint has the index 0.
		if !n.isPending && n.generation == open.generation && n.part == open.part-open.index {
			first = n
		}
	})
	return first.path, err
}

// finishLog writes a file with the records that the token of a log names. A successor may have taken the log's place.
func (s *sink) finishLog(w io.Writer, t token) error {
	notLog := s.joinLog(w, t, nil) // verifies the log before it writes
	if !errors.Is(notLog, errChanged) || t.Prefix.Length == 0 {
		return notLog
	}
	f, err := paths.OpenShared(s.pendingPath(t.Open))
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}

	err = s.format.Cutter.Cut(w, io.NewSectionReader(f, 0, info.Size()), text.Format(compressionOf(t.Final)), t.Prefix)
	if _, isIO := errors.AsType[*fs.PathError](err); err != nil && !isIO {
		return notLog
	}
	return err
}
