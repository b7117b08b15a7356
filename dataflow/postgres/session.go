package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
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
func (c *session) open(dialer *client.Dialer) (err error) {
	if c.conn, err = dialer.DialSession(c.ctx); err != nil {
		return err
	}
	if c.server, err = catalog.DescribeServer(c.ctx, c.conn); err != nil {
		return err
	}
	if err := dialer.DialOther(c.ctx, c.openStream); err != nil {
		return err
	}
	c.identity, err = pglogrepl.IdentifySystem(c.ctx, c.stream.PgConn)
	if catalog.SQLState(err) == "42601" { // a pooler has dropped the request for replication
		return operator.Permanent(client.ErrPooled)
	}
	if err != nil {
		return fmt.Errorf("identify the server: %w", err)
	}
	return client.CopySettings(c.ctx, c.stream.PgConn, c.conn)
}

func (c *session) openStream(config *pgx.ConnConfig) (err error) {
	c.stream, err = wal.Connect(c.ctx, &config.Config)
	if catalog.SQLState(err) == "42501" {
		return c.server.RefuseUser()
	}
	if strings.HasPrefix(catalog.SQLState(err), "28") && c.server.IsRDS() {
		return fmt.Errorf("%w; with IAM, replication needs rds.iam_auth_for_replication in the parameter group", err)
	}
	return err
}

func (c *session) close() {
	c.cancel()
	if c.stream != nil {
		c.stream.Close()
	}
	client.HangUp(c.conn)
}
