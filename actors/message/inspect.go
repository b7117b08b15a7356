package message

import (
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Tap identifies a tap. Keys are text, as [peek.Keys] parses it.
type Tap struct {
	ID, Step  string
	Key, Text string
	HasKey    bool
}

// A DropKind says why a record was dropped.
type DropKind int

// The kinds, with the numbers that the node API has.
const (
	Late DropKind = 1 + iota
	Unreadable
	Refused
)

// Requests to a host for records and state, and their answers.
type (
	// ReadTap opens or renews a tap. The answer is TapSample.
	ReadTap struct {
		Tap
		Hosts int // that share the rate of the tap
	}
	// TapSample has what a tap has collected since it was last read.
	TapSample struct {
		WasOpen bool
		Records []Tapped
		// Of the records that have passed, some are selected by their key, and some of these are examined for the text.
		Passed, Selected, Examined uint64
	}
	// Tapped is a record that has passed a tap.
	Tapped struct {
		peek.Record
		Time    operator.Timestamp
		Subtask int
	}

	// ListDropped asks for the latest dropped records of a step, or of all steps. The answer is DroppedList.
	ListDropped struct{ Step string }
	// DroppedList has dropped records.
	DroppedList struct{ Records []Dropped }
	// Dropped is a record that a step has dropped or set aside.
	Dropped struct {
		peek.Record
		Step           string
		Kind           DropKind
		Time           operator.Timestamp
		Subtask        int // -1 if a sink's service has refused the record
		Reason, Origin string
		IsDiverted     bool // another step has got it
	}

	// ReadState asks for the state of a key, or for a listing of keys. The answer is KeyState.
	ReadState struct {
		Step   string
		Hash   uint64 // of the key, or at which the listing begins
		Key    string
		IsList bool
		Page   peek.Page // a listing has only its limit
	}
	// KeyState is the answer of the task that has the key group of the hash.
	KeyState struct {
		IsAnswered bool
		Busy       string // if not, the task that has had no time, and what it does; otherwise ""
		Tables     []peek.Table
		Listing    peek.Listing
		Subtask    int
		Host       string
		Watermark  operator.Timestamp
	}
)

// Read sets the tables or the listing of an answer. The backend is that of the step, and owns the key group of the
// hash.
func (q *ReadState) Read(b *state.Backend, keys *peek.Keys, a *KeyState) (err error) {
	if q.IsList {
		a.Listing, err = keys.List(b, q.Hash, q.Page.Limit)
		return err
	}
	key, err := keys.Parse(q.Key)
	if err == nil {
		a.Tables, err = key.State(b, q.Page)
	}
	return err
}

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
		IsPartial  bool // that is because the table has no complete rows yet
		Checkpoint uint64
		Found      bool
		Data       []byte
	}
)
