package apply

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

var (
	// conditions are the classes and codes of errors that are about the connection, the transaction, a lock or the
	// server.
	conditions = []string{"08", "25", "28", "3D", "40", "53", "55", "57", "58", "72", "F0", "XX001", "XX002"}
	// defects are those of a missing privilege or object, and of a mistake in a function. A trigger that has one would
	// refuse all records.
	defects = []string{"42501", "42P01", "42703", "42883", "42704", "42702", "42804", "2F005", "3F"}
)

// A tableError is an error in writing one table. The command keep goes on with the others.
type tableError struct {
	error
	oid uint32
}

func (e tableError) Unwrap() error { return e.error }

// TableOID returns the OID of the table.
func (e tableError) TableOID() uint32 { return e.oid }

// blame attributes an error to the plan's table.
func (p *Plan) blame(err error) error {
	return tableError{fmt.Errorf("table %s: %w", p.Table.SQL, err), p.Table.OID}
}

// IsRefusal reports whether an error may be caused by the values of a record. Types of extensions and triggers use any
// code for that, so it is known only when the same statements succeed without records.
func IsRefusal(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || client.IsLost(err) {
		return false
	}
	has := func(code string) bool { return strings.HasPrefix(e.Code, code) }
	isRaised, isInput := e.Routine == "exec_stmt_raise", strings.HasPrefix(e.Where, "COPY ") && e.Code != "42501"
	return !slices.ContainsFunc(conditions, has) && (isRaised || isInput || !slices.ContainsFunc(defects, has))
}
