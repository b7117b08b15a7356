package operator

// A Replayer is an operator that stores a table, and emits its updates to subtasks that keep copies of it. Replay emits
// the rows of all its key groups. It is called before the first record, and again when a subtask with a copy has
// joined. The other subtasks get these rows, too, and must not be changed by them.
type Replayer interface {
	Replay(out Outbox) error
}
