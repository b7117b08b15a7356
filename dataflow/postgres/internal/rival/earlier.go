package rival

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
)

// HasEarlierOutput reports whether the ledger of a schema has output of another state of a sink's job for its table,
// even if that state neither runs nor has a slot.
func (c Claim) HasEarlierOutput(ctx context.Context, conn *pgx.Conn, schema string) (bool, error) {
	writers, err := ledger.PastWriters(ctx, conn, schema, c.Job.Name)
	return slices.ContainsFunc(writers, func(w ledger.Writer) bool {
		isRelated, isSame := c.compareWriter(w)
		return w.State != c.State && (isSame || isRelated && c.IsExclusive)
	}), err
}

// compareWriter reports whether a row of the ledger is of a job with the name and target of the claim, and with its
// parameters.
func (c Claim) compareWriter(w ledger.Writer) (isRelated, isSame bool) {
	// Earlier releases have stored the name of the flow in place of a label.
	isEarlier := w.Label == c.Job.Name && w.Step == c.Step && cmp.Or(w.Table, c.Table) == c.Table
	isSame = w.Label == c.Label() || isEarlier && c.Job.Variant == ""
	return isSame || strings.HasPrefix(w.Label, c.familyLabel()) || isEarlier && w.Table != "", isSame
}
