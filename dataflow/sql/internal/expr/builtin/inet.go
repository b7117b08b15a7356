package builtin

import (
	"net/netip"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var addresses = table{
	"host(inet) text": func(_ *Site, a value) value {
		host, _, _ := strings.Cut(a.S, "/")
		return row.TextOf(host)
	},
	"family(inet) int4": func(c *Site, a value) value {
		if c.prefix(a).Addr().Is4() {
			return c.number(4)
		}
		return c.number(6)
	},
	"masklen(inet) int4":   func(c *Site, a value) value { return c.number(int64(c.prefix(a).Bits())) },
	"<<(inet, inet) bool":  isSubnet(1),
	"<<=(inet, inet) bool": isSubnet(0),
	">>(inet, inet) bool":  swapped(isSubnet(1)),
	">>=(inet, inet) bool": swapped(isSubnet(0)),
}

func (c *Site) prefix(a value) netip.Prefix {
	p, err := netip.ParsePrefix(row.WithMask(a.S))
	c.Check(err)
	return p
}

// isSubnet returns the test for a network within another, whose mask is longer by at least some bits.
func isSubnet(bits int) Two {
	return func(c *Site, a, b value) value {
		inner, outer := c.prefix(a), c.prefix(b)
		return row.BoolOf(inner.Bits() >= outer.Bits()+bits && outer.Contains(inner.Addr()))
	}
}
