//go:build linux

package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// TestStandby also runs another script on the same store, which must not wait for the first.
func TestStandby(t *testing.T) {
	t.Parallel()
	s, url := newShop(t), pgserver.Database(t)
	flags := fmt.Sprintf(" -standby -copies-url '%s'", url)
	first := s.start("run shop.sql" + flags)
	first.awaitRows("totals", s.totals()...)
	second := s.start("run shop.sql" + flags)
	second.await(func() string {
		if !strings.Contains(second.said(), "standing by") {
			return "it does not stand by"
		}
		return ""
	})

	s.write("n.csv", "n\n2\n")
	s.write("other.sql", "CREATE TABLE t (n int) WITH (connector = 'file', path = 'n.csv'); SELECT n + 40 AS x FROM t;")
	s.run(0, "run other.sql"+flags, "x=42\n")

	first.stop()
	s.trade()
	second.awaitRows("totals", s.totals()...)
	second.stop()
	s.run(0, fmt.Sprintf("checkpoints list -job shop -copies-url '%s'", url))
}

// TestStandbyWritesLostRows keeps the state in one database, and lets the target in another lose commits. It follows
// each remedy as it is printed.
func TestStandbyWritesLostRows(t *testing.T) {
	a := newAdmin(t, "CREATE TABLE copy (n int)")
	a.write("n.csv", "n\n")
	a.write("copy.sql", fmt.Sprintf(`CREATE TABLE t (n int) WITH (connector = 'file', path = 'n.csv', follow = true);
		CREATE TABLE copy WITH (connector = 'postgres', url = '%s', table = 'copy') AS SELECT n FROM t;`, a.url))
	run := fmt.Sprintf("run copy.sql -standby -copies-url '%s' ", pgserver.Database(t))
	add := func(p *process, n, want string) {
		a.append("n.csv", n+"\n")
		a.awaitAnswer(p, "SELECT n FROM copy ORDER BY n", want)
	}
	follow := func(said, purpose string) *process {
		flags := regexp.MustCompile(purpose + `, start with (-from \d+( -allow-\w+)*)`).FindStringSubmatch(said)
		if flags == nil {
			t.Fatalf("there is no remedy %s in:\n%s", purpose, said)
		}
		return a.start(run + flags[1])
	}
	const restore = "DELETE FROM copy WHERE n > 2; DELETE FROM flyball_ledger; INSERT INTO flyball_ledger TABLE backup"

	p := a.start(run)
	add(p, "1", "1")
	add(p, "2", "1 2")
	a.do("CREATE TABLE backup AS TABLE flyball_ledger")
	add(p, "3", "1 2 3")
	a.do(restore)
	a.append("n.csv", "4\n")
	<-p.ended

	p = follow(p.said(), "to write that output again")
	a.awaitAnswer(p, "SELECT n FROM copy ORDER BY n", "1 2 3 4")
	add(p, "5", "1 2 3 4 5") // a start without flags repeats only the last commit
	p.kill()
	a.do(restore)
	p = follow(a.run(1, run), "to go on without that output")
	a.append("n.csv", "6\n")
	a.awaitAnswer(p, "SELECT n FROM copy WHERE n <> 5 ORDER BY n", "1 2 6")
	p.stop()
}
