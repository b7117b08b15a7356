package builtin

import (
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// maxSeries bounds the rows of one call of generate_series, during which no checkpoint passes.
const maxSeries = 10_000_000

var sets = table{
	"unnest(elem[]) elem": func(_ *Site, a []value, yield func(string, value)) {
		for e := range a[0].Elements {
			yield("", e)
		}
	},
	"generate_subscripts(elem[], int4) int4": func(c *Site, a []value, yield func(string, value)) {
		for i, n := int64(1), cardinality(a[0]); i <= n && a[1].N == 1; i++ {
			yield("", c.number(i))
		}
	},
	"generate_series(int4|int8|numeric, T, T=1) T": series,
	"generate_series(stamps, T, interval) T":       series,
	"string_to_table(text, text) text nulls":       splitText,
	"string_to_table(text, text, text) text nulls": splitText,
	"jsonb_array_elements(jsonb) jsonb":            members("array"),
	"jsonb_array_elements_text(jsonb) text":        members("array"),
	"jsonb_each(jsonb) jsonb":                      members("object"),
	"jsonb_each_text(jsonb) text":                  members("object"),
	"jsonb_object_keys(jsonb) text": func(c *Site, a []value, yield func(string, value)) {
		for key := range c.container(a[0], "object").All {
			yield("", row.TextOf(key))
		}
	},
}

func series(c *Site, a []value, yield func(string, value)) {
	v, last, step := a[0], a[1], a[2]
	direction := row.Compare(step, value{Kind: step.Kind})
	c.need(direction != 0, "step size cannot equal zero")
	c.need(step.Kind != row.Interval || step.Infinity() == 0, "step size cannot be infinite")
	c.need(v.Kind != row.Numeric || !slices.ContainsFunc(a, value.IsSpecial), "a series needs finite numbers")
	for n, ok := 0, true; ok && row.Compare(v, last) != direction; n++ {
		if n == maxSeries {
			fault.Refuse(c.At, "a series of more than 10 million rows", "narrow its bounds")
		}
		switch yield("", v); step.Kind {
		case row.Interval:
			v = later(c, v, step)
		case row.Numeric:
			v = add(c, v, step)
		default:
			v.N, ok = row.Add(v.N, step.N)
		}
	}
}

func splitText(_ *Site, a []value, yield func(string, value)) {
	if a[0].S == "" {
		return
	}
	pieces := strings.SplitSeq(a[0].S, a[1].S)
	if a[1] == row.TextOf("") {
		pieces = slices.Values([]string{a[0].S})
	}
	for s := range pieces {
		yield("", only(len(a) == 2 || a[2] != row.TextOf(s), row.TextOf(s)))
	}
}

func members(of string) Rows {
	return func(c *Site, a []value, yield func(string, value)) {
		for key, j := range c.container(a[0], of).All {
			yield(key, c.json(j))
		}
	}
}
