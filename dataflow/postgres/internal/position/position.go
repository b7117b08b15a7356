// Package position has the offset of the source, and decides from it which changes a flow has seen. It is pure.
//
// # The first snapshot
//
// The slot exists before any row is read, so the stream has every change that a snapshot lacks. A table is read in the
// order of its index, in ranges. Each range has a short transaction and a snapshot of its own, and ends with the last
// row that was emitted. The stream runs between the ranges, and passes the end of each before the next one is read.
//
// Invariant: a change is skipped if and only if its transaction is visible to the snapshot of the range that has its
// key. So changes before the latest range pass, those within it are compared with its snapshot, and those behind it
// are skipped. Positions in the WAL cannot decide that, because a transaction becomes visible some time after its
// commit record is written. For the same reason no range is read before the transactions in [Table.Unseen] are visible.
//
// # Reading a table again
//
// The flow has rows already, so no change is skipped. A row of a range includes all changes that the flow has got
// before it, and each later change follows it. A row may go back in time until the stream has passed the end of its
// range, and is right from then on.
//
// The stream first passes [Table.From]. Earlier changes may have other columns, or be of rows that have vanished since.
// Each later row and change shows that its key exists, and a sweep deletes the other rows at the end. A truncation
// needs only the sweep, and ends any snapshot, because the stream has all rows that follow.
package position

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

// An LSN is a place in the WAL.
type LSN uint64

// String returns the notation of PostgreSQL.
func (l LSN) String() string { return fmt.Sprintf("%X/%X", uint64(l>>32), uint32(l)) }

// MarshalText returns the notation of PostgreSQL.
func (l LSN) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText reads the notation of PostgreSQL.
func (l *LSN) UnmarshalText(text []byte) error {
	var high, low uint32
	_, err := fmt.Sscanf(string(text), "%X/%X", &high, &low)
	*l = LSN(high)<<32 | LSN(low)
	return err
}

// A Head is the position in the stream.
type Head struct {
	// LSN is the end of the last whole transaction, or a later place up to which the server has no other.
	LSN LSN `json:"lsn"`
	// Open is the commit record of the next transaction if Steps of it are done. A message with a change has two steps,
	// because an update of a key makes two records.
	Open  LSN   `json:"open,omitempty"`
	Steps int64 `json:"steps,omitempty"`
	// Seen is the place up to which the flow may depend on the WAL, by changes or snapshots.
	Seen LSN `json:"seen"`
	// Last is the last whole transaction with changes. A server that has another one in its place was restored.
	Last Commit `json:"last"`
	// Serial rises whenever the reader wants to learn that a checkpoint has its position.
	Serial uint64 `json:"serial,omitempty"`

	System   string `json:"system"` // identifies the servers that have one origin
	Timeline int32  `json:"timeline"`
	Started  int64  `json:"started,omitempty"` // of the server that is known to have all that the flow has seen
	Time     int64  `json:"time"`              // event time, in nanoseconds; it never falls
	Loading  bool   `json:"loading,omitempty"` // not all tables show the moment of LSN
	BadRows  int    `json:"bad,omitempty"`     // of all tables
}

// A Commit identifies a transaction. If XID is 0, it only says that there was none from At on.
type Commit struct {
	At   LSN    `json:"at"`
	XID  uint32 `json:"xid,omitempty"`
	Time int64  `json:"time,omitempty"` // in microseconds
}

// A Position is an offset of the source.
type Position struct {
	Head
	Tables map[string]*Table // by step

	Edits   int    // calls of Changed
	encoded []byte // of Tables; nil after a change
}

// Changed must be called after a change of the tables.
func (p *Position) Changed() {
	p.encoded, p.Loading, p.BadRows, p.Edits = nil, false, 0, p.Edits+1
	for _, t := range p.Tables {
		p.BadRows += t.Bad.Count
		p.Loading = p.Loading || t.IsLoading()
	}
}

// Revise calls f, whose edits count only if they change the encoding. Each edit costs an idle flow a checkpoint.
func (p *Position) Revise(f func() error) error {
	before, edits := p.encoded, p.Edits
	err := f()
	if before != nil && bytes.Equal(before, p.encodeTables()) {
		p.Edits = edits
	}
	return err
}

// Advance moves the position behind a transaction, or to a place before the next one.
func (p *Position) Advance(to LSN) {
	p.LSN = max(p.LSN, to)
	if !p.Loading {
		return
	}
	for _, t := range p.Tables {
		if t.advance(p.LSN) {
			p.Changed()
		}
	}
}

// Encode returns two lines of JSON: the head, and the tables.
func (p *Position) Encode() []byte {
	head, _ := json.Marshal(&p.Head)
	return bytes.Join([][]byte{head, p.encodeTables()}, []byte("\n"))
}

func (p *Position) encodeTables() []byte {
	if p.encoded == nil {
		p.encoded, _ = json.Marshal(p.Tables) // it cannot fail for these types
	}
	return p.encoded
}

// DecodeHead returns the head of an encoded position.
func DecodeHead(offset []byte) (h Head, err error) {
	line, _, _ := bytes.Cut(offset, []byte("\n"))
	if err := json.Unmarshal(line, &h); err != nil || h.System == "" {
		return h, fmt.Errorf("%.60q is no position in a database", offset)
	}
	return h, nil
}

// Decode is the inverse of Encode. For nil it returns the position of a flow that has read nothing.
func Decode(offset []byte) (p *Position, err error) {
	p = &Position{Tables: map[string]*Table{}}
	if offset == nil {
		return p, nil
	}
	if p.Head, err = DecodeHead(offset); err != nil {
		return nil, err
	}
	if p.Last.At == 0 { // of an earlier release
		p.Last.At = p.LSN
	}
	_, tables, _ := bytes.Cut(offset, []byte("\n"))
	return p, json.Unmarshal(tables, &p.Tables)
}

// Follow moves the position to a later timeline, whose history file is given. It returns an error if the flow has seen
// WAL that the timeline does not have.
func (h *Head) Follow(timeline int32, history string) error {
	for line := range strings.Lines(history) {
		var parent int32
		var place string
		var fork LSN
		if _, err := fmt.Sscan(line, &parent, &place); err != nil || parent != h.Timeline {
			continue
		}
		if err := fork.UnmarshalText([]byte(place)); err != nil {
			return fmt.Errorf("the history of timeline %d: %w", timeline, err)
		}
		if h.Seen > fork {
			return fmt.Errorf("the server has left timeline %d at %v, and the flow has read it up to %v",
				h.Timeline, fork, h.Seen)
		}
		h.Timeline, h.LSN = timeline, min(h.LSN, fork)
		h.Last.At = min(h.Last.At, fork)
		return nil
	}
	return fmt.Errorf("the server is on timeline %d, which does not descend from the flow's timeline %d",
		timeline, h.Timeline)
}
