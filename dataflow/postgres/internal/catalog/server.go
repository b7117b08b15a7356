package catalog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// A Server has the settings of a server, as a session sees them.
type Server struct {
	Version        int    // major
	User, Database string // quoted
	MayCreate      bool   // the user may create publications
	WALLevel       string
	MaxSenders     int
	SenderTimeout  time.Duration // 0 for none
	KeepsAnyWAL    bool          // no limit applies to the WAL that slots retain
	AwaitsStandby  bool          // it sends a change only when its standbys have it
	MaxSlots       int
	ProviderRoles  []string // the providerRoles that exist
	MayReplicate   bool     // the user is a superuser or has the attribute REPLICATION
	Started        int64    // as in [client.Identity]
	// Recovered is the end of the WAL that it has replayed before it became a primary, or 0 if it has replayed none.
	Recovered position.LSN
}

const describeServer = `
SELECT current_setting('server_version_num')::int / 10000, quote_ident(current_user), quote_ident(current_database()),
	has_database_privilege(current_database(), 'CREATE'), current_setting('wal_level'),
	current_setting('max_wal_senders')::int,
	(SELECT setting::int * interval '1 ms' FROM pg_catalog.pg_settings WHERE name = 'wal_sender_timeout'),
	coalesce(current_setting('max_slot_wal_keep_size', true), '-1') = '-1',
	coalesce(current_setting('synchronized_standby_slots', true), '') <> '',
	current_setting('max_replication_slots')::int,
	ARRAY(SELECT rolname::text FROM pg_catalog.pg_roles WHERE rolname = ANY ($1::text[])),
	EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = session_user AND (rolsuper OR rolreplication)),
	` + client.StartedSQL + `, coalesce(pg_catalog.pg_last_wal_replay_lsn() - '0/0', 0)::int8`

// minVersion is the first version that sends a large key whose row has changed.
const minVersion = 14

// DescribeServer returns the settings of a server that allows logical replication.
func DescribeServer(ctx context.Context, conn *pgx.Conn) (*Server, error) {
	rows, _ := conn.Query(ctx, describeServer, providerRoles()) // rows has the error
	s, err := pgx.CollectExactlyOneRow(rows, pgx.RowToAddrOfStructByPos[Server])
	switch {
	case err != nil:
		return nil, err
	case s.Version < minVersion:
		return nil, refuse("the server has version %d; changes can be read from version %d on", s.Version, minVersion)
	case s.WALLevel != "logical":
		return nil, s.refuseWALLevel()
	case s.MaxSenders == 0:
		return nil, refuse("the server allows no replication; %s", s.settingRemedy("max_wal_senders", 10))
	}
	return s, nil
}

func refuse(format string, args ...any) error { return operator.Permanent(fmt.Errorf(format, args...)) }

// SQLState returns the code of the server's error, or "" if err is none.
func SQLState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

const absentStandby = `
SELECT coalesce(min(name), '')
FROM regexp_split_to_table(lower(current_setting('synchronized_standby_slots', true)), '[\s,"]+') name
WHERE name <> '' AND NOT EXISTS (SELECT FROM pg_catalog.pg_replication_slots WHERE slot_name = name AND active)`

// AbsentStandby returns the slot of a standby that is not connected, and without which the server sends no changes. It
// returns "" if there is none.
func AbsentStandby(ctx context.Context, conn *pgx.Conn) (slot string, err error) {
	err = conn.QueryRow(ctx, absentStandby).Scan(&slot)
	return slot, err
}
