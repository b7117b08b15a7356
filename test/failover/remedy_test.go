//go:build linux

package failover

import (
	"regexp"
	"slices"
	"strings"
)

// A remedy is what an error tells a person to do.
type remedy struct {
	flags   []string // for the next start
	recount string   // a statement; the job then needs a new state, and empty targets where it appends
}

var (
	flagsPattern   = regexp.MustCompile(`-from \d+( -allow-(gaps|repeats))*|-reread all`)
	recountPattern = regexp.MustCompile(`SELECT pg_drop_replication_slot\(.*?DROP PUBLICATION IF EXISTS \w+`)
)

// remediesIn returns the remedies that a message offers.
func remediesIn(message string) (offered []remedy) {
	for _, flags := range flagsPattern.FindAllString(message, -1) {
		offered = append(offered, remedy{flags: strings.Fields(flags)})
	}
	if statement := recountPattern.FindString(message); statement != "" {
		offered = append(offered, remedy{recount: statement})
	}
	return offered
}

func (r remedy) has(flag string) bool { return slices.Contains(r.flags, flag) }

func (r remedy) String() string { return strings.Join(r.flags, " ") + r.recount }
