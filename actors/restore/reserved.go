package restore

import (
	"fmt"
	"slices"
	"strings"
)

// nameReserved adds to the refusal of a source's positions what its service keeps for them.
func (c *comparison) nameReserved() {
	named := map[string]bool{}
	for i, r := range c.refusals {
		if named[r.Step] || !c.refused[content{step: r.Step, kind: positions}] {
			continue
		}
		named[r.Step] = true
		var reserved []string
		for _, s := range c.manifest.SplitsOf(r.Step) {
			if s.Reserved != "" && !slices.Contains(reserved, s.Reserved) {
				reserved = append(reserved, s.Reserved)
			}
		}
		if len(reserved) > 0 {
			c.refusals[i].Err = fmt.Errorf("%w; without the step's position nothing releases %s", r.Err,
				strings.Join(reserved, ", nor "))
		}
	}
}
