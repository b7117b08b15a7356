//go:build system

package stack

import (
	"bytes"
	"math/rand/v2"
	"time"

	"google.golang.org/protobuf/proto"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	"github.com/flyball-stream/flyball/test/kit/simnet"
)

// A machine is one life of a process.
type machine = simnet.Host

// held is the delay of a way on which nothing arrives.
const held = -1

// newNetwork returns a network with a little jitter, which loses one datagram in ten.
func (w *world) newNetwork(seed uint64) *simnet.Network {
	random := rand.New(rand.NewPCG(seed, 1))
	return &simnet.Network{
		Latency: func() time.Duration { return time.Duration(50_000 + random.IntN(200_000)) },
		Loses:   func() bool { return random.IntN(10) == 0 },
		Tap:     w.tap,
	}
}

// tap passes the point asking, and lets each piece of a copy take the time of its keeper's disk.
func (w *world) tap(from, _ *machine) func([]byte) {
	i, copies := 0, false
	return func(b []byte) {
		if i == 3 && completes(b) {
			w.at(from, asking)
		}
		copies = copies || i == 1 && bytes.Contains(b, []byte("replica")) // the hello names the service
		for n := 0; copies && n < len(b); n += 64 << 10 {
			<-time.After(time.Duration(w.copyTime.Load()))
		}
		i++
	}
}

// slowCopies sets how long a piece of a copy takes.
func (w *world) slowCopies(d time.Duration) { w.copyTime.Store(int64(d)) }

// completes reports whether bytes are a call by which a node has a checkpoint be complete.
func completes(b []byte) bool {
	var call controlv1.Call
	return proto.Unmarshal(b, &call) == nil && call.Command.GetCompleteCheckpoint() != nil
}
