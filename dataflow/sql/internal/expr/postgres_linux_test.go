package expr_test

import (
	"context"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// A judge compares results with PostgreSQL's.
type judge struct {
	conn  *pgconn.PgConn
	zone  *time.Location
	types map[string]string // by their OIDs
}

func newJudge(t *testing.T) *judge {
	url := pgserver.Database(t)
	config, err := pgconn.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	config.Database += "_utf8" // whose locale sorts by bytes, and knows the letters of Unicode
	pgserver.SQL(t, url, "CREATE DATABASE "+config.Database+
		" TEMPLATE template0 LOCALE_PROVIDER builtin BUILTIN_LOCALE 'C.UTF-8'")
	t.Cleanup(func() { pgserver.SQL(t, url, "DROP DATABASE "+config.Database+" (FORCE)") })
	j := &judge{types: map[string]string{}}
	if j.zone, err = row.Zone("America/New_York"); err != nil {
		t.Fatal(err)
	}
	config.RuntimeParams["timezone"], config.RuntimeParams["log_min_messages"] = j.zone.String(), "fatal"
	if j.conn, err = pgconn.ConnectConfig(t.Context(), config); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { j.conn.Close(context.Background()) })
	const createTypes = createEnum + "CREATE EXTENSION citext; CREATE EXTENSION ltree"
	if err := j.conn.Exec(t.Context(), createTypes).Close(); err != nil {
		t.Fatal(err)
	}
	names := map[string]string{"enum": "enum", "citext": "citext", "ltree": "ltree", "record": "record"}
	for name, k := range builtin.Kinds {
		names[name] = k.String()
	}
	for name := range row.Opaques {
		names[name] = name
	}
	for name, own := range names {
		for _, suffix := range []string{"", "[]"} {
			j.types[j.ask(t, quoted(name+suffix)+"::regtype::oid").values[1]] = own + suffix
		}
	}
	return j
}

var callsEach = regexp.MustCompile(`^"?jsonb?_each`)

func (j *judge) ask(t *testing.T, list string) (r result) {
	if callsEach.MatchString(list) {
		list = "* FROM " + list
	}
	answer := j.conn.ExecParams(context.Background(), "SELECT "+list, nil, nil, nil, nil).Read()
	r.err = answer.Err
	if j.conn.IsClosed() {
		t.Fatalf("%s: %v", list, r.err)
	}
	for _, values := range answer.Rows {
		for i, v := range values {
			if v == nil {
				v = []byte("<null>")
			}
			r.values = append(r.values, j.types[fmt.Sprint(answer.FieldDescriptions[i].DataTypeOID)], string(v))
		}
	}
	return r
}

// inexact matches the calls whose floats may differ in their last digits.
var inexact = regexp.MustCompile(`\^|\|\|/|\b(a?(sin|cos|tan)[h2]?|cot|erfc?|exp|ln|log|log10|pow|power|cbrt|` +
	`date_part|sum|avg|var\w+|stddev\w*)"?\(`)

func agree(list string, got, want result) bool {
	if got.err != nil || want.err != nil {
		return got.err != nil && want.err != nil
	}
	if len(got.values) != len(want.values) {
		return false
	}
	for i, g := range got.values {
		x, _ := strconv.ParseFloat(g, 64)
		y, _ := strconv.ParseFloat(want.values[i], 64)
		tolerance := map[string]float64{"real": 1e-5, "double precision": 1e-11}[got.values[i&^1]]
		if g != want.values[i] && !(math.Abs(x-y) < tolerance*math.Abs(y) && inexact.MatchString(list)) {
			return false
		}
	}
	return true
}

// compare computes a list with and without folding, and returns PostgreSQL's result.
func (j *judge) compare(t *testing.T, list string) result {
	t.Helper()
	want := j.ask(t, list)
	for _, hasColumns := range []bool{false, true} {
		if got := evaluate(list, j.zone, hasColumns); !agree(list, got, want) {
			t.Errorf("%s\n got %v\nwant %v", list, got, want)
			break
		}
	}
	return want
}

var (
	jsonOperator = regexp.MustCompile(` [-#]>>? `)
	// laxer matches a call and PostgreSQL's error if that depends on the C library's locale, or if it does not cast a
	// value to the type of a range's bounds, or a citext to the type name, for which Flyball has text.
	laxer = regexp.MustCompile(`(?s)[^[:ascii:]].*ltree syntax error|does not exist: .*(range @>|<@ \w+range)|` +
		`function convert_\w+\(\w+, citext\) does not exist`)
	// stricter matches a call and its error if PostgreSQL overlooks a bad pattern beside NULL or infinity, or reads an
	// interval as a zone, or a number as a day of a year.
	stricter = regexp.MustCompile(`(?s)(NULL|infinity).*error: .*(not recognized|stride)|^"timezone"\('[^']*',|` +
		`type (date|timestamp\w*): "[\d.]+"`)
)

// compareDrawn reports whether a call was compared; it is not if it is refused.
func (j *judge) compareDrawn(t *testing.T, call string) bool {
	t.Helper()
	got := evaluate(call, j.zone, true)
	if got.isRefusal() {
		return false
	}
	want := j.ask(t, call)
	if slices.Contains(got.values, "tstzrange") && want.err == nil && want.values[1] != "<null>" { // it is kept in UTC
		want = evaluate(quoted(want.values[1])+"::tstzrange", j.zone, false)
	}
	if e, ok := want.err.(*pgconn.PgError); ok && e.Code == "42725" && jsonOperator.MatchString(call) {
		return false // a literal might also be a json there
	}
	if want.err != nil && laxer.MatchString(call+want.String()) {
		return true
	}
	if !agree(call, got, want) && (got.err == nil || !stricter.MatchString(call+got.String())) {
		t.Errorf("%s\n got %v\nwant %v", call, got, want)
	}
	return true
}

func TestAgainstPostgreSQL(t *testing.T) {
	j := newJudge(t)
	t.Run("written", func(t *testing.T) {
		for _, list := range lines(t, "values.sql") {
			if want := j.compare(t, list); want.err != nil {
				t.Errorf("%s: %v", list, want)
			}
		}
		for _, line := range lines(t, "errors.sql") {
			for e := range strings.SplitSeq(line, "; ") {
				if want := j.compare(t, e); want.err == nil {
					t.Errorf("%s = %v, want an error", e, want)
				}
			}
		}
	})
	t.Run("signatures", j.signatures)
	t.Run("resolution", j.resolution)
	t.Run("casts", j.casts)
	t.Run("aggregates", j.aggregates)
	t.Run("inputs", j.inputs)
	t.Run("abbreviation", func(t *testing.T) {
		j.zone, _ = row.Zone("Asia/Shanghai")
		j.ask(t, "set_config('timezone', 'Asia/Shanghai', false)")
		j.compare(t, "'2024-07-01 12:00 CST'::timestamptz, '2024-07-01'::timestamp AT TIME ZONE 'cst'")
	})
}

// inputs changes valid texts a little. If both sides still read one, they must read the same.
func (j *judge) inputs(t *testing.T) {
	d := newDrawer()
	const times = "2024-01-02 03:04:05.6+07:30;20240102T030405Z;1/2/2024 3:04 pm EST;" +
		"Tue Jan 2 03:04:05 2024;2-Jan-0024 BC"
	for _, c := range [][2]string{
		{"%s::timestamptz", times},
		{"%s::date", times},
		{"%s::interval", "-1 day 2.5 hours ago;1-2 3 -4:05:06.7;P1Y-2.5M3DT4H5.5S;1h30m;1.5"},
		{"%s::numeric", "-1_0.50e+1;0x1f;inf"},
		{"%s::text[]", `{a, "b\"c" ,NULL,d\,e}`},
		{"%s::jsonb", `{"a": [1.0e1, -0, "\u00e9\n"], "": {}}`},
		{"to_timestamp(%s, 'YYYY-MM-DD HH24:MI:SS.MS TZH:TZM')", "2024-01-02 03:04:05.6 -07:30"},
		{`to_timestamp(%s, 'DDMonYY"T"HHMI am')`, "02Jan24T0304 pm"},
	} {
		for range 15 * *draws {
			s := d.pick(c[1])
			for range d.IntN(3) {
				i := d.IntN(len(s))
				s = s[:i] + d.pick(`;;0;1; ;-;+;.;:;,;";\`) + s[i+d.IntN(2):]
			}
			call := fmt.Sprintf(c[0], quoted(s))
			if got := evaluate(call, j.zone, false); got.err == nil {
				// The manual states that times and intervals may have odd separators.
				want, isLenient := j.ask(t, call), c[1] == times || c[0] == "%s::interval"
				if !agree(call, got, want) && (want.err == nil || !isLenient) {
					t.Errorf("%s\n got %v\nwant %v", call, got, want)
				}
			}
		}
	}
}

func (j *judge) signatures(t *testing.T) {
	d, total, refused := newDrawer(), 0, 0
	for _, name := range slices.Sorted(maps.Keys(builtin.All())) {
		for _, s := range builtin.All()[name] {
			calls, compared := *draws*(1+2*min(len(s.Patterns), 1)), 0
			for range calls {
				if j.compareDrawn(t, d.call(s)) {
					compared++
				}
			}
			total, refused = total+calls, refused+calls-compared
			if compared < calls/4 && !slices.Contains(s.Args, row.Type{Kind: row.Opaque}) { // inet has no order
				t.Errorf("%s%v: only %d of %d calls were not refused", name, s.Args, compared, calls)
			}
		}
	}
	t.Logf("%d calls, %d refused", total, refused)
}

// resolution checks the choice among signatures, for arguments of other types or of none.
func (j *judge) resolution(t *testing.T) {
	d := newDrawer()
	for _, name := range slices.Sorted(maps.Keys(builtin.All())) {
		for _, s := range builtin.All()[name] {
			for range *draws / 4 {
				other := *s
				other.Args = slices.Clone(s.Args)
				for i, arg := range s.Args {
					if k := arg.Kind; k.IsString() && d.IntN(2) == 0 {
						other.Args[i] = typeNamed(d.pick("text;citext;bpchar"))
					} else if k.IsTime() {
						other.Args[i].Kind = builtin.Kinds[d.pick("date;timestamp;timestamptz")]
					} else if (k.IsInt() || k.IsFloat() || k == row.Numeric) && d.IntN(3) > 0 {
						other.Args[i].Kind = builtin.Kinds[d.pick("int2;int4;int8;float4;float8;numeric")]
					}
				}
				call := d.call(&other)
				if casts := castSuffix.FindAllStringIndex(call, -1); len(casts) > 1 && d.IntN(2) == 0 {
					cast := casts[d.IntN(len(casts))]
					call = call[:cast[0]] + call[cast[1]:]
				}
				j.compareDrawn(t, call)
			}
		}
	}
}

var castSuffix = regexp.MustCompile(`::\w+( precision)?(\[\])?`)

func (j *judge) casts(t *testing.T) {
	d := newDrawer()
	targets := strings.Fields("numeric(5,2) numeric(3,-1) numeric(2,3) numeric(30,20) varchar(2) varchar(2)[] " +
		"timestamp(0) timestamptz(3) interval(1) char(2) char(2)[] time(0)")
	for _, to := range types() {
		targets = append(targets, to.String())
	}
	for _, from := range types() {
		for _, to := range targets {
			if j.compareDrawn(t, fmt.Sprintf("NULL::%v::%s", from, to)) &&
				evaluate(fmt.Sprintf("NULL::%v::%s", from, to), nil, false).err == nil {
				for range *draws / 2 {
					j.compareDrawn(t, d.literal(from)+"::"+to)
				}
			}
		}
	}
}

func (j *judge) aggregates(t *testing.T) {
	d := newDrawer()
	for _, name := range aggregate.Names() {
		for _, k := range kinds {
			if k == row.JSONText { // which cannot be sorted
				continue
			}
			for range *draws / 3 {
				of, call, more := row.Type{Kind: k}, name+"(x ORDER BY x)", ""
				switch name {
				case "mode":
					call = "mode() WITHIN GROUP (ORDER BY x)"
				case "percentile_cont", "percentile_disc":
					more = d.pick(",0;,0.3;,0.5;,1;,NULL::float8")
					call = name + "(" + more[1:] + ") WITHIN GROUP (ORDER BY x)"
				case "corr", "covar_pop", "covar_samp", "regr_slope", "regr_intercept", "regr_r2":
					call, more = name+"(x, 2 ORDER BY x)", ", 2"
				case "string_agg", "jsonb_object_agg", "json_object_agg":
					call, more = name+"(x, '-' ORDER BY x)", ", '-'"
				}
				array := quoted(d.text(of.Array())) + "::" + of.Array().String() + " || " + quoted(d.text(of.Array()))
				if k.IsFloat() { // PostgreSQL's sums overflow and round on the way
					array = strings.NewReplacer("e308", "", "e38", "", "e-324", "", `"-0"`, "0").Replace(array)
				}
				call += " FROM unnest(" + array + ") x"
				got, want := j.aggregate(name, "NULL::"+of.String()+more, array), j.ask(t, call)
				if !agree(call, got, want) {
					t.Errorf("%s\n got %v\nwant %v", call, got, want)
				}
			}
		}
	}
}

// aggregate applies an aggregate to the sorted elements of an array, which take the place of its first argument.
func (j *judge) aggregate(name, args, array string) result {
	return attempt(func(r *result) {
		q := parse("array_sort("+array+"), "+args, j.zone, false)
		all := q.bind(q.targets)
		all[1] = expr.Column(1, all[1].Type, fault.Pos{})
		f := aggregate.Bind(&q.Binder, name, fault.Pos{}, all[1:])
		var (
			rows [][]row.Value
			acc  aggregate.Acc
			v    row.Value
		)
		for e := range all[0].Value.Elements {
			q.columns = []row.Value{e}
			switch rows = append(rows, q.values(f.Args...)); {
			case e.IsNull():
			case f.Add != nil:
				f.Add(&acc, rows[len(rows)-1][0], 1)
			case v.IsNull() || name != "any_value" && row.Compare(v, e) != f.Extreme:
				v = rows[len(rows)-1][0]
			}
		}
		if f.Add != nil {
			v = f.Result(acc)
		} else if f.Fold != nil {
			v = f.Fold(slices.Values(rows))
		}
		r.add(f.Type, v, j.zone)
	})
}
