package sqldb

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// The ledger has a row for each step of each state, with the latest checkpoint that the step has committed.
//
// Invariant: the row changes only in the transaction that writes the records of the checkpoint, and that transaction
// locks it before it reads it. So the row says whether they were written, also after a lost answer, and of two
// processes that commit the same checkpoint only one writes them.
const ledger = "flyball_ledger"

// An entry is a row of the ledger.
type entry struct {
	id         string // the state and the step
	exists     bool
	checkpoint uint64
	fill       int64  // the latest fill whose rows have begun
	layout     layout // of the latest rows; zero if all are still to come
	note       note
}

func (e entry) hasRows() bool { return len(e.layout.Columns) > 0 }

// A note is the part of an entry that has no column, because the user may be unable to add one. It is stored within the
// layout. Release 0.6.0 ignores it, and its next commit removes it.
type note struct {
	Job     string `json:"job,omitempty"` // as in [operator.Job]
	Variant string `json:"variant,omitempty"`
	Phase   phase  `json:"phase,omitempty"`
	Sample  sample `json:"sample,omitzero"`
}

// A phase says how far the latest fill has come.
type phase string

const (
	filled  phase = ""
	filling phase = "filling"
	listing phase = "listing" // it is filling, and lists its keys for a sweep
)

// notedLayout is the JSON in the column layout.
type notedLayout struct {
	layout
	Note note `json:"note,omitzero"`
}

// decode sets the layout and the note.
func (e *entry) decode(text string) {
	var stored notedLayout
	if json.Unmarshal([]byte(text), &stored) == nil {
		e.layout, e.note = stored.layout, stored.Note
	}
}

func entryID(state, step string) string { return state + "/" + step }

// createOwnTables creates the ledger and the spill. MySQL would commit an open transaction for that.
func createOwnTables(ctx context.Context, c *conn) error {
	var denials []error
	for _, t := range [][2]string{
		{ledger, "target " + c.idType + " NOT NULL, checkpoint BIGINT NOT NULL DEFAULT 0, " +
			"fill BIGINT NOT NULL DEFAULT 0, layout " + c.types[text]},
		{spill, "data " + c.types[blob] + " NOT NULL"},
	} {
		found, err := c.describe(ctx, c, t[0])
		if err != nil {
			return err
		}
		if found.columns != nil { // the user may lack the privilege to create it
			continue
		}
		statement := c.create(t[0], "id "+c.idType+" NOT NULL PRIMARY KEY, "+t[1])
		if err := c.exec(ctx, statement); classOf(err) == lasting {
			denials = append(denials, fmt.Errorf("%w; let another user run: %s", err, statement))
		} else if err != nil {
			return err
		}
	}
	return errors.Join(denials...)
}

// readEntry returns an entry, which need not exist. Suffix ends the query.
func readEntry(ctx context.Context, c *conn, id, suffix string) (entry, error) {
	e, text := entry{id: id}, ""
	err := c.query(ctx, "SELECT checkpoint, fill, COALESCE(layout, '') FROM "+ledger+" WHERE id = ?"+suffix, []any{id},
		func() { e.exists = true }, &e.checkpoint, &e.fill, &text)
	e.decode(text)
	return e, err
}

// lockEntry locks an entry in the open transaction, and adds it if it is missing.
func lockEntry(ctx context.Context, c *conn, id, table string) (entry, error) {
	e, err := readEntry(ctx, c, id, c.forUpdate)
	if err != nil || e.exists {
		return e, err
	}
	if err := c.exec(ctx, "INSERT INTO "+ledger+" (id, target) VALUES (?, ?)"+c.ignore, id, table); err != nil {
		return e, err
	}
	return readEntry(ctx, c, id, c.forUpdate)
}

func (e entry) store(ctx context.Context, c *conn, table string) error {
	var text []byte
	if e.hasRows() {
		text, _ = json.Marshal(notedLayout{e.layout, e.note}) // it has only plain values
	}
	return c.exec(ctx, "UPDATE "+ledger+" SET target = ?, checkpoint = ?, fill = ?, layout = ? WHERE id = ?",
		table, int64(e.checkpoint), e.fill, string(text), e.id)
}

// ahead returns the error for a flow that resumes from a checkpoint before the committed one, or nil if the user has
// accepted that.
func (e entry) ahead(table string, restored uint64, given operator.Consent) error {
	return given.Require(operator.Consent{Repeats: true}, restored, fmt.Sprintf("table %s has the output up to "+
		"checkpoint %d, and a flow that resumes from %d writes it again", table, e.checkpoint, restored), "")
}

// behind returns the error for a database that has lost the output of a checkpoint.
func (e entry) behind(table string, lost uint64) error {
	return &operator.LostOutput{Committed: e.checkpoint, Reason: lacks(table, lost)}
}

// isExcused reports whether the entry differs from a restored checkpoint in a way that the user has accepted.
func (e entry) isExcused(restored, previous uint64, c operator.Consent) bool {
	return e.checkpoint > restored && c.Repeats || e.checkpoint < previous && c.Gaps
}

// A receipt says that the ledger has had a checkpoint, or a later one.
type receipt struct {
	conn       *conn // that has committed it
	id         string
	checkpoint uint64
	// watched is today's layout if the sink keeps a table, and no fill is due.
	watched *layout
	creates bool // the sink creates a missing table
	isSole  bool // see [sampler]
}

// check returns an error if the ledger has gone back since, or the table has been replaced. An outage is left to the
// next call, and to commits. It does not wait for a commit under way, which makes the same checks, and may outlast the
// session that has the job's lock.
func (r *receipt) check(ctx context.Context, table string) (loss error) {
	c := r.conn
	if !c.mu.TryLock() {
		return nil
	}
	defer c.mu.Unlock()

	isMissing := func(table string) bool {
		found, err := c.describe(ctx, c, table)
		return err == nil && found.columns == nil
	}
	_ = c.tryLocked(ctx, func() error {
		e, err := readEntry(ctx, c, r.id, "")
		switch {
		case err != nil && !isMissing(ledger):
			return err
		case e.checkpoint < r.checkpoint:
			loss = errors.New(lacks(table, r.checkpoint))
		case r.watched != nil && e.hasRows():
			// A migration may have dropped the table only for a moment.
			err = compareSample(ctx, c, e, *r.watched, r.isSole)
			if differs(err) && (r.creates || !isMissing(table)) {
				loss = err
			}
		}
		return err
	})
	return loss
}

// differs reports whether an error says that the sink needs a fill.
func differs(err error) bool { return errors.As(err, new(operator.Differs)) }

func lacks(table string, lost uint64) string {
	return fmt.Sprintf("table %s lacks the output of checkpoint %d: it was dropped, or its database was restored from "+
		"a backup, has lost commits in a failover, or is another one", table, lost)
}

// A turn is a checkpoint that a sink is about to commit, or to resume from.
type turn struct {
	checkpoint, previous uint64
	fill                 operator.Fill
	layout               layout
	// isFirstResult says that the flow has no earlier rows, unless the entry has them.
	isFirstResult bool
	consent       operator.Consent
}

// admit returns an error if the target would be wrong after a turn. For the sink of a table that is
// [operator.Differs], which a fill mends.
func (s *sink) admit(e entry, t turn) error {
	table := s.target.Table
	switch {
	case e.checkpoint > t.checkpoint && (s.key == nil || t.checkpoint == 0):
		return e.ahead(table, t.checkpoint, t.consent)
	case e.checkpoint < t.previous && s.key == nil:
		return e.behind(table, t.previous)
	case s.key == nil:
		return nil
	case e.checkpoint > t.checkpoint:
		return operator.Differs(fmt.Sprintf("table %s has the output up to checkpoint %d, and the flow resumes from %d",
			table, e.checkpoint, t.checkpoint))
	case e.checkpoint < t.previous:
		return operator.Differs(lacks(table, t.previous))
	case s.replaces() && !t.isFirstResult && (e.checkpoint == 0 || e.fill == 0 && t.fill.ID == 0):
		// The table has never been swept, and may have rows that this step has written under another name.
		return operator.Differs("table " + table + " may have rows from before the sink")
	case e.awaitsRows(t):
		return nil
	case !e.layout.covers(t.layout):
		return operator.Differs("table " + table + " is new to the sink, or gets another key or more columns")
	case e.note.Phase != filled && t.fill.ID == 0:
		return operator.Differs("table " + table + " lacks the end of a backfill")
	case e.note.Phase == filling && s.replaces():
		return operator.Differs("table " + table + " was partly backfilled without a list of its keys")
	}
	return nil
}

// awaitsRows reports whether a turn or a later one has all rows of the table, whatever the target has now.
func (e entry) awaitsRows(t turn) bool {
	return !e.hasRows() || t.fill.ID != 0 && int64(t.fill.ID) != e.fill
}
