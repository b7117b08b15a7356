package expr_test

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

const stamps = "infinity;-infinity;epoch;2024-02-29 23:59:59.999999;2024-03-10 02:30;" +
	"2024-03-09 02:30;2024-11-03 01:30;" +
	"2024-11-03 05:30Z;2021-01-03 12:00;2000-01-01;1999-12-31 23:59:59.5;0001-01-01;0001-12-31 BC;" +
	"0101-03-01 04:05 BC;" +
	"1883-11-18 12:01;2024-01-31;12345-06-07 08:09"

// edges has the values that are most likely to find a fault.
var edges = map[row.Kind]string{
	row.Bool:   "t;f",
	row.Int2:   "0;1;-1;32767;-32768",
	row.Int4:   "0;1;1;2;-1;-2;31;60;2024;2147483647;-2147483647",
	row.Int8:   "0;1;-1;4294967296;9007199254740993;9223372036854775807;-9223372036854775808",
	row.Float4: "0;-0;1;-1;0.5;2.5;1e-4;1e6;3.4e38;1e-45;33554448;NaN;Infinity;-Infinity",
	row.Float8: "0;-0;1;-1;0.5;2.5;0.1;1000;1e15;1e23;1.7e308;5e-324;NaN;Infinity;-Infinity",
	row.Numeric: "0;0.00;1;1.0;-1;2;0.5;-2.5;0.99;9999;10000;1e-20;9223372036854775807;-9223372036854775808;" +
		"922337203685477580.8;1.0000000000000000000000;-123456789012345678901234567890.12345;NaN;Infinity;-Infinity",
	row.Text:  `;a;b;ab;abcabc;Hello, wORLD 1x; a b ;,;a,b,,c;ünï Ç日本;0;1;-1;1.5;t;it's;a\b;"q";NULL;%s %L;a` + "\nb",
	row.Bytea: `;a;ab;\x00;\x0000;\x00ff;\x61005c;` + strings.Repeat("abc", 19),
	row.UUID: "00000000000000000000000000000000;A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11;" +
		"{ffff-ffffffffffffffffffffffff0000}",
	row.Date: stamps, row.Timestamp: stamps, row.Timestamptz: stamps,
	row.Interval: "0;1 day;24:00;1 mon;30 days;-1 mon +1 day -1 s;1 day -1 us;15 min;-1.5 years;" +
		"1234 years;infinity;-infinity",
	row.JSONB: `null;true;false;1;1.0;-1e2;"a";"";"é\n\"";[];{};[[]];[1];[1.00];["a","b",1,null];` +
		`[{"a":1},[1,2]];{"a":1};` +
		`{"a":1.0};{"b":null,"ab":"x, y","a":{"b":[1,2],"a":null}};{"":[0],"1":"]"}`,
	row.JSONText: `null; true ;1.0;-1e2;"a";"\u00e9\/";[ ];{ };[ 1 ,null, [2 ] ];["a" ,{"a" : null}];` +
		`{"b":1, "a" : {"b" :[1, 2]} ,"a":{"a":"x"}};{"\u0061":null,"0":" ,"}`,
	row.Enum:   "low;high;a b;;NULL",
	row.Citext: ";a;A;ab;aB;B;b;É;é;abCAbc;a.B;_",
	row.Char:   ";a;a ;a  ; a;A;ab ;é ;1 ",
	row.Name:   ";a;A;a ;1;" + strings.Repeat("é", 40),
	row.OID:    "0;1;7;4294967295;-2",
	row.Time:   "00:00;24:00;23:59:59.999999;1:02:03.5;12:00;11:30 pm",
	row.Ltree:  ";a;b;a.b;a.b.c;a-b;ab;b.a.b;A.b_1",
}

var kinds = slices.Sorted(maps.Keys(edges))

// A drawer draws values from the seed.
type drawer struct{ *rand.Rand }

func newDrawer() drawer { return drawer{rand.New(rand.NewPCG(*seed, 0))} }

func (d drawer) pick(list string) string {
	all := strings.Split(list, ";")
	return all[d.IntN(len(all))]
}

// join concatenates up to n picks.
func (d drawer) join(n int, list string) (s string) {
	for range 1 + d.IntN(n) {
		s += d.pick(list)
	}
	return s
}

// types returns all types without modifiers.
var types = sync.OnceValue(func() (all []row.Type) {
	for _, k := range kinds {
		t := typeNamed(k.String())
		all = append(all, t, t.Array())
	}
	return all
})

func (d drawer) text(t row.Type) string {
	switch k := t.Kind; {
	case k == row.Array:
		all := make([]string, d.IntN(4))
		for i := range all {
			all[i] = "NULL"
			if d.IntN(6) > 0 {
				all[i] = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(d.text(t.Element())) + `"`
			}
		}
		return "{" + strings.Join(all, ",") + "}"
	case k == row.Opaque && t.Def.Bound != row.Null:
		bound := func() string { return d.pick(";1;2;2;3") }
		if t.Def.Bound.IsTime() {
			bound = func() string { return d.pick(";2024-01-31;2024-02-01;2024-02-01 12:00;infinity") }
		}
		return d.pick("[;(") + bound() + "," + bound() + d.pick("];)")
	case k == row.Opaque:
		return d.pick("10.0.0.1;10.0.0.1/32;10.0.0.1/8;10.0.0.0/8;0.0.0.0/0;::1;::102:304;::ffff:a00:1;2001:DB8::/32")
	case d.IntN(5) < 2:
	case k.IsInt():
		return strconv.Itoa(d.IntN(1+d.IntN(13)) + d.IntN(2))
	case k.IsFloat() || k == row.Numeric:
		return strconv.FormatFloat((d.Float64()-0.3)*math.Pow10(d.IntN(1+d.IntN(9))), 'f', d.IntN(7), 64)
	case k.IsTime():
		return time.UnixMicro(d.Int64N(4e15) - 1e15).UTC().Format(time.RFC3339Nano)
	case k == row.Interval:
		return fmt.Sprintf("%d mons %d days %f s",
			d.IntN(2)*(d.IntN(50)-20), d.IntN(2)*(d.IntN(90)-30), d.NormFloat64()*1e5)
	case k == row.Text:
		return d.join(1+d.IntN(6), "a;a;b;b;c;0;é")
	}
	return d.pick(edges[t.Kind])
}

func quoted(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

func (d drawer) literal(t row.Type) string {
	switch {
	case t.Kind == row.Record: // coalesce makes it a value, and not a list
		return "coalesce(ROW(" + d.literal(typeNamed("citext")) + ", " + d.literal(typeNamed("numeric[]")) + "))"
	case t.Kind == row.Opaque && t.Def == nil:
		t = typeNamed("inet")
	}
	if d.IntN(16) == 0 {
		return "NULL::" + t.String()
	}
	return quoted(d.text(t)) + "::" + t.String()
}

func (d drawer) value(t row.Type) row.Value {
	if t.Kind == row.Enum && t.Def == nil {
		t = typeNamed("enum")
	}
	v, err := row.Parse(d.text(t), t, nil)
	if err != nil {
		panic(err)
	}
	return v
}

// pattern draws the argument with an index, which is one of a signature's patterns.
func (d drawer) pattern(s *builtin.Signature, i int) string {
	switch is := func(names string) bool { return slices.Contains(strings.Fields(names), s.Name) }; {
	case is("timezone make_timestamptz") || is("date_trunc") && i > 0:
		return d.pick("UTC;europe/paris;Asia/Kolkata;Australia/Lord_Howe;America/Sao_Paulo;CET;pdt;UTC+3;-02:30;Mars")
	case is("extract date_part date_trunc"):
		return d.pick("us;milliseconds;second;min;HOUR;day;week;month;quarter;year;decade;century;" +
			"millennium;epoch;dow;" +
			"isodow;doy;isoyear;julian;timezone;timezone_hour;timezone_minute;x")
	case strings.HasSuffix(s.Name, "range"):
		return d.pick("[];[);(];();x")
	case is("to_char") && s.Args[0].Kind == row.Time:
		return d.join(4, "HH24:;HH12 ;MI ;SS.;MS ;am ;FM")
	case is("to_char") && !s.Args[0].Kind.IsTime() && s.Args[0].Kind != row.Interval:
		return d.pick(`;;FM;FM$;"a "`) + d.pick(";;S") + d.pick("9;0;00;990;099;9,999;999G999G990;0,000") +
			d.pick(";;.9;.00;D99;.099;.9909") + d.pick(";;%")
	case is("to_char to_date to_timestamp") && s.Args[0].Kind != row.Timestamp && s.Args[0].Kind != row.Timestamptz:
		return d.join(3, "YYYY ;MM-;DD ;HH24:;MI ;SS.;MS ;US ;FM")
	case is("to_char"):
		return d.join(9, `YYYY;yy;IYYY;I;MM;DD;DDD;IDDD;D;ID;W;WW;IW;Q;J;CC;HH24;HH;MI;SS;SSSS;MS;US;`+
			`FF2;am;P.M.;bc;Month;`+
			`MON;day;Dy;TZ ;TZH;TZM;OF;FMDD;FMDay;FMOF;DDth; ;-;"a\"Y"`)
	case is("encode decode"):
		return d.pick("hex;base64;escape;x")
	case is("convert_to convert_from"):
		return "UTF8"
	case is("like_escape similar_to_escape"):
		return d.pick(`;#;\;ab`)
	case strings.Contains(s.Name, "~~"):
		return d.join(4, `%;%;_;a;b;A;É;.;\%;\a`)
	case is("regexp_replace") && i == 2:
		return d.join(3, `;X;\1;\2;\&;\\;\x;$1`)
	case i > 1:
		return d.pick(";;i;g;n;ic")
	}
	return d.join(4, `a;b;B;.;a*;b+;c?;.*;.*?;a+?;^;$;|;(a|b);(a|ab);(b|);(.*);(a)?;(b*);(?:ab)*;`+
		`[^a];[a-c]{2};\w;(\w+);\W;\s;`+
		`\d;[[:upper:]];[],];[^]a];\Z`)
}

// call draws a call of a signature.
func (d drawer) call(s *builtin.Signature) string {
	elem, args := row.Type{Kind: kinds[d.IntN(len(kinds))]}, make([]string, len(s.Args))
	if s.IsVariadic {
		args = make([]string, len(s.Args)+d.IntN(4))
	}
	for i := range args {
		t := s.Arg(i)
		switch {
		case t.Kind == builtin.Any:
			t = types()[d.IntN(2*len(kinds))]
		case t.Kind > builtin.Any:
			t = elem
		case t.Elem == builtin.Elem:
			t = elem.Array()
		}
		args[i] = d.literal(t)
		if t.Kind.IsString() && slices.Contains(s.Patterns, i) {
			args[i] = quoted(d.pattern(s, i)) + "::" + t.String()
		}
	}
	return callText(s.Name, args)
}

func callText(name string, args []string) string {
	switch last := len(args) - 1; {
	case name[0] == '[':
		return "(" + args[0] + ")[" + strings.Join(args[1:], " : ") + "]"
	case !unicode.IsLetter(rune(name[0])):
		return strings.Join(args[:last], "") + " " + name + " " + args[last]
	}
	return `"` + name + `"(` + strings.Join(args, ", ") + ")"
}
