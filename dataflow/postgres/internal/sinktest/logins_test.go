//go:build linux

package sinktest

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// TestFailedLogins keeps a source, two sinks and a lookup from connecting again, in several ways.
func TestFailedLogins(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, sampleTables)
	gateway, user, file := db.NewProxy(), userOf(db.Owner), filepath.Join(t.TempDir(), "password")
	write := func(password string) func() {
		return func() { must(t, os.WriteFile(file, []byte(password), 0o600)) }
	}
	alter := func(change string) func() { return func() { db.Exec("ALTER ROLE " + user + " " + change) } }
	write(pgtest.Password)()
	at := postgres.Database{URL: via(db, gateway.Address).URL + inApp, Password: secret.Ref("@" + file)}

	addSample(db)
	cfg := newState(t)
	sink := func(g *dataflow.Graph) { // it needs no input from the database
		numbers := gen.Sequence(g, "in", -1, gen.Rate[int64](20), gen.Splits[int64](1))
		postgres.Write(numbers, "out", postgres.Target{Database: at, Table: "public.t"})
	}
	db.Exec("CREATE TABLE t (n bigint)")
	reader, writer := start(t, cfg, sampling(at, at)), start(t, newState(t), sink)
	reader.awaitSamples(db)
	writer.awaitValue(db, "SELECT count(*) > 0 FROM t", "t")
	var reopen func()
	for _, c := range []struct {
		begin, end func()
		cause      string
	}{
		{alter("PASSWORD 'new'"), write("new"), "password authentication failed"},
		{func() { os.Remove(file) }, write("new"), "no such file"},
		{alter("NOLOGIN"), alter("LOGIN"), "not permitted to log in"},
		{func() { reopen = gateway.Refuse("XX000", "no compute node") }, func() { reopen() }, "no compute node"},
	} {
		c.begin()
		db.Exec("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = $1", user)
		addSample(db)
		for _, j := range []*job{reader, writer} {
			j.await(c.cause, func() bool { return strings.Contains(j.why(), c.cause) })
		}
		c.end()
		reader.awaitSamples(db)
	}
	for _, j := range []*job{reader, writer} {
		j.end()
		if j.restarts() > 0 {
			t.Error("the flow has restarted")
		}
	}
	wantRows(t, db, "SELECT count(*) = count(DISTINCT n) AND count(*) = max(n) + 1 FROM t", "t")

	write("wrong")()
	wantPermanent(t, start(t, cfg, sampling(at, at)).wait(), "password authentication failed")
	cfg.Resumes = true // as on another node
	reader = start(t, cfg, sampling(at, at))
	reader.await("more restarts than the policy allows", func() bool { return reader.restarts() > 6 })
	write("new")()
	addSample(db)
	reader.awaitSamples(db)
}

func init() {
	// The token is right only for the host in the argument.
	secret.Register("test", func(_ context.Context, host string, to secret.Target) (c secret.Credential, _ error) {
		if to.Service == secret.Postgres && to.Address == host && strings.HasSuffix(to.User, "_owner") {
			c.Secret = pgtest.Password
		}
		return c, nil
	})
}

func TestIdentityForEachHost(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, chargeTables)
	at := via(db, db.NewProxy().Address+","+hostOf(db))
	at.Password = secret.Ref("iam:test:" + hostOf(db))
	start(t, newState(t), charging(at, "charges")).awaitValue(db, "TABLE charges", "0|a")

	at.Password = "iam:absent"
	wantPermanent(t, insert(t, postgres.Target{Database: at, Table: "others"}, item{}), "no provider")
}
