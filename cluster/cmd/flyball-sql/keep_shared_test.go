//go:build linux

package main

import (
	"regexp"
	"strings"
	"testing"
)

// TestKeepSharesAJoin follows the advice of -check while the job runs.
func TestKeepSharesAJoin(t *testing.T) {
	const (
		join     = " FROM orders o JOIN cities c ON c.name = o.city"
		byItems  = "SELECT region, items, sum(price)" + join + " GROUP BY 1, 2"
		dearOnes = "SELECT o.id, region" + join + " WHERE price > 2"
		advice   = "public.by_items and public.dear each store the join of orders and cities on cities.name = orders.city"
	)
	a := newAdmin(t, `CREATE TABLE cities (name text PRIMARY KEY, region text);
		INSERT INTO cities VALUES ('Lund', 'south'), ('Oslo', 'north');
		CREATE VIEW by_items AS `+byItems+"; CREATE VIEW dear AS "+dearOnes)
	wantJoins := func(n int) {
		t.Helper()
		a.write("job.sql", a.answer("SELECT script FROM flyball_keep.jobs"))
		c := a.shell(program + " plan job.sql")
		c.Env = append(c.Environ(), "FLYBALL_KEEP_URL="+a.url)
		out, err := c.CombinedOutput()
		joins := regexp.MustCompile(`/join +join `).FindAll(out, -1)
		if err != nil || len(joins) != n || strings.Count(string(out), "advice: ") != n-1 {
			t.Errorf("want %d joins, got %v and\n%s", n, err, out)
		}
		a.follows("by_items_live", byItems)
		a.follows("dear_live", dearOnes)
	}
	a.run(0, a.keep("-check"), "advice: "+advice)
	p := a.live("by_items dear")
	a.run(0, a.keep("-check dear"), "advice: "+advice)
	wantJoins(2)

	a.do("CREATE VIEW sales AS SELECT o.id, items, price, region" + join + `;
		CREATE OR REPLACE VIEW by_items AS SELECT region, items, sum(price) FROM sales GROUP BY 1, 2;
		CREATE OR REPLACE VIEW dear AS SELECT id, region FROM sales WHERE price > 2`)
	a.do(callWait)
	wantJoins(1)
	if out := a.run(0, a.keep("-check")) + p.said(); strings.Contains(out, "each store") {
		t.Errorf("the advice has stayed, or the job has logged it:\n%s", out)
	}
}
