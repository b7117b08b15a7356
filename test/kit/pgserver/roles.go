//go:build linux

package pgserver

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Password is the password of all users but postgres.
const Password = "flyball-secret"

// Roles has the URLs of a database for users with only the rights that the manual lists. Each names a password file.
type Roles struct {
	// Owner may use replication and create publications, and owns all that the superuser creates from now on.
	Owner string
	// Writer may read and change the rows of those tables, and create a ledger.
	Writer string
}

// unusualDefaults has for some settings a value that changes the text of values, and the usual one.
var unusualDefaults = map[string][2]string{
	"array_nulls":        {"off", "on"},
	"bytea_output":       {"escape", "hex"},
	"DateStyle":          {"SQL, DMY", "ISO, MDY"},
	"extra_float_digits": {"-3", "1"},
	"IntervalStyle":      {"sql_standard", "postgres"},
	"TimeZone":           {"Pacific/Chatham", "UTC"},
}

// createRoles lets the superuser act as a role that owns nothing else. Its members do not become superusers.
const createRoles = `
CREATE ROLE %[1]s_admin SUPERUSER;
ALTER ROLE session_user IN DATABASE %[1]s SET role = %[1]s_admin;
CREATE ROLE %[1]s_writer LOGIN PASSWORD '%[2]s';
CREATE ROLE %[1]s_owner LOGIN PASSWORD '%[2]s' REPLICATION IN ROLE %[1]s_admin, %[1]s_writer;
GRANT CREATE ON DATABASE %[1]s TO %[1]s_owner;
REVOKE CREATE ON SCHEMA public FROM PUBLIC;
GRANT CREATE ON SCHEMA public TO %[1]s_writer;
ALTER DEFAULT PRIVILEGES FOR ROLE %[1]s_admin GRANT USAGE, CREATE ON SCHEMAS TO %[1]s_writer;
ALTER DEFAULT PRIVILEGES FOR ROLE %[1]s_admin GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO %[1]s_writer;
ALTER DEFAULT PRIVILEGES FOR ROLE %[1]s_admin GRANT USAGE ON SEQUENCES TO %[1]s_writer`

const dropRoles = "DROP ROLE IF EXISTS %[1]s_owner, %[1]s_writer, %[1]s_admin"

// Restrict creates the roles for a new [Database], and gives it unusual defaults for zone, dates and floats. The
// superuser keeps the usual ones, so that its answers can serve as an oracle.
func Restrict(t testing.TB, database string) Roles {
	t.Helper()
	u := parseURL(t, database)
	name := strings.TrimPrefix(u.Path, "/")
	sql := fmt.Sprintf(createRoles, name, Password)
	for setting, values := range unusualDefaults {
		sql += fmt.Sprintf("; ALTER DATABASE %s SET %s = '%s'; ALTER ROLE session_user IN DATABASE %[1]s SET %[2]s = '%[4]s'",
			name, setting, values[0], values[1])
	}
	SQL(t, database, sql)

	file := filepath.Join(t.TempDir(), "pgpass")
	if err := os.WriteFile(file, []byte("*:*:*:*:"+Password), 0o600); err != nil {
		t.Fatal(err)
	}
	query := u.Query()
	query.Set("passfile", file)
	u.RawQuery = query.Encode()
	as := func(role string) string {
		u.User = url.User(name + "_" + role)
		return u.String()
	}
	return Roles{Owner: as("owner"), Writer: as("writer")}
}

func parseURL(t testing.TB, text string) *url.URL {
	t.Helper()
	u, err := url.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return u
}
