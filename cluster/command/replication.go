package command

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/cluster/internal/overview"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

var copyStatuses = map[nodev1.StateCopy_Status]string{
	nodev1.StateCopy_STATUS_CURRENT:    "up to date",
	nodev1.StateCopy_STATUS_BEHIND:     "behind",
	nodev1.StateCopy_STATUS_EMPTY:      "no checkpoint yet",
	nodev1.StateCopy_STATUS_REBUILDING: "being rebuilt",
	nodev1.StateCopy_STATUS_AWAY:       "away",
	nodev1.StateCopy_STATUS_DAMAGED:    "damaged",
	nodev1.StateCopy_STATUS_MISSING:    "missing",
}

// replicationText returns a table of the copies of a job's state, followed by the notes. Tabs separate the columns.
func replicationText(r *nodev1.Replication) string {
	var b strings.Builder
	for i, c := range r.Copies {
		if i == 0 {
			b.WriteString("STATE OF\tCOPY\tHAS\tSTATUS\n")
		}
		fmt.Fprintf(&b, "%s\t%s\t%s\t%s\n", ownerOfCopy(c), placeOfCopy(c), contentsOfCopy(c), statusOfCopy(c))
	}
	for _, note := range r.Notes {
		fmt.Fprintln(&b, note)
	}
	return b.String()
}

func ownerOfCopy(c *nodev1.StateCopy) string {
	if c.Kind == nodev1.StateCopy_KIND_BUCKET {
		return "the job"
	}
	const digits = 6 // the end of an identity is random, and tells directories apart
	return cmp.Or(c.Owner, "unknown node ("+c.Store[max(0, len(c.Store)-digits):]+")")
}

func placeOfCopy(c *nodev1.StateCopy) string {
	switch {
	case c.Kind == nodev1.StateCopy_KIND_ORIGINAL:
		return "original"
	case c.Kind == nodev1.StateCopy_KIND_SHARED:
		return "shared directory"
	case c.Kind == nodev1.StateCopy_KIND_BUCKET:
		return "checkpoint store"
	case c.Node == "":
		return "replica"
	}
	return "replica on " + c.Node
}

func contentsOfCopy(c *nodev1.StateCopy) string {
	switch {
	case c.Checkpoint == 0:
		return "-"
	case c.LogBytes == 0:
		return fmt.Sprintf("checkpoint %d", c.Checkpoint)
	}
	return fmt.Sprintf("checkpoint %d + %s of log", c.Checkpoint, report.Bytes(int64(c.LogBytes)))
}

func statusOfCopy(c *nodev1.StateCopy) string {
	text, isBehind := cmp.Or(copyStatuses[c.Status], "unknown"), c.Status == nodev1.StateCopy_STATUS_BEHIND
	switch lag := report.Duration(time.Duration(c.BehindNanos)); {
	case c.BehindNanos > 0 && isBehind:
		text += " by " + lag
	case c.BehindNanos > 0:
		text += ", behind by " + lag
	}
	switch size := report.Bytes(int64(c.BehindBytes)); {
	case c.BehindBytes > 0 && isBehind:
		text += " by " + size
	case c.BehindBytes > 0:
		text += ", up to " + size + " to send"
	}
	if reason, _, _ := strings.Cut(c.Reason, "\n"); reason != "" {
		text += ": " + overview.Plain(reason)
	}
	return text
}
