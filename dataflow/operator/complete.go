package operator

// A Loader is a source of tables whose records do not always add up to a state that the tables have had, for example
// in the middle of a snapshot. The flow then saves its state, and holds back the tables that depend on the source.
//
// The first Read of each reader must return as soon as its offset is known, with or without records.
type Loader interface {
	// TablesAt describes the tables at an offset of a reader, which may be nil. It must be fast and do no I/O, and
	// may be called concurrently with all other methods.
	TablesAt(offset []byte) TableStatus
}

// A TableLoader is a [Loader] with one split, whose tables may be complete while others are not.
//
// It is for the engine and the built-in connectors, and may change in any release.
type TableLoader interface {
	// CompleteAt returns the steps directly behind the source whose records add up to a complete table at an offset.
	// It is called like TablesAt.
	CompleteAt(offset []byte) (steps []string)
}

// A TableStatus says whether the tables of a [Loader] are complete. The zero value means that they are.
type TableStatus struct {
	IsLoading bool
	// BadRows are rows that the reader has left out, and that have not been corrected or deleted since.
	BadRows BadRows
}

// BadRows are the rows of a table for which there is no result.
type BadRows struct {
	Count int
	// Example is the error of one of them, with a remedy. It is nil if Count is 0.
	Example error
}

// An Auditor is an operator whose input may have rows that fail, and that a later record takes back. Its step must
// have keyed inputs.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Auditor interface {
	// Audit returns the rows that fail now. It is called before Barrier and Finish, if the input is complete.
	Audit() BadRows
}

// A Deferrer is an operator that can store its input during a load, and process it later in a cheaper order.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Deferrer interface {
	// Defer says whether it may do so from now on, because all results that depend on it are held back.
	Defer(may bool)
	// CatchUp processes a part of the stored input. Unless the operator may defer, it is called before Barrier and
	// Finish until it returns false.
	CatchUp(out Outbox) (more bool, err error)
}

// FirstLoad is the ID of the [Fill] by which a sink gets the first result of a new flow. The sink gets no rows before
// its last checkpoint.
const FirstLoad = 2
