package sqldb

import (
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Database describes how to connect to a database. As the field DB of a flow's parameters it defines the flags
// -db-driver and -db-dsn.
type Database struct {
	// Driver is the name under which the driver has registered. It must contain "mysql" or "sqlite", which selects
	// the dialect.
	Driver string `help:"name of the driver: mysql or sqlite"`

	// DSN is the driver's name for the database, such as app@tcp(db:3306)/shop, or the path of a file of SQLite.
	//
	// Plans and pages show it, so it may not contain a password. It may instead be env:NAME or @FILE, the place of a
	// DSN with or without one. That is read for each connection, so it can be replaced while a flow runs.
	DSN string `help:"USER@tcp(HOST:PORT)/DATABASE or a file's path; with a password, its place as env:NAME or @FILE"`
}

// Table returns the target with the given name in the database.
func (d Database) Table(name string) Target { return Target{Database: d, Table: name} }

// A Target is a table that a flow writes to.
type Target struct {
	Database Database
	// Table is the name, without quotes and without that of the database.
	Table string
	// Key is the column for the keys of [WriteTable], unless they are structs. The default is that of the primary key.
	Key string
	// Others says what [WriteTable] does with rows that the flow's table lacks, when it writes all rows. The default
	// keeps them the first time, and refuses to write all rows a second time unless the table is empty.
	Others OtherRows
	// Create lets the sink create the table if it is missing.
	Create bool
}

// OtherRows is a choice for [Target.Others].
type OtherRows int

// The choices.
const (
	// DeleteOthers deletes the rows in the transaction that writes the first result of the flow, or ends a fill. It
	// is for a table to which only the sink adds rows. Rows with a NULL in the key stay.
	DeleteOthers OtherRows = iota + 1
	// KeepOthers keeps the rows, also those that the sink has written and that the flow's table has lost meanwhile.
	KeepOthers
)

// A KeyTime is a date or a time in a key, which cannot have a [time.Time]. It counts the microseconds since the Unix
// epoch, as [time.Time.UnixMicro] does.
type KeyTime int64

// Value implements [driver.Valuer]. It returns the time in UTC.
func (k KeyTime) Value() (driver.Value, error) { return time.UnixMicro(int64(k)).UTC(), nil }

// dialect returns nil if the package has none for the driver.
func (d Database) dialect() *dialect {
	switch name := strings.ToLower(d.Driver); {
	case strings.Contains(name, "mysql"):
		return mysql
	case strings.Contains(name, "sqlite"):
		return sqlite
	}
	return nil
}

// inlinePassword matches a password after the name of a user, or among parameters.
var inlinePassword = regexp.MustCompile(`(?i)^([^/@:]*):.*@|[?&]\w*(pass|password|key)=`)

// check finds the mistakes that show without a secret or a connection.
func (d Database) check() error {
	switch match := inlinePassword.FindStringSubmatch(d.DSN); {
	case d.dialect() == nil:
		return fmt.Errorf("the driver %q is not one of MySQL or SQLite, and the sink speaks no other dialect; "+
			`want "mysql" or "sqlite", or for PostgreSQL its own connector`, d.Driver)
	case !slices.Contains(sql.Drivers(), d.Driver):
		return fmt.Errorf("the program has no driver %q; add: import _ %q", d.Driver, d.dialect().driver)
	case d.DSN == "":
		return errors.New("the DSN of the database is empty")
	case d.dialect() == mysql && (strings.HasPrefix(d.DSN, "mysql://") || strings.HasPrefix(d.DSN, "mariadb://")):
		return errors.New("the DSN of the database is a URL; want USER@tcp(HOST:PORT)/DATABASE")
	case match != nil && (d.dialect() == mysql || match[2] != ""):
		return errors.New("the DSN of the database has a password, which others could read there; give the whole " +
			"DSN as env:NAME or @FILE")
	}
	return nil
}

// open returns a pool for the DSN as it is now.
func (d Database) open() (*sql.DB, error) {
	var place secret.Ref
	if place.UnmarshalText([]byte(d.DSN)) != nil {
		return sql.Open(d.Driver, d.DSN)
	}
	dsn, err := place.Value()
	if err != nil {
		return nil, err
	}
	if dsn == "" { // the driver would choose a database
		return nil, fmt.Errorf("secret %s is empty; write the DSN of the database into it", place)
	}
	pool, err := sql.Open(d.Driver, dsn)
	if err != nil { // it may quote a part of the password
		return nil, fmt.Errorf("secret %s is no DSN of the driver %q; want %s", place, d.Driver, d.dialect().example)
	}
	return pool, nil
}
