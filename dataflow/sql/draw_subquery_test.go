package sql_test

// These forms read outer columns at any place of a subquery. A <dependent> is a relation that reads the table ^.
func init() {
	for symbol, forms := range map[string][]string{
		"loose": {"<on>", "@.b <op> ^.a", "(<equal> OR <test ^ @>)", "@.n IS DISTINCT FROM ^.n AND @.s = ^.s"},
		"near":  {"<table>", "<table>", "<table>", "<table>", "<from>", "<from>", "(<dependent % ^>)"},
		"dependent": {
			"SELECT <all> FROM <near> @ WHERE <loose>",
			"SELECT <both> FROM <near> @ WHERE <loose>",
			"SELECT DISTINCT <both> FROM <near> @ <related>",
			"SELECT <both> FROM <near> @ WHERE <loose> ORDER BY <order> LIMIT 2 OFFSET <k>",
			"SELECT <intagg> a, max(@.b + ^.a) b, <numagg> n, <textagg> s FROM <near> @ WHERE <loose> <having>",
			"SELECT @.a + ^.a a, <intagg> b, ^.n, <textagg> s FROM <near> @ WHERE <loose> GROUP BY 1",
			"SELECT @.a, count(*) OVER (<by>) b, @.n, ^.s FROM <near> @ WHERE <loose>",
			"SELECT a, r b, n, s FROM (SELECT *, <rank> r FROM <near> @ WHERE <loose>) % WHERE r <best>",
			"SELECT @.a, sum(@.b + ^.a) OVER (<by> ORDER BY @.n <dir>)::bigint b, @.n, @.s FROM <near> @ <related>",
			"SELECT @.a, <intagg> b, ^.n, @.s FROM <near> @ <related> GROUP BY ROLLUP (@.a, @.s)",
			"(<dependent>) <set> (SELECT <all> FROM <near> @ <related>)",
			"SELECT <both @ %> FROM <near> @ <kind> JOIN <near> % ON <equal @ %> AND <loose>",
			"SELECT <both @ %> FROM <near> @, <near> % WHERE <equal @ %> AND <loose>",
			"WITH %w AS (<dependent>) SELECT <both @ %> FROM %w @ <kind> JOIN %w % ON <on @ %>",
			"SELECT <all> FROM <near> @ WHERE <not> EXISTS (SELECT FROM (<dependent % @>) % WHERE <loose % ^>)",
			"SELECT @.a, (SELECT <intagg % @> FROM <near> % WHERE <loose % @> AND <loose % ^>) b, @.n, @.s FROM t2 @",
		},
		"scalar": {
			"(SELECT <intagg % @> FROM (<dependent % @>) %)",
			"(SELECT %.b FROM (<dependent % @>) % ORDER BY <order % @> LIMIT 1)",
			"(ARRAY(SELECT %.a FROM <near % @> % <related % @> ORDER BY <order % @>))[2]",
		},
		"sub": {
			"<not> EXISTS (<dependent % @>)", "<int> <not> IN (SELECT %.a FROM (<dependent % @>) %)",
			"(@.a, @.n) <op> ALL (SELECT %.b, %.n FROM <near % @> % <related % @>)",
			"(@.a, @.s) <op> (SELECT %.b, %.s FROM t1 % WHERE %.id = @.b)",
		},
		"correlated": {
			"SELECT <both> FROM <from> ^, LATERAL (<dependent % ^>) @ <where ^ @>",
			"SELECT <both> FROM <from> ^ LEFT JOIN LATERAL (<dependent % ^>) @ ON <test>",
			"SELECT <both> FROM <from> ^ <kind> JOIN <from> @ ON <equal> AND <sub>",
			"SELECT <both> FROM <from> ^ LEFT JOIN <from> @ ON <equal> AND ^.b IN (SELECT a FROM (<dependent % @>) %)",
			"SELECT (<sub>)::int a, <scalar> b, @.n, @.s FROM <from> @ <where>",
			"SELECT %.a, %.b, @.n, @.s FROM <from> @, unnest(ARRAY[@.a, <scalar>], ARRAY[@.b]) %(a, b)",
			"SELECT unnest(ARRAY[@.a, 1]) a, generate_series(1, least(<scalar>, 3)) b, @.n, @.s FROM <from> @",
			"SELECT <all> FROM <from> @ ORDER BY <order> OFFSET <k> + 1",
		},
		"query": {"<correlated>", "<correlated>"},
	} {
		grammar[symbol] = append(grammar[symbol], forms...)
	}
}
