package sqldb

import (
	"context"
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
	layout     string // of the latest rows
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
	e := entry{id: id}
	err := c.query(ctx, "SELECT checkpoint, fill, COALESCE(layout, '') FROM "+ledger+" WHERE id = ?"+suffix, []any{id},
		func() { e.exists = true }, &e.checkpoint, &e.fill, &e.layout)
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
	return c.exec(ctx, "UPDATE "+ledger+" SET target = ?, checkpoint = ?, fill = ?, layout = ? WHERE id = ?",
		table, int64(e.checkpoint), e.fill, e.layout, e.id)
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
}

// isLost reports whether the ledger has gone back since. An outage is left to the next call, and to commits. It does
// not wait for a commit under way, which reads the ledger itself, and may outlast the session that has the job's lock.
func (r *receipt) isLost(ctx context.Context) bool {
	if !r.conn.mu.TryLock() {
		return false
	}
	defer r.conn.mu.Unlock()

	var e entry
	err := r.conn.tryLocked(ctx, func() (err error) {
		if e, err = readEntry(ctx, r.conn, r.id, ""); err != nil {
			if found, problem := r.conn.describe(ctx, r.conn, ledger); problem == nil && found.columns == nil {
				return nil
			}
		}
		return err
	})
	return err == nil && e.checkpoint < r.checkpoint
}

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
		// The table has never been emptied, and may have rows that this step has written under another name.
		return operator.Differs("table " + table + " may have rows from before the sink")
	case e.layout == "", t.fill.ID != 0 && int64(t.fill.ID) != e.fill: // all rows are still to come
		return nil
	}
	if was, err := parseLayout([]byte(e.layout)); err != nil || !was.covers(t.layout) {
		return operator.Differs("table " + table + " is new to the sink, or gets another key or more columns")
	}
	return nil
}
