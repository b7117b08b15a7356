package ledger

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/jackc/pgx/v5"
)

// A Spill is the table of spilled pieces in a schema. Its methods are those of an outbox.Store, and may be repeated.
type Spill struct {
	Schema string // quoted by the server
}

func (s Spill) table() string { return s.Schema + ".flyball_spill" }

// Put stores a piece.
func (s Spill) Put(ctx context.Context, conn *pgx.Conn, id string, data []byte) error {
	_, err := conn.Exec(ctx, "INSERT INTO "+s.table()+" (id, data) VALUES ($1, $2) ON CONFLICT DO NOTHING", id, data)
	return err
}

// Get returns a piece.
func (s Spill) Get(ctx context.Context, conn *pgx.Conn, id string) (data []byte, err error) {
	err = conn.QueryRow(ctx, "SELECT data FROM "+s.table()+" WHERE id = $1", id).Scan(&data)
	if errors.Is(err, pgx.ErrNoRows) {
		err = fmt.Errorf("%s: %w", s.table(), fs.ErrNotExist)
	}
	return data, err
}

// Delete deletes the pieces with IDs in [from, to).
func (s Spill) Delete(ctx context.Context, conn *pgx.Conn, from, to string) error {
	_, err := conn.Exec(ctx, "DELETE FROM "+s.table()+" WHERE id >= $1 AND id < $2", from, to)
	return err
}
