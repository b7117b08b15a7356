package outbox

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
)

// A segment is an object with messages of a backlog. It never changes, and is deleted when all of them are sent.
type segment struct {
	writer string
	number int
	size   int
	unsent int
}

func (s *segment) name() string { return fmt.Sprintf("%s-%x", s.writer, s.number) }

// A segmentRun names the segments of a writer with the numbers in [From, To).
type segmentRun struct {
	Writer   string
	From, To int
}

func runsOf(segments []*segment) (runs []segmentRun) {
	for _, s := range segments {
		if n := len(runs); n > 0 && runs[n-1].Writer == s.writer && runs[n-1].To == s.number {
			runs[n-1].To++
		} else {
			runs = append(runs, segmentRun{s.writer, s.number, s.number + 1})
		}
	}
	return runs
}

// A backlogToken describes a backlog in a checkpoint.
//
// It is backlogMagic followed by parts, each after its length: the exported fields as JSON, then the messages.
type backlogToken struct {
	Position  position
	Next      uint64       // number of the first message of the checkpoint's own pieces
	Segments  []segmentRun `json:",omitempty"`
	IsWhole   bool         `json:",omitempty"` // it also has the messages of the segments
	IsOverdue bool         `json:",omitempty"`

	messages []byte // encoded
}

// backlogMagic differs from tokenMagic, so that releases without a backlog refuse the token.
const backlogMagic = "outbox backlog 1\n"

func isBacklogToken(token []byte) bool { return bytes.HasPrefix(token, []byte(backlogMagic)) }

func (t *backlogToken) encode(messages []*message) []byte {
	fields, _ := json.Marshal(t) // it has only strings and numbers
	return appendMessages(appendPart([]byte(backlogMagic), nil, fields), messages)
}

func parseBacklogToken(token []byte) (*backlogToken, error) {
	parts := token[len(backlogMagic):]
	if len(parts) == 0 || !isFramed(parts) {
		return nil, errToken
	}
	end := lengthBytes + int(binary.LittleEndian.Uint32(parts))
	t := &backlogToken{messages: parts[end:]}
	if json.Unmarshal(parts[lengthBytes:end], t) != nil {
		return nil, errToken
	}
	return t, nil
}

func (t *backlogToken) segments() (all []*segment) {
	for _, run := range t.Segments {
		for n := run.From; n < run.To; n++ {
			all = append(all, &segment{writer: run.Writer, number: n})
		}
	}
	return all
}

// Encoded messages are parts that begin with one of these bytes.
const (
	originPart  = 'o' // JSON, for the messages that follow
	messagePart = 'm' // number, lane and data

	messageHead = 1 + 8 + 4
)

func appendPart(dst, head, data []byte) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(head)+len(data)))
	return append(append(dst, head...), data...)
}

func appendMessages(dst []byte, messages []*message) []byte {
	dst = slices.Grow(dst, sizeOf(messages))
	var last *origin
	for _, m := range messages {
		if m.origin != last {
			fields, _ := json.Marshal(m.origin) // its time is from the clock
			dst, last = appendPart(dst, []byte{originPart}, fields), m.origin
		}
		head := [messageHead]byte{messagePart}
		binary.LittleEndian.PutUint64(head[1:], m.seq)
		binary.LittleEndian.PutUint32(head[9:], m.lane)
		dst = appendPart(dst, head[:], m.data)
	}
	return dst
}

// parseMessages returns the messages that are unsent at a position. They share no memory with data.
func parseMessages(data []byte, at *position) (messages []*message, err error) {
	if !isFramed(data) {
		return nil, errToken
	}
	var from *origin
	var unpaid int
	for _, part := range (Records{data}).All() {
		switch {
		case len(part) > 0 && part[0] == originPart:
			from, unpaid = new(origin), originBytes
			if json.Unmarshal(part[1:], from) != nil {
				return nil, errToken
			}
		case len(part) >= messageHead && part[0] == messagePart && from != nil:
			m := &message{seq: binary.LittleEndian.Uint64(part[1:]), lane: binary.LittleEndian.Uint32(part[9:])}
			if !at.isSent(m) {
				m.origin, m.data = from, bytes.Clone(part[messageHead:])
				m.size, unpaid = len(m.data)+messageBytes+unpaid, 0
				messages = append(messages, m)
			}
		default:
			return nil, errToken
		}
	}
	return messages, nil
}

func sizeOf(messages []*message) (size int) {
	for _, m := range messages {
		size += m.size
	}
	return size
}

// sortMessages orders messages by their numbers. Of two with the same number it keeps the first.
func sortMessages(all []*message) []*message {
	slices.SortStableFunc(all, func(a, b *message) int { return cmp.Compare(a.seq, b.seq) })
	return slices.CompactFunc(all, func(a, b *message) bool { return a.seq == b.seq })
}
