package expr

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

const (
	splitRemedy  = "compute a part of it in a view"
	jsonRemedy   = "use jsonb with its operators, such as -> and ->>, and functions, such as jsonb_build_object"
	readerRemedy = "it depends on the reader, while all readers share the result; use it in the query that reads that"
	seeManual    = "see docs/reference/sql-functions.md for those that are"
)

// A hints table has remedies by lists of names.
type hints map[string]string

var functionHints = hints{
	"now clock_timestamp statement_timestamp transaction_timestamp timeofday": row.ClockRemedy,
	"proctime current_row_timestamp current_watermark getdate sysdate":        row.ClockRemedy,
	"random random_normal rand rand_integer gen_random_uuid uuid uuidv4 uuidv7 nextval array_shuffle array_sample": "" +
		"a row must give the same result when it is computed again; derive the value from its key, as in md5(id::text)",
	"tumble_start hop_start session_start": "select window_start FROM tumble(table, time, interval), hop or session",
	"tumble_end hop_end session_end tumble_rowtime hop_rowtime session_rowtime": "" +
		"select window_end FROM tumble(table, time, interval), hop or session",
	"tumble hop cumulate session":      "call it in FROM, as in FROM tumble(table, time, interval)",
	"date_format strftime":             "use to_char(time, 'YYYY-MM-DD HH24:MI:SS')",
	"if iif":                           "use CASE WHEN condition THEN a ELSE b END",
	"ifnull nvl isnull":                "use coalesce",
	"timestampadd dateadd date_add":    "use time + n * interval '1 minute'",
	"date_sub date_subtract":           "use time - n * interval '1 minute'",
	"timestampdiff datediff date_diff": "subtract the times, as in extract(epoch FROM b - a)",
	"unix_timestamp":                   "use extract(epoch FROM time)",
	"from_unixtime to_timestamp_ltz":   "use to_timestamp(seconds)",
	"convert_tz":                       "use AT TIME ZONE",
	"enum_range enum_first enum_last":  "the labels may change without a change of a row; list them",
	"regexp_extract":                   "use substring(text FROM pattern) or regexp_match",
	"split_index":                      "use split_part, which counts from 1",
	"split":                            "use string_to_array",
	"instr locate":                     "use strpos",
	"listagg group_concat":             "use string_agg",
	"collect collect_list":             "use array_agg",
	"explode":                          "use unnest",
	"array_contains":                   "use value = ANY (array)",
	"to_number":                        "remove the separators with replace, and cast to numeric",
	"try_cast":                         "use CASE WHEN pg_input_is_valid(text, 'integer') THEN text::integer END",
	"map @? @@":                        jsonRemedy,

	"current_database current_schema current_schemas pg_backend_pid inet_client_addr pg_has_role": readerRemedy,
	"has_table_privilege has_column_privilege has_schema_privilege row_security_active":           readerRemedy,

	"year quarter month week day hour minute second dayofweek dayofmonth dayofyear": "use extract(field FROM time)",
}

var typeHints = hints{
	"char xml inet cidr macaddr tsvector timetz": "use text; or " + opaqueRemedy,
	"string": "use text",
	"jsonpath row map struct multiset record hstore": "use jsonb",
	"double":                                 "use double precision",
	"tinyint":                                "use smallint",
	"long serial bigserial smallserial":      "use bigint",
	"money number":                           "use numeric",
	"bytes binary varbinary blob bit varbit": "use bytea",
	"datetime":                               "use timestamp",
	"timestamp_ltz":                          "use timestamptz",
}

// remedy returns the remedy for a name, or else suggests the nearest of the known names.
func (h hints) remedy(name string, known []string) string {
	for names, remedy := range h {
		if slices.Contains(strings.Fields(names), name) {
			return remedy
		}
	}
	remedy, least := seeManual, min(len(name)/3, 2)+1
	for _, k := range known {
		if d := distance(strings.ToLower(name), k); d < least {
			remedy, least = "did you mean "+k+"?", d
		}
	}
	return remedy
}

// distance counts the bytes to insert, delete or replace to make b of a.
func distance(a, b string) int {
	costs := make([]int, len(b)+1)
	for j := range costs {
		costs[j] = j
	}
	for i := range len(a) {
		diagonal := costs[0]
		costs[0]++
		for j := range len(b) {
			if a[i] != b[j] {
				diagonal++
			}
			diagonal, costs[j+1] = costs[j+1], min(diagonal, costs[j]+1, costs[j+1]+1)
		}
	}
	return costs[len(b)]
}

func (b *Binder) refuseName(name string, at fault.Pos) {
	known := slices.Concat(slices.Sorted(maps.Keys(b.Funcs)), slices.Sorted(maps.Keys(builtin.All())),
		strings.Fields("coalesce nullif greatest least count sum avg min max array_agg string_agg jsonb_agg stddev"))
	known = slices.DeleteFunc(known, func(k string) bool { return k == name })
	fault.Refuse(at, "the "+noun(name)+" "+name, functionHints.remedy(name, known))
}

func noun(name string) string {
	if isOperator(name) {
		return "operator"
	}
	return "function"
}

func refuseType(name string, at fault.Pos) {
	known := append(slices.Sorted(maps.Keys(builtin.Kinds)), "bigint", "boolean", "decimal", "integer", "smallint")
	remedy := typeHints.remedy(name, known)
	if remedy == seeManual {
		remedy += ", or declare it with CREATE TYPE or CREATE DOMAIN"
	}
	fault.Refuse(at, "the type "+name, remedy)
}

func refuseNode(n any, at fault.Pos) {
	switch n := n.(type) {
	case *ast.SQLValueFunction:
		name := strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(n.Op.String(), "SVFOP_"), "_N"))
		if strings.Contains(name, "time") || name == "current_date" {
			fault.Refuse(at, name, row.ClockRemedy)
		}
		fault.Refuse(at, name, readerRemedy+"; if it is a column, write its name in double quotes")
	case *ast.ColumnRef:
		fault.Throw(at, "a column cannot be used here; write a text in single quotes")
	case *ast.SubLink:
		fault.Refuse(at, "a subquery in this place", "move it to a view")
	case *ast.NamedArgExpr:
		fault.Refuse(at, "a named argument", "pass the arguments in their order")
	case *ast.ParamRef, *ast.SetToDefault:
		fault.Refuse(at, "a parameter or DEFAULT", "write the value")
	case *ast.GroupingFunc:
		fault.Refuse(at, "GROUPING", "use UNION ALL of a query for each grouping")
	case *ast.JsonIsPredicate:
		fault.Refuse(at, "IS JSON", "use pg_input_is_valid(text, 'jsonb') and jsonb_typeof")
	}
	if strings.HasPrefix(fmt.Sprintf("%T", n), "*ast.Json") {
		fault.Refuse(at, "SQL/JSON, such as JSON_VALUE and JSON_OBJECT,", jsonRemedy)
	}
	fault.Refuse(at, "this kind of expression", seeManual)
}

func castHint(from, to row.Kind) string {
	switch {
	case to == row.JSONB:
		return "; use to_jsonb"
	case from.IsInt() && to.IsTime():
		return "; use to_timestamp(seconds)"
	case from.IsInt() && to == row.Interval:
		return "; multiply it, as in n * interval '1 second'"
	case (from.IsTime() || from == row.Interval) && to.IsInt():
		return "; use extract(epoch FROM value)"
	}
	return ""
}

// describe returns a call with types for its arguments.
func describe(name string, types []row.Type) string {
	names := make([]string, len(types))
	for i, t := range types {
		names[i] = t.String()
		if t.Kind >= builtin.Any {
			names[i] = "any"
		} else if t.Elem >= builtin.Any {
			names[i] = "array"
		}
	}
	if isOperator(name) && len(names) == 2 {
		return names[0] + " " + name + " " + names[1]
	}
	return name + "(" + strings.Join(names, ", ") + ")"
}

// refuseOverload refuses the signatures of PostgreSQL that a function lacks.
func refuseOverload(name string, at fault.Pos, types []row.Type) {
	isText := func(i int) bool { return canCast(types[i], textType, Implicit) }
	switch n := len(types); {
	case name == "substring" && n == 3 && isText(0) && isText(1) && isText(2):
		fault.Refuse(at, "substring with SIMILAR", "use substring(text FROM 'regular expression')")
	case name == "timezone" && n == 1:
		fault.Refuse(at, "AT LOCAL", "use AT TIME ZONE")
	case name == "generate_series" && n == 4:
		fault.Refuse(at, "generate_series with a zone", "use SET timezone")
	case n > 0 && types[0].Kind == row.Bytea &&
		slices.Contains(strings.Fields("~~ !~~ like_escape btrim ltrim rtrim reverse"), name):
		fault.Refuse(at, describe(name, types), "make a text of the bytes with encode or convert_from")
	}
}

// throwMismatch throws that no signature fits some types, or several do.
func throwMismatch(name string, at fault.Pos, types []row.Type, found []*builtin.Signature) {
	if slices.ContainsFunc(types, func(t row.Type) bool { return t.Kind == row.Opaque }) {
		fault.Refuse(at, "the "+noun(name)+" "+describe(name, types),
			"let the database compute the result in another column")
	}
	problem, remedy := "is not unique", "add a cast"
	if len(found) == 0 {
		problem, found = "does not exist", overloads(name, types)
	}
	if len(found) <= 6 {
		var forms []string
		for _, s := range found {
			forms = append(forms, describe(name, s.Args))
		}
		remedy = "use " + strings.Join(forms, " or ") + ", with casts if needed"
	}
	fault.Throw(at, "%s %s %s; %s", noun(name), describe(name, types), problem, remedy)
}
