package actors

import "github.com/flyball-stream/flyball/dataflow/failpoint"

// Rare branches of a job in a cluster.
var (
	unconfirmedPoint   = failpoint.New("actors.delete-unconfirmed")
	lateConfirmPoint   = failpoint.New("actors.confirm-restored")
	fromReplicaPoint   = failpoint.New("actors.restore-from-replica")
	yieldPoint         = failpoint.New("actors.yield-leadership")
	skipDamagedPoint   = failpoint.New("actors.skip-damaged")
	copySavepointPoint = failpoint.New("actors.copy-savepoint")
)
