package keep

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// An acceptance says which divergences a view may have.
type acceptance int

const (
	acceptsNone  acceptance = iota
	acceptsOrder            // by the flag -byte-order
	acceptsAll              // release 0.6.0 has kept the view, and it still has others
)

// accept returns the warnings for the divergences of a view, or an error if it may not have them. A view of release
// 0.6.0 goes on with those that it has, but gets no others.
func (v *view) accept(all []divergence) (warnings []string, err error) {
	needed := acceptsNone
	for _, x := range all {
		if x.IsOrder {
			needed = max(needed, acceptsOrder)
		} else {
			needed = acceptsAll
		}
		switch {
		case x.IsOrder && v.Accepts >= acceptsOrder:
			warnings = append(warnings, "text is in the order of its bytes, so the table may differ from its view: "+x.Text)
		case v.Accepts == acceptsAll:
			warnings = append(warnings, "the table may differ from its view: "+x.Text)
		case x.IsOrder:
			err = errors.Join(err, fmt.Errorf("%s; or to accept the order of bytes, pass -byte-order", x.Text))
		default:
			err = errors.Join(err, errors.New(x.Text))
		}
	}
	if v.Accepts == acceptsAll && v.asksOrder {
		v.Accepts = max(needed, acceptsOrder)
	} else if v.Accepts == acceptsAll {
		v.Accepts = needed
	}
	return warnings, err
}

// acceptOrder applies the flag -byte-order to some views.
func (k *keeper) acceptOrder(views ...*view) {
	for _, v := range views {
		if k.ByteOrder {
			v.Accepts, v.asksOrder = max(v.Accepts, acceptsOrder), true
		}
	}
}

// listGuards has a warning for each foreign key and trigger of table $1.
const listGuards = `
SELECT format('the foreign key %I of %s can refuse a change of the table, which suspends it%s', conname,
	conrelid::regclass, CASE WHEN confrelid = $1 AND confdeltype NOT IN ('a', 'r')
		THEN ', and a row that leaves the view changes or deletes the rows that refer to it' END)
FROM pg_constraint WHERE contype = 'f' AND $1 IN (conrelid, confrelid) AND conparentid = 0
UNION ALL SELECT format('the trigger %I runs in the job''s commits; if it fails, that suspends the table, and if it '
	'changes rows, the table differs from its view', tgname)
FROM pg_trigger WHERE tgrelid = $1 AND NOT tgisinternal ORDER BY 1`

// walWarning is an expression with the warning for a server that does not limit the WAL of slots, or else empty.
const walWarning = `CASE current_setting('max_slot_wal_keep_size') WHEN '-1' THEN
	'while keep is stopped, its slot can fill the server''s disk with WAL; to limit that, have an administrator run: '
	'ALTER SYSTEM SET max_slot_wal_keep_size = ''10GB''; SELECT pg_reload_conf();' ELSE '' END`

// dumpWarning has a warning if the owner of the database may not read the tables of the user. It cannot become a member
// of a user that is its own member, as a superuser is.
const dumpWarning = `
SELECT format('pg_dump as %I fails on the schema flyball_keep; give it the option -N flyball_keep, and -T for '
	'each kept table that it may not read%s', rolname,
	CASE WHEN NOT pg_has_role(r.oid, 'MEMBER') THEN '; or have an administrator run: ' || ` + grantMembership + ` END)
FROM pg_database d JOIN pg_roles r ON r.oid = datdba, quote_ident(current_user) keeper
WHERE datname = current_database() AND NOT pg_has_role(r.oid, current_user, 'USAGE')
	AND NOT pg_has_role(r.oid, 'pg_read_all_data', 'USAGE')`

// grantMembership is an expression with the statement that gives role r the privileges of the role keeper. Where the
// server can, it withholds the attribute REPLICATION, which SET ROLE would bring.
const grantMembership = `format('GRANT %s TO %I%s;', keeper, r.rolname,
	CASE WHEN current_setting('server_version_num')::int >= 160000 THEN ' WITH SET FALSE' END)`

// serverWarnings returns the warnings that concern no single view.
func (d *database) serverWarnings(ctx context.Context) ([]string, error) {
	all, err := d.texts(ctx, "SELECT "+walWarning+" UNION ALL "+dumpWarning)
	return slices.DeleteFunc(all, func(text string) bool { return text == "" }), err
}
