package connect

import (
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

// quotedName returns the name of a table as its declaration has it, for PostgreSQL.
func quotedName(t *connector.Table) string {
	switch t.Schema {
	case "":
		return pgx.Identifier{t.Name}.Sanitize()
	case "public":
		return pgx.Identifier{t.Schema, t.Name}.Sanitize()
	}
	return pgx.Identifier{t.Schema, strings.TrimPrefix(t.Name, t.Schema+".")}.Sanitize()
}
