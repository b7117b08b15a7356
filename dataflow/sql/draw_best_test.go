package sql_test

// These forms keep the best rows of each key, which planner 3 does in its own way for a stream.
func init() {
	grammar["other"] = append(grammar["other"],
		"SELECT DISTINCT ON (@.a) @.a, @.b, @.n, @.s FROM <table> @ <where> ORDER BY @.a, <order>",
		"SELECT <all> FROM <table> @ ORDER BY <int> <dir>, <order> LIMIT 1",
		"SELECT ^.a, ^.r b, ^.n, ^.s FROM (SELECT *, row_number() OVER (<by> ORDER BY <order>) r FROM <table> @) ^ "+
			"WHERE r <= <k>",
	)
}
