//go:build linux

package failover

import (
	"regexp"
	"slices"
	"strings"
)

// A remedy is the instruction in an error.
type remedy struct {
	flags   []string // for the next start
	rereads bool     // the message says that the flags read all tables again, which leaves no gap
	recount string   // a statement; the job then needs a new state, and empty targets where it appends
}

var (
	flagsPattern   = regexp.MustCompile(`(all tables must be read again; [^;]*?)?(-from \d+( -allow-\w+)*|-reread all)`)
	recountPattern = regexp.MustCompile(`SELECT pg_drop_replication_slot\(.*?DROP PUBLICATION IF EXISTS \w+`)
)

// remediesIn returns the remedies that a message offers.
func remediesIn(message string) (offered []remedy) {
	for _, m := range flagsPattern.FindAllStringSubmatch(message, -1) {
		offered = append(offered, remedy{flags: strings.Fields(m[2]), rereads: m[1] != ""})
	}
	if statement := recountPattern.FindString(message); statement != "" {
		offered = append(offered, remedy{recount: statement})
	}
	return offered
}

func (r remedy) has(flag string) bool { return slices.Contains(r.flags, flag) }

func (r remedy) String() string { return strings.Join(r.flags, " ") + r.recount }
