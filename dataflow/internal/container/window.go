package container

import (
	"encoding/json"
	"fmt"
	"maps"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Window is a [Store] whose listings close old files: later ones leave them out, although they are still there. A
// note says which files are closed, and takes their place in checkpoints. It is a split without records.
//
// Invariant: each checkpoint has a file that was listed, or a note that closes it and was made after it was read. New
// splits may reach checkpoints in any order, so the source takes one step after the other:
//
//  1. A listing closes files. There is no further one until a durable checkpoint has them as read.
//  2. The source adds the note.
//  3. When a durable checkpoint has the note, the source forgets the files and the earlier notes.
type Window interface {
	// Subject names the rule by which the store closes files. It is "" if the store closes no more.
	Subject() string
	// Restore starts from the latest note on each subject.
	Restore(notes map[string][]byte)
	// Note returns the present note on the subject, as JSON.
	Note() []byte
	// IsClosed reports whether the present note closes a file.
	IsClosed(name string) bool
	// HasClosed reports whether a note, on any subject, may have closed a file.
	HasClosed(note []byte) bool
}

// A note is a note of a [Window] in the payload of a split. Notes on other subjects than the present one stay for good.
type note struct {
	Subject string          `json:"subject"`
	Number  int             `json:"number"` // counts the notes on the subject
	Text    json.RawMessage `json:"text"`
}

// notes has the progress of a source's notes on the present subject.
type notes struct {
	latest  note           // that the source has added
	durable int            // the highest number in a durable checkpoint
	done    map[string]int // the numbers of the finished splits, by ID
}

// window returns the store if it closes files, and otherwise nil.
func (s *Source) window() Window {
	if w, ok := s.Store.(Window); ok && w.Subject() != "" {
		return w
	}
	return nil
}

// restoreNotes gives the store the notes of a checkpoint. The caller holds the lock, as for all methods below.
func (s *Source) restoreNotes(positions []operator.Committed) {
	w, ok := s.Store.(Window)
	if !ok {
		return
	}
	latest, texts := map[string]note{}, map[string][]byte{}
	for _, c := range positions {
		if p, _ := parsePayload(c.Split); p.Note != nil && p.Note.Number > latest[p.Note.Subject].Number {
			latest[p.Note.Subject], texts[p.Note.Subject] = *p.Note, p.Note.Text
		}
	}
	w.Restore(texts)
	s.notes = notes{latest[w.Subject()], latest[w.Subject()].Number, map[string]int{}}
}

// noteDurable records that a durable checkpoint has a note as finished.
func (s *Source) noteDurable(id string, n *note) {
	if w := s.window(); w != nil && n.Subject == w.Subject() {
		s.notes.done[id], s.notes.durable = n.Number, max(s.notes.durable, n.Number)
	}
}

// mayList takes the first two steps of a [Window]. It reports whether the next listing may begin, and returns the split
// of a new note, if there is one.
func (s *Source) mayList(w Window) (added []operator.Split, ok bool) {
	hasCheckpoints := s.site.Interval > 0 // otherwise the source never learns of finished splits, and forgets nothing
	for f, splits := range s.listed {
		for _, split := range splits {
			if hasCheckpoints && s.done[split.ID] == nil && w.IsClosed(f.Name) {
				return nil, false
			}
		}
	}
	maps.DeleteFunc(s.listed, func(f File, _ []operator.Split) bool { return w.IsClosed(f.Name) })
	n := &s.notes.latest
	if text := w.Note(); hasCheckpoints && string(text) != string(n.Text) {
		*n = note{w.Subject(), n.Number + 1, text}
		b, _ := json.Marshal(payload{Note: n}) // the text is JSON
		added = []operator.Split{{ID: fmt.Sprintf("%s, note %d", n.Subject, n.Number), Payload: b}}
	}
	for _, d := range s.done {
		if d.closedBy == 0 && w.IsClosed(d.file.Name) {
			d.closedBy = n.Number
		}
	}
	return added, true
}

// forgetNotes returns the IDs of the notes that a durable one has replaced.
func (s *Source) forgetNotes() (ids []string) {
	for id, number := range s.notes.done {
		if number < s.notes.durable {
			ids = append(ids, id)
			delete(s.notes.done, id)
		}
	}
	return ids
}
