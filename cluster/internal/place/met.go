package place

import (
	"slices"
	"time"
)

// meetTime is how long a process that has just started may take to hear of the other nodes.
const meetTime = 5 * time.Second

// Met has the names of the nodes of which a process has learned that they are there, or that they have ended. It may
// win an election before it has met all, as in a rolling update, and must not take the others for lost.
type Met map[string]bool

// Knows reports whether a process of some age can tell which of some nodes are lost.
func (m Met) Knows(names []string, age time.Duration) bool {
	return age >= meetTime || !slices.ContainsFunc(names, func(name string) bool { return !m[name] })
}
