//go:build servers

package install

import "github.com/flyball-stream/flyball/test/kit/pgserver"

func toTable(u *user) {
	url := pgserver.Database(u.t)
	pgserver.SQL(u.t, url, "CREATE TABLE numbers (n bigint)")
	u.run(u.build(read(u.t, "testdata/postgres/main.go")), "-postgres-url", url, "-state", "state")
	u.expect(pgserver.SQL(u.t, url, "SELECT count(*), sum(n) FROM numbers"), "100|4950")
}
