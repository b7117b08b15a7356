package sql_test

// These forms have json, whole rows and char(n). The texts that they make leave out the column n, because a group may
// show any of its equal values.
func init() {
	for symbol, forms := range map[string][]string{
		"int":    {"(json_build_object('k', @.a) ->> 'k')::int"},
		"text":   {"concat(@.s::char(2))", "(row_to_json(ROW(@.a, @.s)) ->> 'f2')"},
		"test":   {"@ IS <not> NULL", "@.s::char(3) <op> 'x '"},
		"intagg": {"count(@.*)", "count(DISTINCT ROW(@.a, @.n))", "bit_or(@.b)"},
		"textagg": {
			`json_agg(ROW(@.a, @.s) ORDER BY @.a, @.s)::text COLLATE "C"`,
			`json_object_agg(coalesce(@.a, 9), @.b ORDER BY @.b <dir>, @.a)::text COLLATE "C"`,
		},
		"other": {
			`SELECT num_nulls(@.*) a, num_nulls(^) b, ^.n, (to_jsonb(@) - 'n')::text COLLATE "C" s ` +
				"FROM <from> ^ <kind> JOIN <from> @ ON <on>",
		},
		"updating": {
			"SELECT count(@.*) a, count(DISTINCT @) b, ^.n, ^.s FROM <from> ^ <kind> JOIN <from> @ ON <on> " +
				"GROUP BY ^.n, ^.s",
		},
	} {
		grammar[symbol] = append(grammar[symbol], forms...)
	}
}
