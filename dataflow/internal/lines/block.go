package lines

import (
	"bytes"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A BlockDecoder is a [Decoder] that also decodes many lines in one call; see [plaintext.CSVDecoder.DecodeBlock].
//
// Invariant: each line that it takes is one line for the Scanner, and one record for Decode, the same one. So only the
// speed of a Reader depends on where its blocks begin and end.
type BlockDecoder interface {
	DecodeBlock(block []byte, records unsafe.Pointer, room int) (n, used int)
}

// A blockIntake is an Intake that takes many records in one call.
type blockIntake interface {
	Len() int
	Room() int
	Bytes() int
	Take(n int)
}

// blocks is the state with which a Reader decodes blocks.
type blocks struct {
	decoder BlockDecoder // nil if all lines are decoded one by one
	pause   int          // bytes that are decoded line by line after the latest block
	left    int          // the rest of them

	taker  blockIntake // set while it takes the records of a block
	passed int         // the Len of taker that the Scanner has reached
}

// A block costs more than it saves if it has few lines, or if the decoder leaves most of it. A pause follows such a
// block, and doubles with each further one.
const (
	minLines           = 4
	minPause, maxPause = plaintext.BlockBytes / 8, 64 * plaintext.BlockBytes
)

// addBlock adds the records of the next lines to an intake, as far as the BlockDecoder takes them. It returns the size
// of these lines, which is at most the given one, and whether they were a whole block.
func (r *Reader) addBlock(to Intake, size int) (used int, isWhole bool) {
	in, b := to.(blockIntake), &r.blocks
	free := (operator.BatchBytes - in.Bytes()) / 2 // for the records, and as much for their strings
	block := r.Scanner.WholeLines(int(min(int64(min(size, free, plaintext.BlockBytes)), r.End-r.Scanner.Pos)))
	room := min(bytes.Count(block, []byte{'\n'}), in.Room(), free/max(1, r.Add.RecordBytes))
	b.pause = min(max(minPause, 2*b.pause), maxPause)
	b.left = b.pause
	if room < minLines {
		return 0, false
	}
	n, used := b.decoder.DecodeBlock(block, r.Add.Slots(to, room), room)
	if n == room || used >= len(block)/2 {
		b.pause, b.left = 0, 0
	}

	end := text.Mark{Pos: r.Scanner.Pos + int64(used), Line: r.Scanner.Line + int64(n)}
	b.taker, b.passed = in, in.Len()
	in.Take(n)
	b.taker = nil
	if r.Scanner.Pos < end.Pos {
		r.Raw = r.Scanner.SkipTo(end)
	}
	return used, used == len(block)
}

// scanTaken moves the Scanner to the line of a block whose record the intake is taking. The intake asks for its place
// if it refuses the event time.
func (r *Reader) scanTaken() {
	for b := &r.blocks; b.taker != nil && b.passed < b.taker.Len(); b.passed++ {
		r.Raw, _, _ = r.Scanner.Next() // see the invariant of BlockDecoder
	}
}
