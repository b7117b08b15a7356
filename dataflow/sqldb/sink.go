package sqldb

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A sink is the destination of an outbox, and the store of its spilled pieces.
type sink struct {
	target   Target
	key, row []field // key is nil if it appends

	// Start sets these fields.
	attempt        context.Context
	site           operator.Site
	outage         *remote.Outage
	encoder        *encoder
	commits, aside *conn
	isParent       bool // a foreign key refers to a table that the sink sweeps

	// Claim sets these fields, and commits use them.
	isOpening bool   // a fill begins in this attempt, and the ledger does not know that yet
	claimed   uint64 // the checkpoint in the ledger; if that moves on by itself, a later attempt runs

	entered   *receipt                // of the open transaction, or of an earlier one
	committed atomic.Pointer[receipt] // of the latest transaction of the attempt, or nil
}

var _ interface {
	operator.Checker
	operator.Claimer
	operator.CommitCoster
	operator.GroupMember
	operator.Ledgered
	operator.ResourceWriter
	operator.Starter
	outbox.Headed
	outbox.Store
} = (*sink)(nil)

func (s *sink) replaces() bool { return s.target.Others == DeleteOthers }

// Resource keeps two sinks from deleting each other's rows.
func (s *sink) Resource() string {
	if !s.replaces() {
		return ""
	}
	return "table " + s.target.Table + " of " + s.target.Database.DSN
}

func (s *sink) CommitCost() operator.CommitCost { return operator.Cheap }

// NeedsPast is false for a table that a fill repairs.
func (s *sink) NeedsPast() bool { return s.key == nil || s.target.Others == 0 }

func (s *sink) CommitGroup() string {
	return "sqldb " + s.target.Database.Driver + " " + s.target.Database.DSN
}

func (s *sink) Header() []byte { return []byte(s.encoder.layout.String()) }

func (s *sink) Start(ctx context.Context, site operator.Site) error {
	login := new(remote.Login)
	commits, c := newConn(s.target.Database, login), newConn(s.target.Database, login)
	context.AfterFunc(ctx, commits.release)
	s.attempt, s.site, s.outage, s.commits, s.aside = ctx, site, remote.NewOutageFor(site.WaitFor), commits, c
	s.entered = nil
	s.committed.Store(nil)
	defer c.release()
	err := c.do(ctx, s.outage, func() (err error) {
		s.encoder, _, err = s.inspect(ctx, c)
		return err
	})
	if err == nil && s.replaces() {
		err = c.do(ctx, s.outage, func() error {
			t, err := c.describe(ctx, c, s.target.Table)
			s.isParent = t.referrer != ""
			return err
		})
	}
	if err == nil && c.warning != "" {
		site.Log.Warn(c.warning)
	}
	if err == nil {
		s.encoder.warnOfTable(func(text string) { site.Log.Warn(text) })
	}
	return err
}

// inspect matches the sink's fields with its table. Creation is the statement for a table that it has to create.
//
// A table is described by several queries, and a migration between them yields a table that never existed. So only a
// second refusal counts.
func (s *sink) inspect(ctx context.Context, c *conn) (e *encoder, creation string, err error) {
	if e, creation, err = s.inspectOnce(ctx, c); operator.IsPermanent(err) {
		return s.inspectOnce(ctx, c)
	}
	return e, creation, err
}

func (s *sink) inspectOnce(ctx context.Context, c *conn) (e *encoder, creation string, err error) {
	server := c.server // the next connection may find another
	t, err := c.describe(ctx, c, s.target.Table)
	if err != nil {
		return nil, "", err
	}
	if t.columns == nil {
		creation, t = s.definition(&server)
		if !s.target.Create && t.obstacle == nil { // match reports that
			return nil, "", operator.Permanent(fmt.Errorf("the database %s has no table %s that the user may see; "+
				"set %s, or run: %s", s.target.Database.DSN, s.target.Table, remedy.Say("Target.Create"), creation))
		}
	}
	if e, err = s.match(&server, t); err != nil {
		return nil, "", operator.Permanent(fmt.Errorf("table %s: %w", s.target.Table, err))
	}
	return e, creation, nil
}

// Check implements [operator.Checker]. It has a connection of its own, and waits for nothing.
func (s *sink) Check(ctx context.Context, t operator.Trial) error {
	c := newConn(s.target.Database, nil)
	defer c.release()
	return c.mark(c.try(ctx, func() error {
		encoder, creation, err := s.inspect(ctx, c)
		if err != nil {
			return err
		}
		if c.warning != "" && t.Warn != nil {
			t.Warn(c.warning)
		}
		encoder.warnOfTable(t.Warn)
		e := entry{id: entryID(t.State, t.Step)}
		found, err := c.describe(ctx, c, ledger)
		if err == nil && found.columns != nil {
			e, err = readEntry(ctx, c, e.id, "")
		}
		if err != nil {
			return err
		}
		t.Previous, err = outbox.Needed(t, e.checkpoint, func(id string) error {
			if found.columns == nil {
				return fs.ErrNotExist
			}
			_, err := s.Get(context.WithValue(ctx, commitConn{}, c), id)
			return err
		})
		if err != nil {
			return err
		}
		if t.Restored == 0 && t.Warn != nil && found.columns != nil && creation == "" {
			if err := s.warnOfEarlierState(ctx, c, t.Site(), t.Warn); err != nil {
				return err
			}
		}
		err = s.judgeTable(ctx, c, t, e, encoder.layout, creation == "")
		if errors.As(err, new(*operator.LostOutput)) {
			return operator.Permanent(err)
		}
		return err
	}))
}

// judgeTable compares a checkpoint with the sink's entry, and that with the table.
func (s *sink) judgeTable(ctx context.Context, c *conn, t operator.Trial, e entry, today layout, exists bool) error {
	if s.key == nil {
		return s.judge(t, e, today, false)
	}
	// The rows in a checkpoint of another version of the flow may be other rows, too.
	mayAddOthers := len(t.Tokens) > 0 && e.checkpoint < t.Restored && !t.IsRepeated
	hasNoOthers := t.IsFilled && s.target.Others == 0 && !mayAddOthers
	if !exists {
		return s.judge(t, entry{id: e.id}, today, hasNoOthers)
	}
	if hasNoOthers {
		var err error
		if hasNoOthers, err = c.isEmpty(ctx, today.Table); err != nil {
			return err
		}
	}
	if err := s.judge(t, e, today, hasNoOthers); err != nil || t.IsFilled || e.awaitsRows(turn{fill: t.Fill}) {
		return err
	}
	return compareSample(ctx, c, e, today, s.replaces())
}

// judge compares a checkpoint with the sink's entry. A table that has no other rows needs no choice for them.
func (s *sink) judge(t operator.Trial, e entry, today layout, hasNoOthers bool) error {
	hasMovedOn := e.checkpoint > t.Restored && !t.IsOwner && !t.GoesBack // with another process
	isExcused := e.isExcused(t.Restored, t.Previous, t.Consent)
	switch isRefilled := t.IsRefilled || e.checkpoint > 0 && !hasMovedOn; {
	case s.key != nil && t.IsFilled && isRefilled && s.target.Others == 0 && !isExcused && !hasNoOthers:
		return s.undecided(t, e)
	case s.key != nil && t.IsFilled, hasMovedOn:
		return nil
	}
	isFirstResult := t.Restored == 0
	if s.key == nil && isExcused {
		e.checkpoint = t.Restored // as after its commit
	}
	if len(t.Tokens) > 0 {
		piece, _ := outbox.Peek(t.Tokens[0]) // without a header, the layout is refused
		written, err := parseLayout(piece.Header)
		switch {
		case err != nil:
			return err
		case s.key != nil && !written.covers(today):
			return operator.Differs("table " + today.Table + " is new to the sink, or gets another key or more columns")
		case entryID(piece.State, piece.Step) != e.id: // the commit checks that entry
			t.Previous = 0
		default:
			isFirstResult = t.Restored == 1
		}
	}
	return s.admit(e, turn{t.Restored, t.Previous, t.Fill, today, isFirstResult, t.Consent})
}

// undecided returns the error for a refill without a choice for the other rows.
func (s *sink) undecided(t operator.Trial, e entry) error {
	cause := "table " + s.target.Table + " must get all rows again, and may have others that the flow's table lacks"
	choose := "set " + remedy.Say("the field Others of the target to sqldb.DeleteOthers if only this sink writes to "+
		"it, or to sqldb.KeepOthers")
	switch {
	case e.checkpoint < t.Previous:
		reason := lacks(s.target.Table, t.Previous) + "; " + cause + "; " + choose
		return &operator.LostOutput{Committed: e.checkpoint, Reason: reason}
	case e.checkpoint > t.Restored && (t.IsOwner || t.GoesBack):
		return t.Consent.Require(operator.Consent{Repeats: true}, t.Restored, cause, choose)
	}
	return operator.Permanent(errors.New(cause + "; " + choose))
}

// Claim creates the missing tables, and refuses a second state of the job and a restart from an older checkpoint.
func (s *sink) Claim(ctx context.Context, r operator.Recovery) error {
	c, id := s.aside, entryID(s.site.State, s.site.Step)
	defer c.release()
	var e entry
	err := c.do(ctx, s.outage, func() (err error) {
		if err = createOwnTables(ctx, c); err == nil {
			e, err = readEntry(ctx, c, id, "")
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := s.occupy(ctx, !e.exists && r.Restored == 0); err != nil {
		return err
	}
	err = c.do(ctx, s.outage, func() error {
		if err := s.createTarget(ctx, c); err != nil {
			return err
		}
		if r.Restored == 0 {
			if err := s.warnOfEarlierState(ctx, c, s.site, func(text string) { s.site.Log.Warn(text) }); err != nil {
				return err
			}
		}
		return c.transact(ctx, func() (err error) { // it waits for the commit of an earlier attempt
			e, err = lockEntry(ctx, c, id, s.target.Table)
			return err
		})
	})
	s.isOpening, s.claimed = s.key != nil && s.site.Fill.IsFirst, e.checkpoint
	if err != nil || s.isOpening || e.checkpoint <= r.Restored {
		return err
	}
	return s.admit(e, turn{checkpoint: r.Restored, consent: s.site.Consent})
}

// createTarget creates the table if it is missing. The ledger first forgets what an earlier one has got.
func (s *sink) createTarget(ctx context.Context, c *conn) error {
	if !s.target.Create {
		return nil
	}
	_, creation, err := s.inspect(ctx, c)
	if err != nil || creation == "" {
		return err
	}
	err = c.exec(ctx, "UPDATE "+ledger+" SET checkpoint = 0, fill = 0, layout = NULL WHERE id = ? AND target = ?",
		entryID(s.site.State, s.site.Step), s.target.Table)
	if err != nil {
		return err
	}
	return c.exec(ctx, creation)
}
