package postgres

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/remote"
)

// Takeovers
//
// A process that is paused or cut off keeps its slot and the locks of its transaction. So the sessions of readers and
// commits end their application_name with a badge, and an attempt evicts earlier generations when it begins.
//
// Invariant: no attempt ends a session of a later generation. An earlier one that wakes up can repeat only the commit
// of a checkpoint that its successor resumes from, and the ledger lets one of the two write it.

// A badge names the generation of a state that a session works for.
type badge struct {
	scope      string // six characters
	generation uint64
}

// newBadge returns a badge for the sessions that compete for something, such as a slot.
func newBadge(resource string, generation uint64) badge {
	sum := sha256.Sum256([]byte(resource))
	return badge{base64.RawURLEncoding.EncodeToString(sum[:])[:6], generation}
}

// String returns the 23 characters of the badge.
func (b badge) String() string { return fmt.Sprintf("%016x %s", b.generation, b.scope) }

// wear appends the badge to the name of a session. The server keeps 63 bytes of a name.
func (b badge) wear(ctx context.Context, conn *pgconn.PgConn) error {
	const set = "SELECT set_config('application_name', left(current_setting('application_name'), 39) || ' %s', false)"
	return conn.Exec(ctx, fmt.Sprintf(set, b)).Close()
}

// endEarlier signals the user's sessions with a badge before $1. It counts them, and the streams with a later one.
const endEarlier = `
SELECT count(CASE WHEN badge < $1 THEN pg_terminate_backend(pid) END),
	count(*) FILTER (WHERE badge > $1 AND backend_type = 'walsender')
FROM (SELECT pid, backend_type, right(application_name, 23) COLLATE "C" AS badge FROM pg_catalog.pg_stat_activity
	WHERE usename = current_user AND datname = current_database()) sessions
WHERE right(badge, 7) = right($1, 7) AND badge ~ '^[0-9a-f]{16} '`

// evict ends the sessions of earlier generations, waits a moment for that, and reports whether a later one reads.
// It signals repeatedly, because a session whose client does not read blocks while it sends its last error.
func (b badge) evict(ctx context.Context, conn *pgx.Conn) (isOutdated bool, err error) {
	const tries = 20
	pauses := remote.Backoff{First: 2 * time.Millisecond, Max: 100 * time.Millisecond}
	var earlier, later int
	for range tries {
		if err = conn.QueryRow(ctx, endEarlier, b.String()).Scan(&earlier, &later); err != nil || earlier == 0 {
			break
		}
		_ = pauses.Pause(ctx) // the query reports the end of ctx
	}
	return later > 0, err
}

var errOutdated = errors.New("the end of a later run of the same state, which has taken over the replication slot")

// takeOver frees the slot for a new session. An outdated reader must wait instead: it would take the progress of its
// successor for a loss, and might change the publication.
func (r *reader) takeOver() error {
	c, b := r.session, newBadge(r.slot, r.site.Generation)
	if err := errors.Join(b.wear(c.ctx, c.conn.PgConn()), b.wear(c.ctx, c.stream.PgConn)); err != nil {
		return err
	}
	isOutdated, err := b.evict(c.ctx, c.conn)
	if isOutdated {
		return errOutdated
	}
	return err
}
