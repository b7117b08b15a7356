package sqldb

import (
	"context"
	"fmt"
	"io/fs"
)

// spill is the table with the pieces of the outbox that did not fit into memory, until they are committed.
const spill = "flyball_spill"

// withSpill calls f for a request of the outbox.
func (s *sink) withSpill(ctx context.Context, f func(*conn) error) error {
	c := s.aside
	defer c.release()
	return c.do(ctx, s.outage, func() error { return f(c) })
}

func (s *sink) Put(ctx context.Context, id string, data []byte) error {
	return s.withSpill(ctx, func(c *conn) error {
		return c.exec(ctx, "INSERT INTO "+spill+" (id, data) VALUES (?, ?)"+c.ignore, id, data)
	})
}

// commitConn is the context key for the connection of a commit that loads a piece. SQLite may lock all others out.
type commitConn struct{}

func (s *sink) Get(ctx context.Context, id string) (data []byte, err error) {
	get := func(c *conn) error {
		err := c.query(ctx, "SELECT data FROM "+spill+" WHERE id = ?", []any{id}, nil, &data)
		if err == nil && data == nil {
			return fmt.Errorf("table %s: %w", spill, fs.ErrNotExist)
		}
		return err
	}
	if c, ok := ctx.Value(commitConn{}).(*conn); ok {
		err = get(c)
	} else {
		err = s.withSpill(ctx, get)
	}
	return data, err
}

func (s *sink) Delete(ctx context.Context, from, to string) error {
	return s.withSpill(ctx, func(c *conn) error {
		return c.exec(ctx, "DELETE FROM "+spill+" WHERE id >= ? AND id < ?", from, to)
	})
}
