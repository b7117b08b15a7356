package locale

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/usage"
)

const (
	isDeterministic = `(SELECT collisdeterministic FROM pg_collation WHERE oid = pg_collation_for(a)::regcollation)`

	// ordersByBytes holds if the characters, up to the first ideographs, are in the order of their bytes in UTF-8.
	ordersByBytes = `getdatabaseencoding() IN ('UTF8', 'LATIN1', 'SQL_ASCII') AND NOT EXISTS (
		SELECT FROM generate_series(1, CASE getdatabaseencoding() WHEN 'UTF8' THEN 20500 ELSE 254 END) i
		WHERE a || chr(i) >= chr(i + 1))`

	// ordersDigits holds if hexadecimal numbers of one length are in the order of their values.
	ordersDigits = `NOT EXISTS (
		SELECT FROM generate_series(0, 254) i WHERE a || lpad(to_hex(i), 2, '0') >= lpad(to_hex(i + 1), 2, '0'))`
)

// searches has the functions that find a part of a text by its collation.
const searches = "~~ !~~ strpos position replace split_part string_to_array string_to_table starts_with ^@"

// ofComparison returns the dependences of an operation that compares values, or parts of texts.
func ofComparison(o usage.Operation) []Dependence {
	if isAmong(o, searches) && o.Operands[0].IsCollatable() {
		return []Dependence{equality(usage.Common(o.Operands...))}
	}
	orders := o.Role == usage.Sort || o.Is(dynamic.Order)
	if !orders && o.Role != usage.Key && !o.Is(dynamic.Equal) {
		return nil
	}
	t, text := o.Operands[0].Type.Scalar(), o.Operands[0].Text
	others := slices.DeleteFunc(slices.Clone(o.Operands[1:]), func(other usage.Operand) bool {
		return !other.IsCollatable() && other.Type.Scalar().Kind != row.Record // such as an index or a direction
	})
	for _, other := range others {
		text = text.Or(other.Text)
	}
	if t.Kind == row.Citext && len(others) > 0 && !slices.ContainsFunc(others, isCitext) {
		t = row.Type{Kind: row.Text}
	}
	all := compared(t, text, orders)
	if constants := usage.Common(others...); t.Kind == row.Citext && !orders && len(others) > 0 && constants.IsKnown {
		all[0].Probes = caseless(constants) // only their letters matter
	}
	return all
}

func isCitext(o usage.Operand) bool { return o.Type.Scalar().Kind == row.Citext }

// compared returns the dependences of comparing values of a type.
func compared(t row.Type, text usage.Text, orders bool) (all []Dependence) {
	switch t = t.Scalar(); {
	case t.Kind == row.Record:
		for i, f := range t.Def.Fields {
			all = append(all, compared(f.Type, text.Field(i), orders)...)
		}
		return all
	case t.Kind == row.JSONB && orders:
		d := order(usage.Text{})
		d.Remedy = `order by its text or its members, with COLLATE "C"`
		return []Dependence{d}
	case t.Kind == row.Citext: // it ignores case by the default collation, and orders by its own
		all = append(all, Dependence{
			Probes: sameResults("lower", text), Cause: "has other cases for citext than Flyball",
			Remedy: "use the type text, and compare lower(x COLLATE pg_c_utf8)",
		})
		text = usage.Text{Collations: text.Collations, IsExplicit: text.IsExplicit}
	case t.Kind.IsString():
		all = append(all, equality(text))
	default:
		return nil
	}
	if orders {
		all = append(all, order(text))
	}
	return all
}

func equality(t usage.Text) Dependence {
	return Dependence{
		Collations: t.Collations, IsExplicit: t.IsExplicit, Probes: []Probe{{Test: isDeterministic}},
		Cause:  "takes different texts for equal, while Flyball compares their bytes",
		Remedy: `write COLLATE "C" after the text, or to ignore case, compare lower(x COLLATE pg_c_utf8)`,
	}
}

func order(t usage.Text) Dependence {
	d := Dependence{
		Collations: t.Collations, IsExplicit: t.IsExplicit, IsOrder: true,
		Cause:  "does not order text by its bytes, as Flyball does",
		Remedy: `write COLLATE "C" after the text`,
	}
	switch {
	case t.IsKnown:
		sorted := slices.Sorted(slices.Values(t.Constants))
		for i := 1; i < len(sorted); i++ {
			d.Probes = append(d.Probes, Probe{"a < b", sorted[i-1], sorted[i]})
		}
	case t.Shape != "":
		d.Probes = []Probe{{Test: ordersDigits}}
	default:
		d.Probes = []Probe{{Test: ordersByBytes}}
	}
	return d
}
