package sql_test

// These forms meet the rules of planner 2, which need stored tables, or narrowly miss them.
func init() {
	grammar["stored"] = []string{"t1", "t2", "t1", "t2", "<from>"}
	grammar["maybeleft"] = []string{"", "LEFT"}
	grammar["partial"] = []string{
		"count(*)", "count(@.b)", "count(*) FILTER (WHERE @.b IS NULL)", "sum(@.a)::bigint", "min(@.b)", "count(1)",
		"max(@.id) FILTER (WHERE @.s = 'x')", "count(DISTINCT @.b)", "bool_or(@.b > 1)::int", "<intagg>",
	}
	grammar["exact"] = []string{"sum(@.n)", "sum(@.n * @.b)", "round(avg(@.a), 3)", "sum(coalesce(@.n, 1))", "max(@.n)"}
	grammar["lookup"] = []string{"@.a = ^.id", "@.b = ^.id", "@.a = ^.b", "@.a IS NOT DISTINCT FROM ^.a", "<on>"}
	grammar["member"] = []string{
		"@.a = ANY (ARRAY[^.a, ^.b, 1])", "^.b = ANY (ARRAY[@.a, @.b])", "@.n = ANY (ARRAY[^.n, 1.00])",
		"@.s = ANY (string_to_array(^.s, NULL))", "<member> AND @.b <op> ^.b",
	}
	grammar["beyond"] = []string{"< ", "<=", ">", ">="}
	grammar["rewritten"] = []string{
		"SELECT ^.id a, <partial> b, <exact> n, ^.s FROM t1 ^ <maybeleft> JOIN t2 @ ON <lookup> GROUP BY ^.id <having>",
		"SELECT <partial> a, <partial> b, <exact> n, ^.s FROM t2 ^ <maybeleft> JOIN t1 @ ON <lookup> GROUP BY ^.s",
		"SELECT <partial> a, <partial> b, <exact> n, min(@.s) s FROM t1 @ <maybeleft> JOIN t2 ^ ON <lookup> <where>",
		"SELECT %.a, <partial> b, <exact> n, %.s FROM t1 @ JOIN t2 ^ ON <lookup> JOIN t1 % ON %.id = ^.a GROUP BY 1, 4",
		"SELECT <all> FROM <stored> @ LEFT JOIN t2 ^ ON <lookup> <where>",
		"SELECT <both> FROM <stored> ^ LEFT JOIN <stored> @ ON <on> WHERE <test>",
		"SELECT <both> FROM <stored> ^ JOIN t1 @ ON <on> JOIN t2 % ON %.id = ^.a AND %.b <op> @.id",
		"SELECT <both> FROM t1 ^ <maybeleft> JOIN <stored> @ ON <member>",
		"SELECT <all ^ @> FROM <stored> ^ WHERE <not> EXISTS (SELECT FROM <stored> @ WHERE <member>)",
		"SELECT <both> FROM t1 % LEFT JOIN (SELECT *, ARRAY[a, b] l FROM t2) ^ ON ^.id = %.a " +
			"LEFT JOIN t1 @ ON @.id = ANY (^.l)",
		"SELECT <all> FROM <stored> @ WHERE <num> <beyond> (SELECT avg(%.a) FROM <stored> % <keyed % @>)",
		"SELECT <all> FROM <stored> @ WHERE (SELECT <intagg % @> FROM <stored> % <keyed % @>) <beyond> @.b",
		"SELECT <all> FROM <stored> @ JOIN t2 ^ ON <lookup> AND @.n <beyond> ^.n",
		"SELECT @.a, percentile_disc(0.5) WITHIN GROUP (ORDER BY @.b <dir>) <filter> b, " +
			"percentile_cont(0.25) WITHIN GROUP (ORDER BY @.b <dir>)::numeric n, max(@.s) s FROM <stored> @ GROUP BY 1",
	}
	grammar["updating"] = append(grammar["updating"], "<rewritten>", "<rewritten>", "<rewritten>")
}
