package operator_test

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A ledger is a sink whose commit is one small request. Its other methods are left out.
type ledger struct{ dataflow.Sink[string] }

// CommitCost lets flows with this sink commit between checkpoints.
func (*ledger) CommitCost() operator.CommitCost { return operator.Cheap }

func ExampleCommitCoster() {
	var sink dataflow.Sink[string] = &ledger{}
	if c, ok := operator.As[operator.CommitCoster](sink); ok && c.CommitCost() == operator.Cheap {
		fmt.Println("waiting output starts a commit")
	}
	// Output: waiting output starts a commit
}
