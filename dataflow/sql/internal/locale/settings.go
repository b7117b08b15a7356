package locale

import (
	"regexp"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/usage"
)

// ofSettings returns the dependences of an operation on settings.
//
// Scripts have the time zone and the order of DateStyle themselves. They refuse all that reads lc_time, the currency of
// lc_monetary or the settings of text search and XML, and a function's own SET clause unless it changes no result.
func ofSettings(o usage.Operation) []Dependence {
	if o.Role != usage.Call {
		return nil
	}
	all := slices.Concat(ofOutput(o), ofInput(o), ofTemplate(o), ofEncoding(o))
	if zone, ok := zoneOf(o); ok && mayHave(zone.Text, row.HasAbbreviation) {
		all = append(all, abbreviations)
	}
	isNull := func(o usage.Operand) bool { return o.Op == expr.OpConst && o.Value.IsNull() }
	if o.Result.Op == "=" && slices.ContainsFunc(o.Operands, isNull) {
		all = append(all, setting("transform_null_equals", "current_setting('transform_null_equals') = 'off'",
			"makes = NULL a test", "write IS NULL"))
	}
	return all
}

func setting(name, test, cause, remedy string) Dependence {
	return Dependence{Setting: name, Probes: []Probe{{Test: test}}, Cause: cause, Remedy: remedy}
}

// mayHave reports whether f may be true for a text.
func mayHave(t usage.Text, f func(string) bool) bool {
	return !t.IsKnown || slices.ContainsFunc(t.Constants, f)
}

func hasPart(t row.Type, f func(row.Type) bool) bool {
	_, ok := t.Find(f)
	return ok
}

func isRangeOfTimes(t row.Type) bool { return t.Kind == row.Opaque && t.Def.Bound.IsTime() }

func isOfFloats(t row.Type) bool {
	return t.Kind.IsFloat() || t.Kind == row.Opaque && t.Def.Name == "point"
}

// ofOutput returns the dependences of an operation that makes text or JSON of its operands.
func ofOutput(o usage.Operation) (all []Dependence) {
	isJSON := o.Is(dynamic.JSON)
	if !isJSON && !(o.Result.IsCollatable() && (o.Is(dynamic.Format) || isAmong(o, "cast || quote_literal"))) {
		return nil
	}
	for _, operand := range o.Operands {
		t := operand.Type
		if expr.HasDate(t) && !isJSON || hasPart(t, isRangeOfTimes) {
			all = append(all, setting("DateStyle", "starts_with(current_setting('datestyle'), 'ISO')",
				"writes dates in another style than ISO", "use to_char, or set it to ISO"))
		}
		if t.Has(row.Interval) {
			all = append(all, setting("IntervalStyle", "current_setting('intervalstyle') = 'postgres'",
				"writes intervals in another style than postgres", "use to_char or extract, or set it to postgres"))
		}
		if hasPart(t, isOfFloats) {
			all = append(all, setting("extra_float_digits", "current_setting('extra_float_digits')::int > 0",
				"rounds the text of floats", "cast the float to numeric first, or set it to 1"))
		}
		if t.Has(row.Bytea) {
			all = append(all, setting("bytea_output", "current_setting('bytea_output') = 'hex'",
				"writes bytes in another form than hex", "use encode, or set it to hex"))
		}
	}
	return all
}

// abbreviations is the dependence of reading a zone. The set India only adds IST, which scripts do not read.
var abbreviations = setting("timezone_abbreviations",
	"current_setting('timezone_abbreviations') IN ('Default', 'India')",
	"has other meanings for abbreviations of zones", "name the zone as in Australia/Sydney, or set it to Default")

// zoneOf returns the operand that names a zone.
func zoneOf(o usage.Operation) (zone usage.Operand, ok bool) {
	switch n := len(o.Operands); {
	case o.Name == "timezone":
		zone = o.Operands[0]
	case o.Name == "date_trunc" && n == 3, o.Name == "make_timestamptz" && n == 7:
		zone = o.Operands[n-1]
	default:
		return zone, false
	}
	return zone, zone.IsCollatable()
}

var (
	// negativeInterval matches an interval whose only sign is a minus before the first of several fields.
	negativeInterval = regexp.MustCompile(`(?i)(^|[{,"])[\s@]*-[\s\d.:-]*\d[a-z\s,]+[\d.]`)
	nullElement      = regexp.MustCompile(`(?i)\bnull\b`)
)

// ofInput returns the dependences of an operation that reads a value from a text.
func ofInput(o usage.Operation) (all []Dependence) {
	from, to := o.Operands[0], o.Result.Type
	switch {
	case strings.HasPrefix(o.Name, expr.OpIsValid):
		to = o.Result.Definition.(row.Type)
	case expr.IsRecordSet(o.Name):
	case o.Name != expr.OpCast:
		return nil
	case from.Type.Kind == row.Null: // a literal
		from.Text = usage.Text{IsKnown: true, Constants: []string{from.Value.S}}
	case !from.IsCollatable():
		return nil
	}
	if to.Has(row.Interval) && mayHave(from.Text, negativeInterval.MatchString) {
		all = append(all, setting("IntervalStyle", "current_setting('intervalstyle') <> 'sql_standard'",
			"applies a leading minus to all fields", "give each field its sign, or set it to postgres"))
	}
	isInstant := func(t row.Type) bool { return t.Kind == row.Timestamptz || t.Def == row.Opaques["tstzrange"] }
	if hasPart(to, isInstant) && mayHave(from.Text, row.HasAbbreviation) {
		all = append(all, abbreviations)
	}
	if to.Kind == row.Array && from.Type.Kind != row.Array && mayHave(from.Text, nullElement.MatchString) {
		all = append(all, setting("array_nulls", "current_setting('array_nulls') = 'on'",
			"reads NULL in an array as a text", "use string_to_array, or set it to on"))
	}
	return all
}

var quotedText = regexp.MustCompile(`"[^"]*"`)

// ofTemplate returns the dependences of to_char for a number.
func ofTemplate(o usage.Operation) (all []Dependence) {
	if o.Name != "to_char" {
		return nil
	}
	if k := o.Operands[0].Type.Kind; !k.IsInt() && !k.IsFloat() && k != row.Numeric {
		return nil
	}
	for _, f := range []struct{ field, setting, test, cause, remedy string }{
		{"D", "lc_numeric", "to_char(1.5, 'FM9D9') = '1.5'", "has another decimal point", "write a point for D"},
		{"G", "lc_numeric", "to_char(1000, 'FM9G999') = '1,000'", "has another separator", "write a comma for G"},
		{"S", "lc_monetary", "to_char(-1, 'FMS9') || to_char(1, 'FMS9') = '-1+1'", "has other signs", "leave S out"},
	} {
		hasField := func(template string) bool {
			return strings.Contains(quotedText.ReplaceAllString(template, ""), f.field)
		}
		if mayHave(o.Operands[1].Text, hasField) {
			all = append(all, setting(f.setting, f.test, f.cause, f.remedy))
		}
	}
	return all
}

// countsCharacters has the functions of text that need to know where a character ends, besides regular expressions.
const countsCharacters = `length char_length character_length substring substr left right position strpos overlay lpad
	rpad reverse translate btrim ltrim rtrim`

// ofEncoding returns the dependences of an operation on the bytes of characters beyond ASCII.
func ofEncoding(o usage.Operation) []Dependence {
	first, test := o.Operands[0], ""
	isCast := o.Name == expr.OpCast
	switch {
	case o.Name == "chr" && (first.Op != expr.OpConst || first.Value.N > 127):
		test = "IN ('UTF8', 'LATIN1')"
	case !first.IsCollatable() || usage.Common(o.Operands...).IsASCII:
		return nil
	case o.Name == "ascii":
		test = "IN ('UTF8', 'LATIN1')"
	case isAmong(o, "octet_length bit_length md5"), isCast && o.Result.Type.Has(row.Bytea):
		test = "IN ('UTF8', 'SQL_ASCII')"
	case isAmong(o, "btrim ltrim rtrim") && usage.Common(o.Operands[1:]...).IsASCII:
		return nil
	case isAmong(o, countsCharacters), isAmong(o, "~ !~ ~* !~*"), strings.HasPrefix(o.Name, "regexp_"),
		isCast && o.Result.IsCollatable() && o.Result.Type.Precision != 0,
		isAmong(o, "string_to_array string_to_table") && len(o.Operands[1].Constants) == 0, // NULL splits everywhere
		isAmong(o, "~~ !~~ ~~* !~~*") && mayHave(o.Operands[1].Text, hasWildcard):
		test = "<> 'SQL_ASCII'"
	default:
		return nil
	}
	return []Dependence{setting("server_encoding", "getdatabaseencoding() "+test,
		"has other bytes or characters than UTF-8", "let the database compute the result in another column")}
}

func hasWildcard(pattern string) bool { return strings.Contains(pattern, "_") }
