package command

import (
	"strings"
	"testing"
	"time"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

func TestReplicationText(t *testing.T) {
	const replica = nodev1.StateCopy_KIND_REPLICA
	r := &nodev1.Replication{Notes: []string{"a note"}, Copies: []*nodev1.StateCopy{
		{Owner: "a", Node: "a", Kind: nodev1.StateCopy_KIND_ORIGINAL, Status: nodev1.StateCopy_STATUS_CURRENT,
			Checkpoint: 9, LogBytes: 4096},
		{Owner: "a", Node: "b", Kind: replica, Status: nodev1.StateCopy_STATUS_BEHIND, Checkpoint: 9, LogBytes: 3072,
			BehindBytes: 1024},
		{Owner: "a", Node: "c", Kind: replica, Status: nodev1.StateCopy_STATUS_REBUILDING, Checkpoint: 4,
			BehindNanos: int64(time.Minute), BehindBytes: 2 << 20},
		{Owner: "a", Kind: nodev1.StateCopy_KIND_SHARED, Status: nodev1.StateCopy_STATUS_DAMAGED,
			Reason: "a\t\x1b[2Jfile\nmore"},
		{Store: "01ABCDEFGHJK", Kind: replica, Status: nodev1.StateCopy_STATUS_MISSING},
		{Kind: nodev1.StateCopy_KIND_BUCKET, Status: 99},
	}}
	want := `STATE OF|COPY|HAS|STATUS
a|original|checkpoint 9 + 4.0 KiB of log|up to date
a|replica on b|checkpoint 9 + 3.0 KiB of log|behind by 1.0 KiB
a|replica on c|checkpoint 4|being rebuilt, behind by 1m, up to 2.0 MiB to send
a|shared directory|-|damaged: a  [2Jfile
unknown node (EFGHJK)|replica|-|missing
the job|checkpoint store|-|unknown
a note
`
	if got := strings.ReplaceAll(replicationText(r), "\t", "|"); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
