package sqldb

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// presencePause is the time between two signs of life on the connection that holds the job's lock.
const presencePause = 5 * time.Second

// occupy shows until the end of the attempt that the job writes to its table, by a lock that ends with the process.
//
// A new state would write everything again, so it is refused if the lock is taken. Others go on, since the holder may
// be their own predecessor, and take the lock when it is free.
func (s *sink) occupy(ctx context.Context, isNew bool) error {
	job := s.site.Job
	if s.replaces() { // other parameters would still delete these rows
		job.Variant = ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", []string{job.Name, job.Variant, s.site.Step, s.target.Table}))
	name, c := fmt.Sprintf("flyball-%x", sum[:8]), newConn(s.target.Database, s.aside.login)

	var holder *sql.Conn // the connection that has the lock
	hold := func(ctx context.Context) error {
		if holder == c.sql {
			return c.exec(ctx, "SELECT 1")
		}
		ok, err := c.lock(ctx, c, name)
		if ok {
			holder = c.sql
		} else if err == nil {
			c.close()
		}
		return err
	}
	if isNew {
		if err := c.do(ctx, s.outage, func() error { return hold(ctx) }); err != nil {
			return err
		}
		if holder == nil {
			return operator.Permanent(fmt.Errorf("job %q writes to table %s already, with another state, and this "+
				"new one would write everything again; stop the other, let replicas share their state, or %s",
				job.Name, s.target.Table, remedy.Say("name this job with -job or Config.Name")))
		}
	}

	attempt, fail := s.attempt, s.site.Fail
	go func() {
		defer c.release()
		for attempt.Err() == nil {
			_ = c.try(attempt, func() error { return hold(attempt) }) // commits report an outage
			// Without new output, no transaction would notice a loss.
			if r := s.committed.Load(); r != nil && fail != nil {
				if loss := r.check(attempt, s.target.Table); loss != nil {
					fail(operator.Unavailable(loss))
				}
			}
			select {
			case <-attempt.Done():
			case <-time.After(presencePause):
			}
		}
	}()
	return nil
}
