package restore

// A Change says what a start does with a step.
type Change struct {
	Step   string
	Action Action
	Why    string // "" for a step that has not changed
}

// An Action is the kind of a [Change].
type Action string

// The actions.
const (
	Keep   Action = "keep"   // the step goes on, with its state if it has any
	Add    Action = "add"    // it is new, and gets only what comes from now on
	Fill   Action = "fill"   // it starts empty, and gets the stored rows of its tables
	Reset  Action = "reset"  // it loses state, which nothing rebuilds
	Remove Action = "remove" // the flow no longer has it, and its state is dropped
	Refuse Action = "refuse" // the flow does not start
)
