package nats

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

const (
	splitID         = "stream"
	positionVersion = 1
)

// An origin describes a stream at the first start of its source. It is the payload of the only split.
type origin struct {
	Stream  string `json:"stream"`
	Created int64  `json:"created"`
	// Start is the first sequence to read. IsEarliest says that it was only chosen because the stream began there.
	Start      uint64 `json:"start"`
	IsEarliest bool   `json:"earliest,omitempty"`
	// End is the stream's last sequence.
	End uint64 `json:"end"`
}

// isBeginning reports whether nothing has been read since a start at the earliest message.
func (o origin) isBeginning(at position) bool { return o.IsEarliest && at.next == o.Start }

func (o origin) split() operator.Split {
	payload, _ := json.Marshal(o) // it has only strings and numbers
	return operator.Split{ID: splitID, Payload: payload}
}

// A position is the offset of a reader.
type position struct {
	created  int64  // of the stream, in Unix nanoseconds
	next     uint64 // all lower sequences have been read or passed
	last     uint64 // of the latest message that was read, or 0
	lastTime int64  // of that message
	round    uint32 // the latest of a table; see [tableReader]
	filters  string // with which it was reached, between spaces
}

// time returns when the latest message that was read was stored, or the zero time.
func (p position) time() time.Time {
	if p.last == 0 {
		return time.Time{}
	}
	return time.Unix(0, p.lastTime)
}

func (p position) encode() []byte {
	b := append(make([]byte, 0, 48+len(p.filters)), positionVersion)
	for _, n := range [...]uint64{uint64(p.created), p.next, p.last, uint64(p.lastTime), uint64(p.round)} {
		b = binary.AppendUvarint(b, n)
	}
	return append(b, p.filters...)
}

// parsePosition parses a split and its offset, which may be nil.
func parsePosition(split operator.Split, offset []byte) (o origin, p position, err error) {
	if split.ID != splitID || json.Unmarshal(split.Payload, &o) != nil || o.Stream == "" {
		return o, p, errOtherSource()
	}
	if offset == nil {
		return o, position{created: o.Created, next: o.Start}, nil
	}
	if len(offset) == 0 || offset[0] != positionVersion {
		return o, p, errOtherSource()
	}
	rest := offset[1:]
	var numbers [5]uint64
	for i := range numbers {
		n, size := binary.Uvarint(rest)
		if size <= 0 {
			return o, p, errOtherSource()
		}
		numbers[i], rest = n, rest[size:]
	}
	return o, position{
		created: int64(numbers[0]), next: numbers[1], last: numbers[2], lastTime: int64(numbers[3]),
		round: uint32(numbers[4]), filters: string(rest),
	}, nil
}

// addedFilters returns those filters that match more than the position's did.
func (p position) addedFilters(filters []string) (added []string) {
	if len(filters) == 0 {
		filters = []string{">"}
	}
	for _, filter := range filters {
		if !anyCovers(strings.Fields(p.filters), filter) {
			added = append(added, filter)
		}
	}
	return added
}

func errOtherSource() error {
	return operator.Permanent(errors.New("the checkpoint has the position of another kind of source; " +
		remedy.Say(remedy.StartAnew)))
}
