package http

import (
	"encoding/binary"
	"encoding/json"
	"iter"
	"net/http"
)

// A layout divides records into requests. A checkpoint stores it with its records, so that an idempotency key stands
// for the same request even if the options have changed since.
type layout struct {
	Lanes    int // each sends one request at a time; the hash of a key selects its lane
	Batch    int
	IsArray  bool
	IsLines  bool `json:",omitempty"`
	IsRouted bool `json:",omitempty"` // a target precedes the body in each record
}

// An extendedLayout is stored for a layout with lines or routes. Releases that know neither find no lanes in it, and
// refuse the records instead of sending them in another form.
type extendedLayout struct{ Extended *layout }

func (l layout) encode() []byte {
	var stored any = l
	if l.IsLines || l.IsRouted {
		stored = extendedLayout{&l}
	}
	header, _ := json.Marshal(stored) // it has only numbers and booleans
	return header
}

func parseLayout(header []byte) (l layout, ok bool) {
	ok = json.Unmarshal(header, &l) == nil && json.Unmarshal(header, &extendedLayout{&l}) == nil
	return l, ok && l.Lanes > 0 && l.Batch > 0
}

// parseRecord returns the hash of the key and the other parts of an encoded record.
func (l layout) parseRecord(index int, record []byte) (key uint32, r numbered) {
	r = numbered{index: index, body: record[keyBytes:]}
	if l.IsRouted {
		r.target, r.body = cutTarget(r.body)
	}
	return binary.LittleEndian.Uint32(record), r
}

// byLane distributes the encoded records of a piece.
func (l layout) byLane(records iter.Seq2[int, []byte]) [][]numbered {
	lanes := make([][]numbered, l.Lanes)
	for i, record := range records {
		key, r := l.parseRecord(i, record)
		lane := key % uint32(l.Lanes)
		lanes[lane] = append(lanes[lane], r)
	}
	return lanes
}

// requests yields the records of each request.
func (l layout) requests(records []numbered) iter.Seq[[]numbered] {
	return func(yield func([]numbered) bool) {
		for n := 0; len(records) > 0; records = records[n:] {
			t, most := records[0].target, min(l.Batch, len(records))
			if t.method() == http.MethodDelete {
				most = 1
			}
			for n = 1; n < most && records[n].target == t; {
				n++
			}
			if !yield(records[:n]) {
				return
			}
		}
	}
}

// body returns the body of a request, or nil if it has none.
func (l layout) body(records []numbered) (contentType string, body []byte) {
	switch {
	case records[0].target.method() == http.MethodDelete:
		return "", nil
	case l.IsLines:
		for _, r := range records {
			body = append(append(body, r.body...), '\n')
		}
		return "application/x-ndjson", body
	case l.IsArray:
		for _, r := range records {
			body = append(append(body, ','), r.body...)
		}
		body[0] = '['
		return "application/json", append(body, ']')
	}
	return "application/json", records[0].body
}
