package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/apply"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/rival"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A sink is the destination of an outbox, and the store of its spilled pieces.
type sink struct {
	target  Target
	steps   flowSteps
	key     *schema.Key // nil if it appends
	row     reflect.Type
	fields  []schema.Field // in place of row; see Dynamic
	dynamic dynamic.Table  // zero without fields

	// Start sets the other fields.
	site    operator.Site
	encoder *apply.Encoder
	table   *schema.Table
	entry   ledger.Entry
	commits *sessions
	aside   *sessions // for the requests of writers

	merges    sync.Map // the kinds that noteMerge has logged
	hasLedger atomic.Bool
	verifier  verifier
	opening   opening // Claim sets it, and commits use it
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

// Resource keeps two sinks from deleting each other's rows.
func (s *sink) Resource() string {
	if !s.sweeps() {
		return ""
	}
	return "table " + s.target.Table + " of " + s.target.Database.URL
}

func (s *sink) CommitCost() operator.CommitCost { return operator.Cheap }

// NeedsPast is false for a table that a fill repairs.
func (s *sink) NeedsPast() bool { return s.key == nil || s.target.Others == 0 }

func (s *sink) CommitGroup() string {
	return "postgres " + s.target.Database.URL + " " + string(s.target.Database.Password)
}

func (s *sink) Start(ctx context.Context, site operator.Site) error {
	db, outage := s.target.Database, remote.NewOutageFor(site.WaitFor)
	dialer := db.primary(new(remote.Login))
	s.site = site
	s.commits = newSessions(ctx, db, dialer, outage, 1)
	s.aside = newSessions(ctx, db, dialer, outage, 1)
	s.hasLedger.Store(false)
	s.verifier.settled = 0
	s.verifier.committed.Store(0)
	s.verifier.watches.Store(false)
	defer s.aside.release(0)
	var claim rival.Claim
	err := s.aside.inspect(ctx, func(conn *pgx.Conn) error {
		encoder, plan, err := s.match(ctx, conn, site)
		if err == nil {
			for _, text := range plan.Warnings() {
				site.Log.Warn(text)
			}
			s.encoder, s.table, claim = encoder, plan.Table, s.claim(site, plan.Table)
			s.entry = ledger.Entry{
				Schema: s.ledgerSchema(plan.Table.Schema), Flow: claim.Label(), State: site.State, Step: site.Step,
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return occupy(ctx, db, s.steps, site, claim, s.checkLedger)
}

// match matches the rows with the table, and checks that the user can write to it and its ledger. It changes nothing.
func (s *sink) match(
	ctx context.Context, conn *pgx.Conn, at operator.Site,
) (encoder *apply.Encoder, plan *apply.Plan, err error) {
	missing, err := s.draftTarget(ctx, conn, at)
	if err != nil {
		return nil, nil, err
	}
	err = client.DryRun(ctx, conn, func() error {
		if err := missing.create(ctx, conn); err != nil {
			return err
		}
		encoder, plan, err = s.planTable(ctx, conn)
		return err
	})
	return encoder, plan, err
}

func (s *sink) planTable(ctx context.Context, conn *pgx.Conn) (*apply.Encoder, *apply.Plan, error) {
	table, err := schema.Describe(ctx, conn, s.target.Table)
	if err != nil {
		return nil, nil, err
	}
	encoder, err := apply.NewEncoder(ctx, conn, table, s.key, s.row, s.fields...)
	if err != nil {
		return nil, nil, err
	}
	if s.key != nil {
		encoder.Describe(&s.dynamic)
	}
	plan, err := apply.NewPlan(ctx, conn, encoder.Layout, 0)
	if err != nil {
		return nil, nil, err
	}
	if err := cmp.Or(plan.CheckTable(ctx, conn), plan.CheckIndex(s.dynamic.CreatesIndex)); err != nil {
		return nil, nil, err
	}
	if s.dynamic.IsKeyDerived {
		if err := catalog.CheckUpdates(ctx, conn, table.SQL); err != nil {
			return nil, nil, err
		}
	}

	missing, err := plan.MissingGrants(ctx, conn)
	if err != nil {
		return nil, nil, err
	}
	_, forLedger, err := ledger.Inspect(ctx, conn, s.ledgerSchema(table.Schema))
	if err != nil {
		return nil, nil, err
	}
	if err := schema.Lacking(conn, table.SQL, append(missing, forLedger...)); err != nil {
		return nil, nil, err
	}
	return encoder, plan, plan.Explain(ctx, conn)
}

// ledgerSchema returns the schema of the ledger for a table in some schema.
func (s *sink) ledgerSchema(ofTable string) string { return cmp.Or(s.dynamic.Ledger, ofTable) }

// createLedger creates the ledger and a missing target when the attempt first needs them, which is after all sinks have
// agreed to start.
func (s *sink) createLedger(ctx context.Context, conn *pgx.Conn) error {
	if s.hasLedger.Load() {
		return nil
	}
	if err := s.createTarget(ctx, conn); err != nil {
		return err
	}
	err := ledger.Create(ctx, conn, s.entry.Schema)
	s.hasLedger.Store(err == nil)
	return err
}

func (s *sink) Header() []byte {
	header, _ := json.Marshal(s.encoder.Layout) // it has only plain values
	return header
}

// Claim refuses a restart from an older checkpoint than the one that the database has, unless a fill can mend that or
// the user accepts it. The commit of the restored checkpoint finds those cases. Claim first ends the transactions of
// earlier attempts.
func (s *sink) Claim(ctx context.Context, r operator.Recovery) error {
	defer s.aside.release(0)
	return s.aside.do(ctx, func(conn *pgx.Conn) error {
		if _, err := newBadge(s.site.State, s.site.Generation).evict(ctx, conn); err != nil {
			return err
		}
		warn := func(text string) { s.site.Log.Warn(text) }
		if err := ledger.Audit(ctx, conn, s.entry.Schema, warn); err != nil {
			return err
		}
		if err := s.warnOfTarget(ctx, conn, s.site, s.table, warn); err != nil {
			return err
		}
		status, err := s.entry.Status(ctx, conn)
		s.opening = opening{s.key != nil && (s.site.Fill.IsFirst || r.Restored == 0 && s.sweeps()), status.Committed}
		switch {
		case err != nil:
		case status.Committed > r.Restored && (s.key == nil || r.Restored == 0):
			return operator.StateLost(s.entry.Ahead(status.Committed, r.Restored, s.site.Consent))
		case status.Committed == 0 && s.key != nil && s.target.Others == 0:
			return s.warnOfRows(ctx, conn)
		}
		return err
	})
}

// withSpill calls f for a request of the outbox. The connection stays for a while if more may follow.
func (s *sink) withSpill(ctx context.Context, stays time.Duration, f func(ledger.Spill, *pgx.Conn) error) error {
	defer s.aside.release(stays)
	return s.aside.do(ctx, func(conn *pgx.Conn) error {
		if err := s.createLedger(ctx, conn); err != nil {
			return err
		}
		return client.Do(ctx, conn, func() error { return f(ledger.Spill{Schema: s.entry.Schema}, conn) })
	})
}

// spillPause is the time without spilled pieces after which their connection is closed.
const spillPause = 10 * time.Second

func (s *sink) Put(ctx context.Context, id string, data []byte) error {
	return s.withSpill(ctx, spillPause, func(to ledger.Spill, conn *pgx.Conn) error {
		return to.Put(ctx, conn, id, data)
	})
}

// commitConn is the context key for the connection of a commit that loads a piece. If it waited for a second connection
// while it holds its own, commits could deadlock in a full pool.
type commitConn struct{}

func (s *sink) Get(ctx context.Context, id string) (data []byte, err error) {
	if conn, ok := ctx.Value(commitConn{}).(*pgx.Conn); ok {
		return ledger.Spill{Schema: s.entry.Schema}.Get(ctx, conn, id)
	}
	err = s.withSpill(ctx, spillPause, func(from ledger.Spill, conn *pgx.Conn) (err error) {
		data, err = from.Get(ctx, conn, id)
		return err
	})
	return data, err
}

// Delete does nothing on a server that has lost the latest commit, because the next attempt may need the pieces.
func (s *sink) Delete(ctx context.Context, from, to string) error {
	return s.withSpill(ctx, 0, func(in ledger.Spill, conn *pgx.Conn) error {
		return in.Delete(ctx, conn, from, to, s.entry, s.verifier.committed.Load())
	})
}
