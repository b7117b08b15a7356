package queue

import (
	"bytes"
	"maps"
	"slices"
	"testing"
	"time"
)

// TestStoredFormats has the bytes that checkpoints of this release contain.
func TestStoredFormats(t *testing.T) {
	p, err := parsePosition([]byte("\x01\xac\x02\x64\x05\x07\x00\x00\x00\x00\x00\x00\x00"))
	if err != nil || p.taken != 300 || p.takenAt.Unix() != 100 || !slices.Equal(p.letters.order, []letter{{7, 295}}) {
		t.Errorf("got the position %+v, %v", p, err)
	}
	m, ok := parseRecord([]byte("\x05\x01t\x01\x01k\x01vbody"))
	if !ok || m.Time.UnixMilli() != 5 || m.Topic != "t" || m.Header["k"] != "v" || string(m.Body) != "body" {
		t.Errorf("got the message %+v, %t", m, ok)
	}
}

func FuzzPosition(f *testing.F) {
	f.Add([]byte("\x01\xac\x02\x64\x05\x07\x00\x00\x00\x00\x00\x00\x00"))
	f.Add([]byte("\x01\x01"))
	f.Add([]byte("12 3"))
	f.Fuzz(func(t *testing.T, offset []byte) {
		p, err := parsePosition(offset)
		if err != nil {
			return
		}
		again, err := parsePosition(p.encode())
		if err != nil || again.taken != p.taken || !slices.Equal(again.letters.order, p.letters.order) {
			t.Errorf("%+v comes back as %+v, %v", p, again, err)
		}
	})
}

func FuzzEnvelope(f *testing.F) {
	f.Add("topic", "name", "", []byte("\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x00"))
	f.Fuzz(func(t *testing.T, topic, name, value string, body []byte) {
		parseRecord(body) // must not panic
		want := Outgoing{Time: time.UnixMilli(1e12), Topic: topic, Header: map[string]string{name: value}}
		got, ok := parseRecord(append(appendEnvelope(nil, &want), body...))
		if !ok || !got.Time.Equal(want.Time) || got.Topic != topic || !maps.Equal(got.Header, want.Header) ||
			!bytes.Equal(got.Body, body) {
			t.Errorf("got %+v, want %+v with %q", got, want, body)
		}
	})
}
