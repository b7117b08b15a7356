package ledger

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// Keys are the keys that the fill of a step has written so far. They are pieces in flyball_spill, whose IDs sort
// after those of the outbox.
type Keys struct {
	spill  Spill
	prefix string
}

// Keys returns the keys of the step.
func (e Entry) Keys() Keys {
	sum := sha256.Sum256([]byte(e.State + "/" + e.Step))
	return Keys{Spill{e.Schema}, fmt.Sprintf("keys-%x", sum[:12])}
}

// Insert returns the statement that adds the pieces of a query for a checkpoint. The query has a number, which is
// unique in the transaction, and the data.
func (k Keys) Insert(fill, checkpoint uint64, query string) string {
	return fmt.Sprintf("INSERT INTO %s (id, data) SELECT '%s-%x-%x-' || n, data FROM (%s) q (n, data)",
		k.spill.table(), k.prefix, fill, checkpoint, query)
}

// Select returns the query for the data of all pieces of a fill.
func (k Keys) Select(fill uint64) string {
	return fmt.Sprintf("SELECT data FROM %s WHERE id >= '%s-%x-' AND id < '%[2]s-%[3]x.'", k.spill.table(),
		k.prefix, fill)
}

// Delete deletes the keys of all fills.
func (k Keys) Delete(ctx context.Context, conn *pgx.Conn) error {
	return k.spill.Delete(ctx, conn, k.prefix+"-", k.prefix+".", Entry{Schema: k.spill.Schema}, 0)
}
