package builtin

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var arrays = table{
	"[](elem[], int4) elem": func(_ *Site, a, i value) value {
		for e := range a.Elements {
			if i.N--; i.N == 0 {
				return e
			}
		}
		return value{}
	},
	"[:](elem[], int4, int4) elem[]": func(_ *Site, a []value) value {
		all := elements(a[0])
		end := min(max(a[2].N, 0), int64(len(all)))
		return row.ArrayOf(all[min(max(a[1].N-1, 0), end):end]...)
	},
	"|| array_cat(elem[], elem[]) elem[] nulls": join,
	"|| array_append(elem[], elem) elem[] nulls": func(c *Site, a, e value) value {
		return join(c, a, row.ArrayOf(e))
	},
	"|| array_prepend(elem, elem[]) elem[] nulls": func(c *Site, e, a value) value {
		return join(c, row.ArrayOf(e), a)
	},

	"@>(elem[], elem[]) bool":        hasAll,
	"<@(elem[], elem[]) bool":        swapped(hasAll),
	"&&(elem[], elem[]) bool":        func(_ *Site, a, b value) value { return row.BoolOf(shared(a, b) > 0) },
	"cardinality(elem[]) int4":       func(c *Site, a value) value { return c.number(cardinality(a)) },
	"array_ndims(elem[]) int4":       func(c *Site, a value) value { return only(a.S != "", c.number(1)) },
	"array_lower(elem[], int4) int4": func(c *Site, a, d value) value { return only(a.S != "" && d.N == 1, d) },
	"array_length array_upper(elem[], int4) int4": func(c *Site, a, d value) value {
		return only(a.S != "" && d.N == 1, c.number(cardinality(a)))
	},
	"array_position(elem[], elem, int4=1) int4 nulls": func(c *Site, a []value) value {
		all := positions(a[0], a[1])
		c.need(!a[2].IsNull() || a[0].S == "" || a[1].IsNull() && all == nil, "initial position must not be null")
		for _, p := range all {
			if p.N >= a[2].N {
				return p
			}
		}
		return value{}
	},
	"array_positions(elem[], elem) int4[] nulls": func(_ *Site, a, e value) value {
		return only(!a.IsNull(), row.ArrayOf(positions(a, e)...))
	},
	"array_remove(elem[], elem) elem[] nulls": func(_ *Site, a, e value) value {
		kept := slices.DeleteFunc(elements(a), func(v value) bool { return Same(v, e) })
		return only(!a.IsNull(), row.ArrayOf(kept...))
	},
	"array_replace(elem[], elem, elem) elem[] nulls": func(c *Site, a []value) value {
		all := elements(a[0])
		for i, p := range positions(a[0], a[1]) {
			c.Limit(int64(i) * size(a[2]))
			all[p.N-1] = a[2]
		}
		return only(!a[0].IsNull(), row.ArrayOf(all...))
	},
	"array_reverse(elem[]) elem[]": func(_ *Site, a value) value {
		all := elements(a)
		slices.Reverse(all)
		return row.ArrayOf(all...)
	},
	"array_sort(elem[], bool=f) elem[]":     sortArray,
	"array_sort(elem[], bool, bool) elem[]": sortArray,
	"trim_array(elem[], int4) elem[]": func(c *Site, a, n value) value {
		c.need(0 <= n.N && n.N <= cardinality(a), "number of elements to trim must be between 0 and the array's length")
		return row.ArrayOf(elements(a)[:cardinality(a)-n.N]...)
	},
	"array_to_string(elem[], text) text": func(c *Site, a, sep value) value {
		return c.concat(elements(a), sep.S, value{})
	},
	"array_to_string(elem[], text, text) text nulls": func(c *Site, a []value) value {
		return only(!a[0].IsNull() && !a[1].IsNull(), c.concat(elements(a[0]), a[1].S, a[2]))
	},
	"string_to_array(text, text) text[] nulls":       collected(splitText),
	"string_to_array(text, text, text) text[] nulls": collected(splitText),
	"array_dims(elem[]) text": func(_ *Site, a value) value {
		return only(a.S != "", row.TextOf(fmt.Sprintf("[1:%d]", cardinality(a))))
	},
	"width_bucket(elem, elem[]) int4": func(c *Site, a, thresholds value) value {
		all := elements(thresholds)
		c.need(nulls(all) == 0, "thresholds array must not contain NULLs")
		return c.number(int64(sort.Search(len(all), func(i int) bool { return row.Compare(a, all[i]) < 0 })))
	},

	"num_nulls(any...) int4 nulls":    func(c *Site, a []value) value { return c.number(nulls(a)) },
	"num_nonnulls(any...) int4 nulls": func(c *Site, a []value) value { return c.number(int64(len(a)) - nulls(a)) },
}

// Same reports whether two values of one kind are equal or both NULL.
func Same(a, b row.Value) bool { return a.Kind == b.Kind && row.Compare(a, b) == 0 }

// only returns v if ok, and else NULL.
func only(ok bool, v value) value {
	if !ok {
		return value{}
	}
	return v
}

func size(a value) int64 { return int64(len(a.S)) }

// join concatenates texts, byteas or arrays.
func join(_ *Site, a, b value) value { return value{Kind: max(a.Kind, b.Kind), S: a.S + b.S} }

func elements(a value) []value { return row.Row(a.S).Values() }

func cardinality(a value) (n int64) {
	for range a.Elements {
		n++
	}
	return n
}

func nulls(all []value) (n int64) {
	for _, v := range all {
		n += row.BoolOf(v.IsNull()).N
	}
	return n
}

// shared counts the elements of b that equal one of a.
func shared(a, b value) (n int64) {
	has := map[value]int64{}
	for e := range a.Elements {
		has[row.Canonical(e)] = row.BoolOf(!e.IsNull()).N
	}
	for e := range b.Elements {
		n += has[row.Canonical(e)]
	}
	return n
}

func hasAll(_ *Site, a, b value) value { return row.BoolOf(shared(a, b) == cardinality(b)) }

func positions(a, wanted value) (all []value) {
	for i, e := range elements(a) {
		if Same(e, wanted) {
			all = append(all, value{Kind: row.Int4, N: int64(i + 1)})
		}
	}
	return all
}

func sortArray(_ *Site, a []value) value {
	all, descending, nullsFirst := elements(a[0]), a[1].N, a[len(a)-1].N
	slices.SortStableFunc(all, func(x, y value) int {
		if x.Kind != y.Kind {
			return cmp.Compare(y.Kind, x.Kind) * int(1-2*nullsFirst)
		}
		return row.Compare(x, y) * int(1-2*descending)
	})
	return row.ArrayOf(all...)
}

// concat prints values with a separator. It prints null for a NULL, and skips it if that is NULL too.
func (c *Site) concat(all []value, separator string, null value) value {
	b, before := make([]byte, 0, 64), ""
	for _, v := range all {
		if v = cmp.Or(v, null); !v.IsNull() {
			b, before = row.AppendText(append(b, before...), v, c.Zone), separator
			c.Limit(int64(len(b)))
		}
	}
	return row.TextOf(string(b))
}

// collected returns the function that gives the rows of f as an array.
func collected(f Rows) Many {
	return func(c *Site, a []value) value {
		var b []byte
		f(c, a, func(_ string, v value) { b = row.Append(b, v) })
		return only(!a[0].IsNull(), value{Kind: row.Array, S: string(b)})
	}
}
