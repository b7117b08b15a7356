package message

import (
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Subscription names the part that a task has in the feed of a served table. Package feed has the protocol.
type Subscription struct {
	Generation snapshot.Generation
	Task       int // its number
	Step       string
	Feed       uint64 // a random number
}

// An Interest says which changes a feed wants of a task. It replaces one with a lower version.
type Interest struct {
	Version uint64
	IsWhole bool
	Keys    []operator.ServedKey
}

// A Commit has the changes that a commit has made to the rows of one task.
type Commit struct {
	Checkpoint  uint64
	Version     uint64               // of the interest that has selected them
	Whole, Keys []operator.ServedRow // for the two parts of the interest
	IsTooLarge  bool                 // Whole is missing
}

// Requests of a feed to a host, and their answers.
type (
	// Subscribe begins a subscription, and ends any other one to the step of the task. The answer is Subscribed.
	Subscribe struct {
		Subscription
		Limit int // bytes of changes that may wait in the task
	}
	// Subscribed describes the rows of a task.
	Subscribed struct {
		IsAnswered, IsPartial bool // as in [Row]
		Checkpoint            uint64
		Groups                []int // which the task keeps until the subscription ends
	}

	// ReadCommits renews a subscription, and waits a while for commits. The answer is Commits.
	ReadCommits struct {
		Subscription
		Interest
		After uint64 // the task may forget the changes up to this commit
		Limit int    // as in [Subscribe]
	}
	// Commits has the changes of a task up to a checkpoint.
	Commits struct {
		IsAnswered bool // false if the subscription has ended
		Checkpoint uint64
		All        []Commit // those with changes, in order
	}

	// ReadPage asks for the committed row of a key, or for the next rows of the whole table. The answer is Page.
	ReadPage struct {
		Subscription
		Interest
		Key   *operator.ServedKey // may be nil
		From  uint64              // see [operator.Server]
		Limit int
	}
	// A Page has rows as a checkpoint has them.
	Page struct {
		IsAnswered bool // false if the subscription has ended
		Checkpoint uint64
		Rows       []operator.ServedRow
		Next       uint64 // see [operator.Server]
	}
)
