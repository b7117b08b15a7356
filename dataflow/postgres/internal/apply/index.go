package apply

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A hashIndex is the index for hashed keys. Its name has a digest of its expression, by which it is recognized, and the
// OID of the table, which makes it unique.
type hashIndex struct {
	definition string   // the text after CREATE INDEX; "" if it exists
	outdated   []string // the indexes for other keys
	isOwner    bool     // the user may create and drop them
}

const describeIndex = `
SELECT ARRAY(SELECT relname::text FROM pg_catalog.pg_index JOIN pg_catalog.pg_class i ON i.oid = indexrelid
		WHERE indrelid = $1 AND indisvalid AND relname ~ '^flyball_[0-9a-f]{16}_[0-9]+$'),
	pg_has_role(relowner, 'USAGE') AND has_schema_privilege(relnamespace, 'CREATE')
FROM pg_catalog.pg_class WHERE oid = $1`

func (p *Plan) describeIndex(ctx context.Context, conn *pgx.Conn) error {
	var names []string
	if err := conn.QueryRow(ctx, describeIndex, p.Table.OID).Scan(&names, &p.index.isOwner); err != nil {
		return err
	}
	hash := p.hashOf(p.keyIn(""))
	prefix := fmt.Sprintf("flyball_%.8x_", sha256.Sum256([]byte(hash)))
	p.index.definition = fmt.Sprintf("%s%d ON %s (%s)", prefix, p.Table.OID, p.Table.SQL, hash)
	for _, name := range names {
		if strings.HasPrefix(name, prefix) {
			p.index.definition = ""
		} else {
			p.index.outdated = append(p.index.outdated, p.Table.Schema+"."+name)
		}
	}
	return nil
}

// CheckIndex returns a permanent error if the table lacks the index for hashed keys, and cannot get it.
func (p *Plan) CheckIndex(mayCreate bool) error {
	if p.index.definition == "" || mayCreate && p.index.isOwner {
		return nil
	}
	return operator.Permanent(fmt.Errorf("table %s has no index that finds the query's rows; as its owner, run: %s",
		p.Table.SQL, schema.Briefly("CREATE INDEX "+p.index.definition)))
}

// CreateIndex creates the index for hashed keys if the table lacks it, and drops those for earlier keys unless the
// table is busy. The connection must not be in a transaction.
func (p *Plan) CreateIndex(ctx context.Context, conn *pgx.Conn, mayCreate bool) error {
	if err := p.CheckIndex(mayCreate); err != nil || p.index.definition == "" {
		return err
	}
	briefly := func(statement string) error {
		return client.Do(ctx, conn, func() error {
			_, err := conn.Exec(ctx, "SET LOCAL lock_timeout = '2s'; "+schema.LockCreation+statement)
			return err
		})
	}
	if err := briefly("CREATE INDEX IF NOT EXISTS " + p.index.definition); err != nil || p.index.outdated == nil {
		return err
	}
	err := briefly("DROP INDEX IF EXISTS " + strings.Join(p.index.outdated, ", "))
	if catalog.SQLState(err) == "55P03" {
		return nil
	}
	return err
}

// Warnings returns the weaknesses of a table with hashed keys, with their remedies.
func (p *Plan) Warnings() (all []string) {
	if !p.isHashed() {
		return nil
	}
	if !slices.ContainsFunc(p.hashings, func(h hashing) bool { return h != unhashed }) {
		all = append(all, fmt.Sprintf("no index can have the columns (%s) of table %s, so each change visits all its "+
			"rows; cast one of them to text", schema.List(p.columns[:p.keys]), p.Table.SQL))
	}
	for _, k := range p.key {
		rounds := k.is(pgtype.DateOID, pgtype.Float4OID) ||
			k.Modifier >= 0 && !k.is(pgtype.VarcharOID, pgtype.BPCharOID)
		if k.Type == k.Base && k.isCoarse() && (rounds || k.isFromText() && k.keepsSpelling() && !p.Layout.IsBag) {
			all = append(all, fmt.Sprintf("column %s of table %s is %s and gets %s, so different rows of the "+
				"query may become one; cast it in the query", k.SQL, p.Table.SQL, k.TypeSQL, k.flowType))
		}
	}
	return all
}
