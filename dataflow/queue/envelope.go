package queue

import (
	"encoding/binary"
	"time"
)

// envelopeVersion is the header of the pieces in a sink's outbox.
const envelopeVersion = "queue 1"

// appendEnvelope appends what precedes the body of a record in the outbox: its time, its topic, and its headers after
// their number. Numbers are varints, and strings follow their lengths.
//
//go:noinline
func appendEnvelope(dst []byte, m *Outgoing) []byte {
	dst = appendString(binary.AppendUvarint(dst, uint64(m.Time.UnixMilli())), m.Topic)
	dst = binary.AppendUvarint(dst, uint64(len(m.Header)))
	for name, value := range m.Header {
		dst = appendString(appendString(dst, name), value)
	}
	return dst
}

func appendString(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// parseRecord returns the message of a record in the outbox, without its ID.
func parseRecord(record []byte) (m Outgoing, ok bool) {
	ok = true
	number := func() uint64 {
		v, n := binary.Uvarint(record)
		ok, record = ok && n > 0, record[max(n, 0):]
		return v
	}
	text := func() (s string) {
		n := number()
		if ok = ok && n <= uint64(len(record)); ok {
			s, record = string(record[:n]), record[n:]
		}
		return s
	}
	m.Time, m.Topic = time.UnixMilli(int64(number())), text()
	for n := number(); n > 0 && ok; n-- {
		if m.Header == nil {
			m.Header = map[string]string{}
		}
		name := text()
		m.Header[name] = text()
	}
	m.Body = record
	return m, ok
}
