package sqldb

import (
	"context"
	"strings"
)

// A dialect has what differs between the databases.
type dialect struct {
	isMySQL         bool
	driver, example string // an import path and a DSN, for errors

	begin, forUpdate string
	insert           string          // the verb that fails for any conflict
	ignore           string          // the clause that leaves a row of the ledger or the spill as it is
	exactly          string          // the format for a column of text that compares by its bytes
	tableOptions     string          // of a new table
	idType           string          // for the keys of the ledger and the spill
	types            map[kind]string // of new columns, unless their modifiers select another one
	mostArguments    int             // in a statement

	// greet sets up a new connection.
	greet func(context.Context, *conn) error
	// describe returns a table without columns if it is missing.
	describe func(ctx context.Context, c *conn, name string) (table, error)
	// column returns a column of the given type.
	column func(name, typeName string) column
	// upsert returns the clause that lets an insertion update the row with exactly its key, and no other.
	upsert func(*dialect, layout) string
	// classify returns the class of a driver's error.
	classify func(error) class
	// lock takes a lock that lasts as long as the connection, and reports whether it has got it.
	lock func(ctx context.Context, c *conn, name string) (bool, error)
}

// A server is a dialect with what a connection has found out.
type server struct {
	*dialect
	keyText   string // the type of a new column for texts in a key
	mostBytes int    // of a record
	limit     string // ends the error for a larger one
	warning   string

	// These are for new tables of MySQL.
	collation       string // in which only equal texts are equal
	innoDB          innoDB
	needsPrimaryKey bool

	descriptions map[string]description // of the tables that the connection has upserted into
}

// quote quotes a name. SQLite would take a missing column in double quotes for a text.
func (*dialect) quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

func (d *dialect) list(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = d.quote(name)
	}
	return strings.Join(quoted, ", ")
}

func (d *dialect) create(table, columns string) string {
	return "CREATE TABLE IF NOT EXISTS " + table + " (" + columns + ")" + d.tableOptions
}
