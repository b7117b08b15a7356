//go:build linux

package postgres

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

func TestPasswords(t *testing.T) {
	db := pgtest.New(t)
	user, url := db.User()
	db.Exec("ALTER ROLE " + user + " SET TimeZone = 'Asia/Tokyo'")
	whole := strings.Replace(url, "@", ":"+pgtest.Password+"@", 1)
	t.Setenv("RIGHT", pgtest.Password)
	t.Setenv("WRONG", "wrong")
	t.Setenv("WHOLE", whole)
	t.Setenv("BROKEN", "host='"+pgtest.Password)
	for d, want := range map[Database]string{
		{URL: url, Password: "env:RIGHT"}:           "UTC",
		{URL: "env:WHOLE"}:                          "UTC",
		{URL: url, Password: "env:WRONG"}:           "password authentication failed",
		{URL: whole}:                                "has a password",
		{URL: url + "?password=" + pgtest.Password}: "has a password",
		{URL: "env:BROKEN"}:                         "env:BROKEN",
	} {
		var got string
		conn, err := d.Connect(t.Context())
		if err != nil {
			got = err.Error()
		} else {
			got = conn.PgConn().ParameterStatus("TimeZone")
			conn.Close(t.Context())
		}
		if !strings.Contains(got, want) || strings.Contains(got+d.address(), pgtest.Password) || d.awaited(err) != "" {
			t.Errorf("%+v: got %s, want %s, without a wait and without the password", d, got, want)
		}
	}
}

func TestPrimary(t *testing.T) {
	t.Parallel()
	first := pgserver.Start(t)
	second := first.Standby("second")
	d := Database{URL: "postgres://postgres@" + second.Address() + "," + first.Address() + "/postgres"}
	connectsTo := func(s *pgserver.Server) {
		t.Helper()
		conn, err := d.primary(nil).Dial(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close(t.Context())
		if got := conn.PgConn().Conn().RemoteAddr().String(); got != s.Address() {
			t.Errorf("connected to %s, want %s", got, s.Address())
		}
	}
	connectsTo(first)
	first.Stop()
	if _, err := d.primary(nil).Dial(t.Context()); !strings.HasSuffix(d.awaited(err), "which has no primary") {
		t.Errorf("%v: waits for %q", err, d.awaited(err))
	} else if !strings.Contains(err.Error(), "Only lookups can use a read replica") {
		t.Errorf("%v has no remedy", err)
	}
	second.Promote()
	connectsTo(second)
}
