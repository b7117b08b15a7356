package follow

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A note is a split without records that says since when files have been missing. It brings these times into
// checkpoints, so that a restart does not begin the wait anew, on whichever host it runs. Only the note with the
// highest number counts, and earlier ones are forgotten when it is durable.
//
// Its piece is a copy of nothing, and has the number in place of a first record. So readers end it at once, also those
// of releases without notes, which forget it like a missing file.

// notes has the notes that checkpoints may contain.
type notes struct {
	byID    map[string]*note
	latest  *note            // or nil
	missing map[string]int64 // according to latest, by ID
}

type note struct {
	piece     split.Piece
	isDurable bool // a durable checkpoint has it as finished
}

func (n *notes) add(id string, p split.Piece, isDurable bool) {
	n.byID[id] = &note{p, isDurable}
	if n.latest != nil && n.latest.piece.FirstRecord > p.FirstRecord {
		return
	}
	n.latest, n.missing = n.byID[id], map[string]int64{}
	for since, ids := range p.Missing {
		for _, id := range ids {
			n.missing[id] = since
		}
	}
}

// restoreMissing gives the pieces the times in the latest note. The caller must hold r.mu.
func (r *registry) restoreMissing() {
	for id, since := range r.notes.missing {
		if e := r.pieces[id]; e != nil {
			e.missingSince = time.Unix(since, 0)
		}
	}
}

// addNote returns a new note if a file has gone or come back since the latest one.
func (r *registry) addNote() (added []operator.Split) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := split.Piece{To: math.MaxInt64, FirstRecord: 1, CopyOf: split.CopyOfNothing, Missing: map[int64][]string{}}
	for id, e := range r.pieces {
		var since int64
		if !e.missingSince.IsZero() {
			since = e.missingSince.Unix()
			p.Missing[since] = append(p.Missing[since], id)
		}
		if since != r.notes.missing[id] {
			p.Path = max(p.Path, e.piece.Path) // a piece must have some path
		}
	}
	if p.Path == "" {
		return nil
	}

	if r.notes.latest != nil {
		p.FirstRecord += r.notes.latest.piece.FirstRecord
	}
	s, _ := p.Split() // it has only strings and numbers
	r.notes.add(s.ID, p, false)
	return []operator.Split{s}
}

// removeNotes removes the notes that a durable one has replaced, and the last one if it names no piece any more. It
// returns their IDs.
func (r *registry) removeNotes() (ids []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var durable uint64
	for _, n := range r.notes.byID {
		if n.isDurable {
			durable = max(durable, n.piece.FirstRecord)
		}
	}
	maps.DeleteFunc(r.notes.missing, func(id string, _ int64) bool { return r.pieces[id] == nil })
	isNeeded := len(r.notes.missing) > 0 || len(r.notes.byID) > 1
	for _, id := range slices.Sorted(maps.Keys(r.notes.byID)) {
		if n := r.notes.byID[id]; n.isDurable && (n.piece.FirstRecord < durable || !isNeeded) {
			delete(r.notes.byID, id)
			ids = append(ids, id)
		}
	}
	return ids
}
