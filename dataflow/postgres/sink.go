package postgres

import (
	"context"
	"encoding/json"
	"reflect"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/apply"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A sink is the destination of an outbox, and the store of its spilled pieces.
type sink struct {
	target Target
	key    *schema.Key // nil if it appends
	row    reflect.Type

	// Start sets the other fields.
	site    operator.Site
	encoder *apply.Encoder
	entry   ledger.Entry
	commits *sessions
	aside   *sessions // for the requests of writers, and those during a commit
}

func (s *sink) CommitGroup() string {
	return "postgres " + s.target.Database.URL + " " + string(s.target.Database.Password)
}

func (s *sink) Start(ctx context.Context, site operator.Site) error {
	db, outage := s.target.Database, remote.NewOutage(site.Wait)
	s.site = site
	s.commits = newSessions(ctx, db, db.connectDurably, outage, 1)
	s.aside = newSessions(ctx, db, db.connectDurably, outage, 1)
	return s.aside.inspect(ctx, func(conn *pgx.Conn) error { return s.prepare(ctx, conn) })
}

// connectDurably connects to the primary, and makes sure that it answers a commit only when that is on its disk.
func (d Database) connectDurably(ctx context.Context) (*pgx.Conn, error) {
	conn, err := d.connectPrimary(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	_, err = conn.Exec(ctx, `SELECT set_config('synchronous_commit', 'on', false)
		WHERE current_setting('synchronous_commit') = 'off'; `+catalog.LiftTimeouts)
	if err != nil {
		hangUp(conn)
		return nil, err
	}
	return conn, nil
}

// prepare matches the rows with the table, creates the ledger, and checks that the user can write to both.
func (s *sink) prepare(ctx context.Context, conn *pgx.Conn) error {
	table, err := schema.Describe(ctx, conn, s.target.Table)
	if err != nil {
		return err
	}
	s.entry = ledger.Entry{Schema: table.Schema, Flow: s.site.Flow, State: s.site.State, Step: s.site.Step}
	if s.encoder, err = apply.NewEncoder(ctx, conn, table, s.key, s.row); err != nil {
		return err
	}
	plan, err := apply.NewPlan(ctx, conn, s.encoder.Layout, 0)
	if err != nil {
		return err
	}
	if err := plan.CheckTable(ctx, conn); err != nil {
		return err
	}

	missing, err := plan.MissingGrants(ctx, conn)
	if err != nil {
		return err
	}
	forLedger, err := ledger.Create(ctx, conn, table.Schema)
	if err != nil {
		return err
	}
	if err := schema.Lacking(conn, table.SQL, append(missing, forLedger...)); err != nil {
		return err
	}
	return plan.Explain(ctx, conn)
}

func (s *sink) Header() []byte {
	header, _ := json.Marshal(s.encoder.Layout) // it has only strings and a number
	return header
}

// Claim refuses a restart from an older checkpoint than the one that the database has.
func (s *sink) Claim(ctx context.Context, r operator.Recovery) error {
	return s.aside.do(ctx, func(conn *pgx.Conn) error {
		committed, err := s.entry.Read(ctx, conn)
		if err == nil && committed > r.Restored {
			return s.entry.Ahead(committed, r.Restored)
		}
		if err == nil && committed == 0 && s.key != nil {
			return s.warnOfRows(ctx, conn)
		}
		return err
	})
}

// warnOfRows warns if a table that the sink has never written to has rows. No change of the flow would delete them.
func (s *sink) warnOfRows(ctx context.Context, conn *pgx.Conn) error {
	table, hasRows := s.encoder.Layout.Table, false
	err := conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM "+table+")").Scan(&hasRows)
	if hasRows {
		s.site.Log.Warn("the table has rows already, which stay unless the flow has their keys; if they are of an "+
			"earlier run, forget this state, empty the table, and start again", "table", table)
	}
	return err
}

func (s *sink) spill() ledger.Spill { return ledger.Spill{Schema: s.entry.Schema} }

func (s *sink) Put(ctx context.Context, id string, data []byte) error {
	return s.aside.do(ctx, func(conn *pgx.Conn) error { return s.spill().Put(ctx, conn, id, data) })
}

func (s *sink) Get(ctx context.Context, id string) (data []byte, err error) {
	err = s.aside.do(ctx, func(conn *pgx.Conn) (err error) {
		data, err = s.spill().Get(ctx, conn, id)
		return err
	})
	return data, err
}

func (s *sink) Delete(ctx context.Context, from, to string) error {
	return s.aside.do(ctx, func(conn *pgx.Conn) error { return s.spill().Delete(ctx, conn, from, to) })
}
