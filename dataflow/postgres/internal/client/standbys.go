package client

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// describeStandbys needs no privilege. A sender without a database serves a physical standby.
const describeStandbys = `
SELECT EXISTS (SELECT FROM pg_catalog.pg_replication_slots WHERE slot_type = 'physical')
		OR EXISTS (SELECT FROM pg_catalog.pg_stat_replication JOIN pg_catalog.pg_stat_activity a USING (pid)
			WHERE a.datid IS NULL),
	current_setting('synchronous_standby_names') <> '' AND current_setting('synchronous_commit') <> 'local'`

// DescribePrimary describes the server of a connection, for a user whose commits are durable.
func DescribePrimary(ctx context.Context, conn *pgx.Conn) (s operator.Primary, err error) {
	id, err := Identify(ctx, conn)
	if err != nil {
		return s, err
	}
	s = operator.Primary{System: id.System, Timeline: int(id.Timeline), Started: id.Started}
	err = Do(ctx, conn, func() error {
		return conn.QueryRow(ctx, describeStandbys).Scan(&s.HasStandbys, &s.IsSynchronous)
	})
	return s, err
}
