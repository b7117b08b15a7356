package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
)

// A session is the two connections of a reader. The one for queries is opened first and used afterwards, so both lead
// to one server, which has not restarted in between.
type session struct {
	ctx    context.Context // ends all requests, but not the replication connection
	cancel context.CancelFunc

	conn     *pgx.Conn
	server   *catalog.Server
	stream   *wal.Conn
	identity pglogrepl.IdentifySystemResult
}

func newSession(ctx context.Context) *session {
	c := &session{}
	c.ctx, c.cancel = context.WithCancel(ctx)
	return c
}

// open connects. The caller closes the session, also after an error.
func (c *session) open(db Database) (err error) {
	if c.conn, err = db.connectPrimary(c.ctx); err != nil {
		return err
	}
	if c.server, err = catalog.DescribeServer(c.ctx, c.conn); err != nil {
		return err
	}
	config, err := db.primaryConfig()
	if err != nil {
		return err
	}
	if c.stream, err = wal.Connect(c.ctx, &config.Config); err != nil {
		return c.server.ExplainReplication(err)
	}
	if c.identity, err = pglogrepl.IdentifySystem(c.ctx, c.stream.PgConn); err != nil {
		return fmt.Errorf("identify the server: %w", err)
	}
	if err := c.stream.Exec(c.ctx, catalog.LiftTimeouts).Close(); err != nil {
		return err
	}
	_, err = c.conn.Exec(c.ctx, catalog.LiftTimeouts)
	return err
}

func (c *session) close() {
	c.cancel()
	if c.stream != nil {
		c.stream.Close()
	}
	hangUp(c.conn)
}

// hangUp closes a connection, which may be nil or within a query.
func hangUp(conn *pgx.Conn) {
	if conn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = conn.Close(ctx) // it has written nothing that an error could lose
}
