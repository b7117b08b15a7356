package builtin

import (
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// ltrees has the functions of the extension ltree that need none of its types for queries.
var ltrees = table{
	"@>(ltree, ltree) bool":            isAncestor,
	"<@(ltree, ltree) bool":            swapped(isAncestor),
	"||(ltree, ltree|text) ltree":      joinPaths,
	"||(text, ltree) ltree":            joinPaths,
	"nlevel(ltree) int4":               func(c *Site, a value) value { return c.number(int64(len(labels(a)))) },
	"ltree2text(ltree) text":           func(_ *Site, a value) value { return row.TextOf(a.S) },
	"text2ltree(text) ltree":           func(c *Site, a value) value { return joinPaths(c, a, value{}) },
	"subpath(ltree, int4, int4) ltree": subpath,
	"subpath(ltree, int4) ltree":       subpath,
	"subltree(ltree, int4, int4) ltree": func(c *Site, a []value) value {
		return c.between(labels(a[0]), a[1].N, a[2].N)
	},
	"index(ltree, ltree) int4": func(c *Site, a, b value) value {
		all, part := labels(a), labels(b)
		for i := 0; len(part) > 0 && i+len(part) <= len(all); i++ {
			if slices.Equal(all[i:i+len(part)], part) {
				return c.number(int64(i))
			}
		}
		return c.number(-1)
	},
}

func labels(a value) []string {
	if a.S == "" {
		return nil
	}
	return strings.Split(a.S, ".")
}

func isAncestor(_ *Site, a, b value) value {
	rest, ok := strings.CutPrefix(b.S, a.S)
	return row.BoolOf(ok && (a.S == "" || rest == "" || rest[0] == '.'))
}

func joinPaths(c *Site, a, b value) value {
	return c.must(row.Parse(strings.Join(append(labels(a), labels(b)...), "."), row.Type{Kind: row.Ltree}, nil))
}

func subpath(c *Site, a []value) value {
	all := labels(a[0])
	start, end := a[1].N, int64(len(all))
	for i := 0; i < 2 && start < 0; i++ { // PostgreSQL wraps around twice
		start += end
	}
	switch {
	case len(a) == 2:
	case a[2].N < 0:
		end += a[2].N
	default:
		end = start + a[2].N
	}
	return c.between(all, start, end)
}

func (c *Site) between(labels []string, start, end int64) value {
	n := int64(len(labels))
	c.need(0 <= start && start < n && start <= end, "invalid positions in an ltree; check its length with nlevel")
	return value{Kind: row.Ltree, S: strings.Join(labels[start:min(end, n)], ".")}
}
