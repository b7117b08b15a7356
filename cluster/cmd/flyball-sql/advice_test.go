//go:build linux

package main

import (
	"strings"
	"testing"
)

func TestNullEventTime(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	script := func(columns, options string) {
		u.write("a.sql", "CREATE TABLE t ("+columns+") WITH (connector = 'file', path = 't.csv'"+options+"); TABLE t;")
	}
	u.write("t.csv", "id,at,note\n,,a\n7,2026-01-31 12:00Z,b\n")
	script("id int NOT NULL", "")
	u.run(1, "run a.sql", `column "id" has no value, but is NOT NULL`)
	script("id int PRIMARY KEY", "")
	u.run(1, "run a.sql", `column "id" has no value, but is in the PRIMARY KEY`)
	script("id int, at timestamptz", ", event_time = 'at'")
	u.run(1, "run a.sql", `column "at" has no value, but is the table's event_time`, "on_error = 'drop'")
	script("id int, at timestamptz", ", event_time = 'at', on_error = 'drop'")
	u.run(0, "run a.sql", "id=7")
}

// TestAdviceToShareAJoinOfAStream follows the advice, after it has shown that its caveat is needed.
func TestAdviceToShareAJoinOfAStream(t *testing.T) {
	t.Parallel()
	const (
		join   = "sales JOIN items USING (item)"
		copied = "CREATE TABLE copy WITH (connector = 'file', path = 'out/copy.csv', changes = 'weights') AS " +
			"SELECT shelf, amount FROM " + join + ";"
		before = salesScript + copied
	)
	after := strings.Replace(strings.ReplaceAll(before, join, "sold"), "CREATE TABLE totals",
		"CREATE VIEW sold AS SELECT shelf, amount FROM "+join+"; CREATE TABLE totals", 1)
	s := newShop(t)
	runWith := func(state string) {
		p := s.start("run shop.sql -interval 100ms -state " + state)
		p.awaitRows("totals", s.totals()...)
		p.stop()
	}
	s.write("shop.sql", before)
	s.run(0, "plan shop.sql", "each store the join", "with new state, because totals reads the stream sales")
	runWith("old")

	s.write("shop.sql", after)
	s.run(1, "run shop.sql -state old", "Undo the change, or start with new state")
	must(t, s.shell("rm -r out").Run())
	runWith("new")
	if out := s.run(0, "plan shop.sql"); strings.Contains(out, "each store") {
		t.Errorf("the advice stays:\n%s", out)
	}
}

// The server sends no virtual column, and before version 18 no stored one.
func TestAdviceOnGeneratedColumn(t *testing.T) {
	t.Parallel()
	u := newImporter(t, `DO $$BEGIN EXECUTE 'CREATE TABLE t (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (2 * id)'
		|| CASE WHEN current_setting('server_version_num')::int < 180000 THEN ' STORED)' ELSE ')' END; END$$;
		INSERT INTO t VALUES (1)`)
	const source = ") WITH (connector = 'postgres', url = '@db');"
	u.write("a.sql", "CREATE TABLE t (id int PRIMARY KEY, twice int"+source+into("ids", "SELECT id FROM t"))
	u.run(1, "run a.sql -state state", "twice", "leave the column out of the script's table")
	u.write("a.sql", "CREATE TABLE t (id int PRIMARY KEY"+source+into("ids", "SELECT id FROM t"))
	u.awaitAnswer(u.start("run a.sql -state state"), "ids", "SELECT id FROM t")
}
