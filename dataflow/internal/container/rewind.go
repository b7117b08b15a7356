package container

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// The trace is a split without records that says that the source has forgotten a file which has left the listing, and
// so cannot read all its input again. A source has at most one, with the name of the first such file, and keeps it for
// good. It is a note with the number 0, which the store does not get, also in releases without traces.
//
// Invariant: each checkpoint has a file that was read, another version of it, or the trace. New splits may reach
// checkpoints after the removal of old ones, so such a file is not forgotten until a durable checkpoint has the trace.

const traceID = "forgotten files"

// traceOf returns the trace for a file.
func traceOf(name string) operator.Split {
	text, _ := json.Marshal(name) // any string can be encoded
	b, _ := json.Marshal(payload{Note: &note{Subject: traceID, Text: text}})
	return operator.Split{ID: traceID, Payload: b}
}

// CheckRewind returns an error if the store no longer lists a file of the checkpoint in any version, or if the source
// has forgotten files.
func (s *Source) CheckRewind(ctx context.Context, positions []operator.Committed) error {
	var names []string
	for _, c := range positions {
		p, err := parsePayload(c.Split)
		if err == nil && p.Note != nil {
			err = s.checkNote(p.Note)
		} else {
			names = append(names, p.Name)
		}
		if err != nil {
			return err
		}
	}

	if err := s.Store.Start(ctx, operator.Trial{}.Site()); err != nil {
		return err
	}
	l, err := s.Store.List(ctx)
	if err != nil {
		return err
	}
	isListed := namesOf(l.Files)
	for _, name := range names {
		if !isListed[name] {
			return fmt.Errorf("file %q is gone", name)
		}
	}
	return nil
}

// checkNote returns an error if a note stands for files that checkpoints no longer have.
func (s *Source) checkNote(n *note) error {
	if n.Subject == traceID {
		var name string
		_ = json.Unmarshal(n.Text, &name) // traceOf has encoded it
		return fmt.Errorf("file %q is gone or too old to be listed, and so may be others", name)
	}
	if w, ok := s.Store.(Window); ok && w.HasClosed(n.Text) {
		return fmt.Errorf("the source no longer knows the files of the closed periods of %q, so some may be gone",
			n.Subject)
	}
	return nil
}

func namesOf(files []File) map[string]bool {
	names := make(map[string]bool, len(files))
	for _, f := range files {
		names[f.Name] = true
	}
	return names
}
