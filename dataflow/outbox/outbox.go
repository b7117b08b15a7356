package outbox

import (
	"context"
	"encoding/binary"
	"fmt"
	"iter"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Destination is a service that takes the records of an outbox.
//
// The engine finds its optional interfaces, such as [operator.Starter], [operator.Claimer] and [operator.GroupMember].
// Only a Claimer can refuse a restart from an older checkpoint, after which records come again under new IDs.
type Destination interface {
	// Send delivers the records of a durable checkpoint, on the host that leads the flow. It should wait while the
	// service is away, and report that with [operator.Site.Wait]. It passes records that the service refuses to
	// [operator.Site.Refuse]. Any error ends the attempt, and the next one repeats the call.
	//
	// There is one batch, unless the destination is an [operator.GroupMember]. A batch may have no pieces.
	Send(ctx context.Context, checkpoint uint64, batches []Batch) error
}

// A Headed is a [Destination] that needs to know how records were encoded, because another version of the flow may
// have done that.
type Headed interface {
	// Header returns the Header of all pieces of the attempt. It is called after Start.
	Header() []byte
}

// A Batch has the records that one sink has written for a checkpoint.
type Batch struct {
	To Destination
	// Pieces has the records of each subtask in order. All records of a key are from one subtask, if the stream is
	// keyed by it.
	Pieces []Piece
	// Previous is as in [operator.Output].
	Previous uint64
	// Fill is as in [operator.Output]. A batch of a fill is sent even if no sink has pieces.
	Fill operator.Fill
	// Superseded is as in [operator.Output].
	Superseded operator.Fill
	// IsHeld is as in [operator.Output].
	IsHeld bool
	// Verify is as in [operator.Output].
	Verify func(ctx context.Context, at operator.Primary) (isSettled bool, err error)
	// Progress was saved for these pieces by an earlier call of Send, or is nil. It may be older than the last save.
	Progress []byte

	files *files // nil if the destination is a Store
}

// SaveProgress stores how much of the batch has been delivered, in an encoding of the destination's choice, so that a
// repeated call of Send can skip that. It syncs a file, so call it about once a second, and before Send returns an
// error. Calls must not overlap. It does nothing for a [Store], which keeps its own progress.
func (b Batch) SaveProgress(progress []byte) error {
	if b.files == nil || len(b.Pieces) == 0 {
		return nil
	}
	return b.files.setProgress(append(progressPrefix(b.Pieces), progress...))
}

// progressPrefix precedes the progress of pieces. The number of their checkpoint would not do: a run from a bucket may
// use it again.
func progressPrefix(pieces []Piece) []byte { return []byte(pieces[0].ID + "\n") }

// A Piece is a run of records of one subtask: about 1 MiB at most, unless it is one larger record.
type Piece struct {
	// ID is the same whenever the piece is sent, and no other piece of any flow has it. It consists of hexadecimal
	// digits and hyphens. With the index of a record it makes an idempotency key.
	ID string
	// State and Step are those of the [operator.Place] at which the piece was written.
	State, Step string
	// Header is that of a [Headed] destination at that time.
	Header []byte

	data  []byte // nil if the piece was spilled
	store Store
}

// Peek returns a piece with the State, Step and Header of a token, and no records. It is for a destination that is an
// [operator.Checker]. For the backlog of a [QueuedSink] these are empty.
func Peek(token []byte) (Piece, error) {
	if isBacklogToken(token) {
		return Piece{data: []byte{}}, nil
	}
	x, err := parseToken(token)
	if err != nil {
		return Piece{}, err
	}
	return Piece{State: x.State, Step: x.Step, Header: x.Header, data: []byte{}}, nil
}

// Load returns the records of the piece. It may read them from a disk, so keep only a few pieces at a time.
func (p Piece) Load(ctx context.Context) (Records, error) {
	if p.data != nil {
		return Records{p.data}, nil
	}
	data, err := loadSpilled(ctx, p.store, p.ID)
	if err != nil {
		return Records{}, fmt.Errorf("read piece %s of the outbox: %w", p.ID, err)
	}
	return Records{data}, nil
}

// Records are the encoded records of a [Piece].
type Records struct{ data []byte } // each record follows its length

const lengthBytes = 4

// Size returns the bytes that the records take in their piece, which is a little more than their sum.
func (r Records) Size() int { return len(r.data) }

// All yields the index and the bytes of each record. The caller may keep the bytes, but not change them.
func (r Records) All() iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for i, data := 0, r.data; len(data) > 0; i++ {
			end := lengthBytes + int(binary.LittleEndian.Uint32(data))
			if !yield(i, data[lengthBytes:end:end]) {
				return
			}
			data = data[end:]
		}
	}
}

// Sink returns a sink that sends its records to a destination.
//
// Encode appends a record to dst. All subtasks call it at the same time, after the destination has started. If it
// returns an error, the record goes to the flow's policy; see [dataflow.OnRefused].
func Sink[T any](to Destination, encode func(dst []byte, record *T) ([]byte, error)) dataflow.Sink[T] {
	return typedSink[T]{newSink(to, encode)}
}

func newSink[T any](to Destination, encode func(dst []byte, record *T) ([]byte, error)) *sink {
	return &sink{
		to:     to,
		encode: func(dst []byte, record unsafe.Pointer) ([]byte, error) { return encode(dst, (*T)(record)) },
		value:  func(record unsafe.Pointer) any { return *(*T)(record) },
	}
}

type typedSink[T any] struct{ sinkMethods }

// sinkMethods are the methods of a sink that do not show the type of its records.
type sinkMethods interface {
	Delivery() operator.Delivery
	Recover(ctx context.Context, r operator.Recovery) error
	Commit(ctx context.Context, token []byte) error
	open(p operator.Place) *writer
}

func (s typedSink[T]) Unwrap() any { return s.sinkMethods }

func (s typedSink[T]) Open(_ context.Context, p operator.Place) (dataflow.Writer[T], error) {
	return typedWriter[T]{s.open(p)}, nil
}

type typedWriter[T any] struct{ *writer }

func (w typedWriter[T]) Write(ctx context.Context, b *operator.Records[T]) error {
	for i := range b.Values {
		if err := w.add(ctx, unsafe.Pointer(&b.Values[i])); err != nil {
			return err
		}
	}
	return nil
}
