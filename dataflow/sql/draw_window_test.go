package sql_test

// The forms with window functions and grouping sets. A function that tells peers apart gets an order by all columns.
func init() {
	grammar["between"] = []string{
		"UNBOUNDED PRECEDING", "<k> PRECEDING", "CURRENT ROW", "BETWEEN <k> PRECEDING AND <k> FOLLOWING",
		"BETWEEN <k> PRECEDING AND <k> PRECEDING", "BETWEEN <k> FOLLOWING AND <k> FOLLOWING",
		"BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING", "BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING",
	}
	grammar["exclude"] = []string{"", "", "EXCLUDE CURRENT ROW", "EXCLUDE GROUP", "EXCLUDE TIES"}
	grammar["frame"] = []string{"", "ROWS <between> <exclude>", "GROUPS <between> <exclude>"}
	grammar["range"] = []string{"", "RANGE <between> <exclude>", "GROUPS <between> <exclude>"}
	grammar["sliding"] = []string{"count(*) <filter>", "count(<int>)", "min(<int>) <filter>", "max(@.b)", "max(@.a)"}
	grammar["positional"] = []string{
		"<sliding>", "row_number()", "rank()", "ntile(<k> + 1)", "lag(<int>)", "lag(@.a, <k>, @.b)", "lead(<int>)",
		"lead(@.a, mod(@.b, 3)::int - 1, 7)", "first_value(<int>)", "last_value(<int>)", "nth_value(@.b, <k> + 1)",
	}
	grammar["sets"] = []string{
		"ROLLUP (@.a, @.s)", "CUBE (@.s, @.a)", "@.a, ROLLUP (@.s)", "GROUPING SETS ((@.a), (@.s), ())",
		"GROUPING SETS ((), ROLLUP ((@.a, @.s)))", "DISTINCT ROLLUP (@.a), CUBE (@.a, @.s)",
	}
	// Each reader of a view with a ranking has its own steps, so a later one lacks the earlier rows of a stream.
	grammar["other"] = append(grammar["other"],
		"SELECT <positional> OVER (% <frame>) a, <positional> OVER (% <frame>) b, sum(<num>) OVER (% <frame>) n, "+
			"left(string_agg(@.s, '') OVER (% <frame>), 3) s FROM <from> @ WINDOW % AS (<by> ORDER BY <order>)",
		"SELECT <sliding> OVER (<by> ORDER BY <int> <dir> <range>) a, <rank> b, "+
			"sum(@.n) <filter> OVER (<by> ORDER BY @.n <dir> <range>) n, @.s FROM <from> @")
	grammar["updating"] = append(grammar["updating"],
		"SELECT lead(<int>) OVER % a, <sliding> OVER (% <frame>) b, @.n, @.s FROM <from> @ "+
			"WINDOW % AS (<by> ORDER BY <order>)",
		"SELECT (8 * percent_rank() OVER %)::int a, (8 * cume_dist() OVER %)::int b, sum(sum(@.n)) OVER % n, @.s "+
			"FROM <from> @ GROUP BY <sets> WINDOW % AS (PARTITION BY grouping(@.s) ORDER BY count(*) <dir>)",
		"SELECT @.a, <intagg> + grouping(@.a, @.s) b, <numagg> n, @.s FROM <from> @ <where> GROUP BY <sets> <having>",
		"SELECT @.a + 1 a, <intagg> b, @.n, <textagg> s FROM <from> @ <where> GROUP BY ROLLUP (@.a + 1, @.n)")
}
