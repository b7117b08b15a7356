package sqldb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A class says what an error of a driver means.
type class int

const (
	unclassed class = iota // it is not the driver's
	away
	locked
	denied
	refused  // the table does not take a record
	collided // the same, because another row is in the way of its key
	lasting
)

// A failure is an error of the driver.
type failure struct {
	error
	class class
}

func (f failure) Unwrap() error { return f.error }

func classOf(err error) class {
	f, _ := errors.AsType[failure](err)
	return f.class
}

// fieldOf returns the field with the given name of the first error in a chain that has one, or the zero Value.
func fieldOf(err error, name string) reflect.Value {
	for ; err != nil; err = errors.Unwrap(err) {
		if v := reflect.Indirect(reflect.ValueOf(err)); v.Kind() == reflect.Struct && v.FieldByName(name).IsValid() {
			return v.FieldByName(name)
		}
	}
	return reflect.Value{}
}

const (
	// firstPatience is the time that a statement may take. The driver cannot tell a slow server from a dead one, so
	// the time doubles whenever it was too short.
	firstPatience = 30 * time.Second
	// mostIdle is the time after which a connection is replaced, before the server ends it.
	mostIdle = 20 * time.Second
)

// A conn is a connection that is opened on demand. Transactions are plain statements on it, and end with it.
type conn struct {
	server
	database Database
	login    *remote.Login

	mu       sync.Mutex // held by try
	pool     *sql.DB    // nil while it is closed
	sql      *sql.Conn
	used     time.Time
	patience time.Duration
}

func newConn(d Database, login *remote.Login) *conn {
	return &conn{server: server{dialect: d.dialect()}, database: d, login: login, patience: firstPatience}
}

func (c *conn) open(ctx context.Context, pool func() (*sql.DB, error)) (err error) {
	if c.pool, err = pool(); err != nil {
		return failure{err, denied}
	}
	return c.limited(ctx, func(ctx context.Context) (err error) {
		c.sql, err = c.pool.Conn(ctx)
		return err
	})
}

func (c *conn) close() {
	if c.sql != nil {
		_ = c.sql.Close()
	}
	if c.pool != nil {
		_ = c.pool.Close()
	}
	c.pool, c.sql = nil, nil
}

// release closes the connection when it is not in use.
func (c *conn) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.close()
}

// try calls f once with the connection open. An error closes it, which rolls its transaction back.
func (c *conn) try(ctx context.Context, f func() error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tryLocked(ctx, f)
}

// tryLocked is try for a caller that holds mu.
func (c *conn) tryLocked(ctx context.Context, f func() error) (err error) {
	if time.Since(c.used) > mostIdle {
		c.close()
	}
	if c.pool == nil {
		if err = c.open(ctx, c.database.open); err == nil {
			err = c.greet(ctx, c)
		}
	}
	if err == nil {
		c.login.Succeed()
		err = f()
	}
	c.used = time.Now()
	if err != nil {
		c.close()
	} else {
		c.patience = firstPatience
	}
	return err
}

// do calls f until it succeeds or fails for good. It waits for locks, and after the first login for the database.
func (c *conn) do(ctx context.Context, outage *remote.Outage, f func() error) error {
	name := "the database " + c.database.DSN
	return c.mark(outage.RetryFor(ctx, func() error { return c.try(ctx, f) }, func(err error) remote.Cause {
		switch class := classOf(err); {
		case class == locked:
			advice := "end the transaction of that session"
			if !c.isMySQL {
				advice += "; readers of SQLite need PRAGMA journal_mode = WAL"
			}
			return remote.Cause{What: name + ", in which another session holds a lock", Remedy: advice}
		case !c.login.HasSucceeded():
		case class == denied:
			return remote.Cause{What: name + ", which refuses the login: " + err.Error(), Remedy: "correct the DSN"}
		case class == away && fieldOf(err, "Message").IsValid(), class == away && !c.isMySQL:
			return remote.Cause{What: name + ", which answers: " + err.Error()}
		case class == away:
			return remote.Cause{What: name + ", which does not answer"}
		}
		return remote.Cause{}
	}))
}

// mark tells the engine what an error of the driver means.
func (c *conn) mark(err error) error {
	class := classOf(err)
	if class == unclassed || operator.IsPermanent(err) {
		return err
	}
	switch err = fmt.Errorf("the database %s: %w", c.database.DSN, err); class {
	case away, locked:
		return operator.Unavailable(err)
	case denied:
		return c.login.Refused(err)
	}
	return operator.Permanent(err)
}

// limited calls the driver, for a limited time.
func (c *conn) limited(ctx context.Context, f func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, c.patience)
	defer cancel()
	switch err := f(limited); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case limited.Err() != nil:
		if c.sql != nil {
			c.patience *= 2
		}
		return failure{err, away}
	case c.isMySQL && isRebuilt(err):
		return failure{err, locked}
	default:
		return failure{err, c.classify(err)}
	}
}

// isRebuilt reports whether an error of MySQL says that a table is newer than the snapshot of the transaction.
func isRebuilt(err error) bool {
	const tableDefinitionChanged = 1412
	number := fieldOf(err, "Number")
	return number.IsValid() && number.CanUint() && number.Uint() == tableDefinitionChanged
}

func (c *conn) exec(ctx context.Context, statement string, args ...any) error {
	_, err := c.change(ctx, statement, args)
	return err
}

// change runs a statement, and returns the number of rows that it has changed.
func (c *conn) change(ctx context.Context, statement string, args []any) (n int64, err error) {
	err = c.limited(ctx, func(ctx context.Context) error {
		result, err := c.sql.ExecContext(ctx, statement, args...)
		if err == nil {
			n, err = result.RowsAffected()
		}
		return err
	})
	return n, err
}

// query scans each row of a result, and then calls each unless that is nil.
func (c *conn) query(ctx context.Context, query string, args []any, each func(), into ...any) error {
	return c.limited(ctx, func(ctx context.Context) error {
		rows, err := c.sql.QueryContext(ctx, query, args...)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			if err := rows.Scan(into...); err != nil {
				return err
			}
			if each != nil {
				each()
			}
		}
		return rows.Err()
	})
}

// transact calls f in a transaction. After an error the caller must close the connection, as try does.
func (c *conn) transact(ctx context.Context, f func() error) error {
	if err := c.exec(ctx, c.begin); err != nil {
		return err
	}
	if err := f(); err != nil {
		return err
	}
	return c.exec(ctx, "COMMIT")
}
