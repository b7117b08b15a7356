package outbox

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A transaction has the records that a subtask has written between two barriers.
//
// Its token is tokenMagic followed by parts, each after its length: the exported fields as JSON, then the pieces.
type transaction struct {
	State, Step string
	Generation  uint64
	Subtask     int
	Salt        uint32 // random for each writer, because a copy of a state directory repeats the generations
	Number      uint64 // among the transactions of the writer
	Header      []byte
	Spilled     int // pieces in the store

	pieces [][]byte    // those after the spilled ones
	token  []byte      // has replaced the pieces after Persist
	spare  chan []byte // takes their memory back to the writer
}

const tokenMagic = "outbox 1\n"

// attemptID begins the IDs of all pieces of a step in an attempt. Those of later attempts sort after them.
func attemptID(state, step string, generation uint64) string {
	return fmt.Sprintf("%s%016x", stepID(state, step), generation)
}

// stepID begins the IDs of all attempts of a step.
func stepID(state, step string) string {
	sum := sha256.Sum256([]byte(state + "/" + step))
	return fmt.Sprintf("%x-", sum[:8])
}

func (x *transaction) id() string {
	return fmt.Sprintf("%s-%x-%x-%x", attemptID(x.State, x.Step, x.Generation), x.Salt, x.Subtask, x.Number)
}

func (x *transaction) pieceID(i int) string { return fmt.Sprintf("%s-%x", x.id(), i) }

func (x *transaction) appendPieces(pieces []Piece, store Store) []Piece {
	for i := range x.Spilled + len(x.pieces) {
		p := Piece{ID: x.pieceID(i), State: x.State, Step: x.Step, Header: x.Header, store: store}
		if i >= x.Spilled {
			p.data = x.pieces[i-x.Spilled]
		}
		pieces = append(pieces, p)
	}
	return pieces
}

// Persist returns the token. It needs no service, so a checkpoint becomes durable during an outage, too.
func (x *transaction) Persist(context.Context) ([]byte, error) {
	if x.token != nil {
		return x.token, nil
	}
	fields, _ := json.Marshal(x) // it has only strings, bytes and numbers
	parts := [][]byte{[]byte(tokenMagic)}
	for _, part := range append([][]byte{fields}, x.pieces...) {
		parts = append(parts, binary.LittleEndian.AppendUint32(nil, uint32(len(part))), part)
	}
	x.token = bytes.Join(parts, nil)

	for _, piece := range x.pieces {
		if cap(piece) > mostLimit/4 { // it had a large record
			continue
		}
		select {
		case x.spare <- piece[:0]:
		default:
		}
	}
	x.pieces = nil
	return x.token, nil
}

var errToken = remedy.Error("the checkpoint has output of another kind of sink; stop the earlier version of the flow " +
	"in order, give the step another name, and start once with -drop-state")

func parseToken(token []byte) (*transaction, error) {
	parts, ok := bytes.CutPrefix(token, []byte(tokenMagic))
	if !ok || len(parts) == 0 || !isFramed(parts) {
		return nil, errToken
	}
	x := new(transaction)
	for i, part := range (Records{parts}).All() {
		if i > 0 {
			x.pieces = append(x.pieces, part)
		} else if json.Unmarshal(part, x) != nil {
			return nil, errToken
		}
	}
	return x, nil
}

// isFramed reports whether data consists of parts that follow their lengths.
func isFramed(data []byte) bool {
	for len(data) >= lengthBytes {
		size := uint64(binary.LittleEndian.Uint32(data))
		if size > uint64(len(data)-lengthBytes) {
			return false
		}
		data = data[lengthBytes+size:]
	}
	return len(data) == 0
}
