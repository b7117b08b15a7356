package message

// A request to a host for a row of a served table, and its answer.
type (
	// ReadRow asks a task for the committed row of a key. The answer is Row.
	ReadRow struct {
		Task int // the number of the task that should own the key
		Step string
		Key  []byte // encoded
		Hash uint64
	}
	// Row has an encoded row, as a checkpoint has it.
	Row struct {
		IsAnswered bool // false if the task does not have the committed state of the key now
		Checkpoint uint64
		Found      bool
		Data       []byte
	}
)
