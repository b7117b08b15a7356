package nats

import (
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// marksRemoval reports whether a header says that a key or the messages of a subject are gone.
func marksRemoval(h nats.Header) bool {
	operation := h.Get("KV-Operation")
	return operation == "DEL" || operation == "PURGE" || h.Get(jetstream.MarkerReasonHeader) != ""
}

// isRemoval reports whether a message is only a notice of removal.
func isRemoval(h nats.Header, body []byte) bool { return len(body) == 0 && marksRemoval(h) }

// expires reports whether a message has a TTL of its own.
func expires(h nats.Header) bool {
	ttl := h.Get(jetstream.MsgTTLHeader)
	return ttl != "" && ttl != "never"
}
