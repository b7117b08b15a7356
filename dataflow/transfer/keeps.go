package transfer

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// Keeps implements [operator.Keeper].
func (d *directory) Keeps() []operator.Kept {
	kept := operator.Kept{
		What: "the journal of sent files, in the state directory", IfLost: "all files are sent again, as new versions",
	}
	if d.cfg.NewOnly {
		kept.IfLost = "the flow does not resume with transfer.NewOnly"
	}
	return []operator.Kept{kept}
}

// checkJournal reports a journal that is gone although the checkpoint has positions in it. With NewOnly, a new journal
// would take the files that have come since for old ones, and never send them.
func (d *directory) checkJournal(path string, site operator.Site, resumes bool) error {
	if !resumes || exists(path) {
		return nil
	}
	if d.cfg.NewOnly {
		return operator.Permanent(errors.New("the journal of sent files is not in the state directory, so " +
			"transfer.NewOnly cannot tell which files are new; start once without that option to send all files, or " +
			remedy.Say(remedy.StartAnew) + " to send none of those that exist now"))
	}
	site.Count("journals lost", 1)
	site.Log.Warn("the journal of sent files is not in the state directory; all files are sent again, as new versions")
	return nil
}

// Keeps implements [operator.Keeper].
func (s *store) Keeps() []operator.Kept {
	if !s.shows {
		return []operator.Kept{{
			What:   fmt.Sprintf("the chunks of unfinished files, in %q", s.dir),
			IfLost: "those files are refused, and must be sent again",
		}}
	}
	return []operator.Kept{{
		What:   fmt.Sprintf("unfinished and stored files, in %q", s.dir),
		IfLost: "they must be sent again, and a checkpoint that has just added files does not resume",
		Path:   filepath.Join(s.dir, hiddenDir),
	}}
}

// ended returns the path of a mark in the state directory. It says that [store.Forget] has removed the hidden
// directory, which is then no sign of a loss.
func (s *store) ended() string { return filepath.Join(filepath.Dir(s.claim), "has-ended") }

// checkStored returns an error unless the files of a token, whose hidden directory is gone, have been stored. The state
// directory knows that, if it has not been lost as well. Otherwise the files must be in their places.
func (s *store) checkStored(t token) error {
	if err := s.checkMounted(); err != nil || !t.MarksEnd || exists(s.ended()) {
		return err
	}
	for _, w := range t.Whole {
		if path := s.pathOf(string(w.Path)); !exists(path) {
			return operator.Unavailable(fmt.Errorf("the checkpoint holds the file %q, which is not there; mount the "+
				"volume that the flow has written to. If that is lost for good, make the directory %q, and send its "+
				"files again", path, s.hidden))
		}
	}
	return nil
}
