package sql_test

import (
	"fmt"
	"strings"
	"testing"
)

// These forms meet the rules of planner 3 for the order of joins, or narrowly miss them. In them @ is the table that is
// joined, and ^ an earlier one.
func init() {
	grammar["factor"] = []string{
		"t1", "t2", "t1", "t2", "t1", "t2", "(SELECT * FROM t1 % WHERE <test % %>)",
		"(SELECT %.b id, min(%.a) a, count(*) b, sum(%.n) n, max(%.s) s FROM t2 % GROUP BY 1)",
		"(SELECT %a.id, %b.a, coalesce(%b.b, 1) b, %a.n, %b.s FROM t1 %a <maybeleft> JOIN t2 %b ON %b.id = %a.a)",
		"(SELECT %a.id, %b.a, %a.b * 1 b, %b.n, 'x'::text s FROM t2 %a <maybeleft> JOIN t1 %b ON %b.id = %a.b)",
		"(SELECT 1 id, 2 a, 1 b, 1.0 n, 'x'::text s)",
	}
	grammar["refers"] = []string{
		"@.id = ^.a", "@.id = ^.b", "@.id = ^.a", "^.b = @.id", "@.id = ^.a", "@.id = ^.b", "@.id = ^.id", "@.a = ^.id",
		"@.id = coalesce(^.a, 1)", "@.id IS NOT DISTINCT FROM ^.b", "@.id = ^.a + 1", "@.id = 4 / nullif(^.a, 0)",
		"@.a = ^.b AND @.s = ^.s", "<refers> AND <test>", "<refers> AND <test ^ @>", "<refers> AND @.b <op> ^.b",
	}
	grammar["report"] = []string{
		"SELECT <both> FROM FACTORS", "SELECT <both> FROM FACTORS", "SELECT @.a, <partial ^ @> b, <exact ^ @> n, @.s FROM FACTORS GROUP BY 1, 4",
	}
	grammar["updating"] = append(grammar["updating"], "<joins>")
}

func TestJoinsInAnotherOrder(t *testing.T) { judgeFile(t, "testdata/joins.sql", 3) }

// joins returns a query on drawn factors.
func (d *drawer) joins() string {
	from, aliases := d.factors()
	return strings.Replace(d.expand("report", d.pick(aliases...), d.pick(aliases...)), "FACTORS", from, 1)
}

// factors returns the clauses FROM and WHERE for three to six stored relations, each of which is joined with some
// earlier ones.
func (d *drawer) factors() (from string, aliases []string) {
	aliases = []string{d.alias()}
	earlier := func() string { return d.pick(d.pick(aliases...), aliases[len(aliases)-1]) }
	from, outer := d.expand("factor", "", "")+" "+aliases[0], d.pick("LEFT", "LEFT", "RIGHT", "FULL", "")
	usual := d.pick("", "LEFT")
	for range 2 + d.IntN(4) {
		alias, kind := d.alias(), d.pick(usual, usual, usual, usual, "", "LEFT", outer)
		on := d.expand("refers", alias, earlier())
		if d.IntN(6) == 0 && kind != "FULL" {
			on += fmt.Sprintf(" AND (%s.s = %s.s OR %[1]s.a > 0)", alias, earlier())
		}
		if kind == "FULL" { // PostgreSQL needs an equality
			on = alias + ".id = " + earlier() + ".a"
		}
		from += fmt.Sprintf(" %s JOIN %s %s ON %s", kind, d.expand("factor", "", ""), alias, on)
		aliases = append(aliases, alias)
	}
	return from + " " + d.expand("where", earlier(), ""), aliases
}
