package imports

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// The server locks the tables of a view in order to print it. An import must neither delay a migration, nor wait for
// one while it holds a lock: the server would end that deadlock by aborting the migration. So it releases its locks
// after each definition, and waits for one far less than the default deadlock_timeout of a second.
const (
	lockTimeout = "50ms"
	lockPause   = 200 * time.Millisecond
	// scriptPatience is the time for which the import of a script repeats a statement that meets a lock.
	scriptPatience = time.Minute
)

// briefly calls f under a savepoint, and then undoes its changes and releases its locks. It repeats that while f meets
// a lock, until the catalog's patience is over.
func (c *catalog) briefly(ctx context.Context, f func() error) error {
	for giveUp := time.Now().Add(c.patience); ; time.Sleep(lockPause) { // the next statement fails with ctx
		if _, err := c.tx.Exec(ctx, "SAVEPOINT brief; SET LOCAL lock_timeout = '"+lockTimeout+"'"); err != nil {
			return err
		}
		err := f()
		if _, failed := c.tx.Exec(ctx, "ROLLBACK TO brief; RELEASE brief"); failed != nil {
			return errors.Join(err, failed)
		}
		if e, ok := errors.AsType[*pgconn.PgError](err); !ok || e.Code != "55P03" || time.Now().After(giveUp) {
			return err
		}
	}
}
