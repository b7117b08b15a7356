package simnet

import "sync/atomic"

// Traffic is what a host has sent and what others have sent to it. A message is a write or a datagram.
type Traffic struct{ Messages, Bytes int64 }

// traffic counts the Traffic of a host.
type traffic struct{ messages, bytes atomic.Int64 }

// countMessage counts a message at both of its ends.
func countMessage(from, to *Host, b []byte) {
	for _, h := range []*Host{from, to} {
		h.traffic.messages.Add(1)
		h.traffic.bytes.Add(int64(len(b)))
	}
}

// TakeTraffic returns the traffic of the host since the last call.
func (h *Host) TakeTraffic() Traffic {
	return Traffic{h.traffic.messages.Swap(0), h.traffic.bytes.Swap(0)}
}

// Connections returns the number of connections that the host has open.
func (h *Host) Connections() (n int) {
	for _, c := range h.n.ends() {
		if c.out.from == h {
			n++
		}
	}
	return n
}
