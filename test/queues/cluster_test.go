//go:build linux

package queues

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestClusterFaults is like TestFaults, on the clusters of the brokers. It also logs how soon the flow reads on, which
// should be within 30 seconds. The sources of queues drop repeats if the seed is odd.
func TestClusterFaults(t *testing.T) {
	long.Only(t)
	for _, c := range clusters {
		t.Run(c.name, func(t *testing.T) {
			r := newTrial(t, variant{c, c.queue != nil && *seed%2 == 1})
			faults := r.clusterSchedule()
			r.begin()
			r.nodes.mend(r.oracle)
			r.suffer(faults)
			r.finish(len(faults))
		})
	}
}

var (
	crashPeer     = fault{"crash of a node that the flow uses", func(r *trial) func() { return r.crashPeer }}
	crashLeader   = fault{"crash of the leading node", (*trial).crashLeader}
	changeLeaders = fault{"change of leaders", func(r *trial) func() { return r.changeLeaders }}
	stopNodes     = fault{"restart of all nodes", func(r *trial) func() { return r.restartNodes(broker.Cluster.Stop) }}
	killNodes     = fault{"crash of all nodes", func(r *trial) func() { return r.restartNodes(broker.Cluster.Kill) }}
)

// deliveryLimit is the number of returns after which a quorum queue drops a message by default.
const deliveryLimit = 20

func (r *trial) clusterSchedule() []fault {
	most := 5
	if r.isQuorum {
		most = deliveryLimit + 4
	}
	faults := slices.Concat(
		slices.Repeat([]fault{crashPeer}, 5),
		slices.Repeat([]fault{crashLeader}, 4),
		slices.Repeat([]fault{changeLeaders, kill}, 6),
		[]fault{stopNodes, killNodes, killNodes, killAndScale, killAndScale},
		[]fault{badMessage(1), badMessage(2), badMessage(3), badMessage(most)},
	)
	r.rand.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	return faults
}

// disturb runs a fault of the nodes. They are mended only when the flow has caught up.
func (r *trial) disturb(fault func()) {
	fault()
	r.connect()
	r.mend = func() { r.nodes.mend(r.oracle) }
}

func (r *trial) crashPeer() {
	var used broker.Cluster
	r.await("a connection of the flow", func() (bool, any) {
		used = connectedTo(r.t, r.leader.Pid(), r.nodes.all())
		return len(used) > 0, nil
	})
	r.disturb(func() { r.nodes.crash(r.oracle, used[r.rand.IntN(len(used))]) })
}

func (r *trial) crashLeader() func() {
	leader := r.nodes.leader(r.oracle)
	return func() { r.disturb(func() { r.nodes.crash(r.oracle, leader) }) }
}

func (r *trial) changeLeaders() {
	r.disturb(func() { r.nodes.changeLeaders(r.oracle, func() { r.publish(1 + r.rand.Int64N(40)) }) })
}

func (r *trial) restartNodes(end func(broker.Cluster)) func() {
	return func() {
		r.disturb(func() {
			end(r.nodes.all())
			r.nodes.all().Start()
		})
	}
}

// badMessage returns a fault that ends the flow, and again after each of some restarts. The flow then gets a policy for
// bad records, until it has caught up.
func badMessage(restarts int) fault {
	return fault{fmt.Sprintf("bad message, and %d restarts", restarts), func(r *trial) func() {
		r.settle()
		settled, output := r.published, r.nodes.held(r.oracle, r.Out)
		return func() {
			// A broker may give up one of them, and the other then ends the flow at the remaining restarts.
			first, bad := r.published, 1+restarts/deliveryLimit
			for i := range bad {
				r.send(message{ID: fmt.Sprint("torn-", first, "-", i), Body: []byte(`{"N":`)})
			}
			r.publish(1 + r.rand.Int64N(2*trialWindow))

			r.awaitFailure(first)
			r.awaitHeld(bad)
			if got, want := r.nodes.held(r.oracle, r.Out)-output, int(first-settled); r.queue != nil && got < want {
				r.t.Errorf("sink: got %d of the %d messages before the bad one", got, want)
			}
			for range restarts {
				r.leader = r.start()
				r.awaitFailure(first)
				r.wantFiled(first) // the files of commits since the last checkpoint appear at the next start
			}
			r.awaitHeld(bad)
			r.dropBadMessages()
		}
	}}
}

// awaitFailure waits until the flow has ended on a torn message, which comes before an event.
func (r *trial) awaitFailure(next int64) {
	r.t.Helper()
	p := r.leader
	p.isOver = true
	r.await("the end of the flow", func() (bool, any) {
		hasEnded := p.Ended()
		n, end := r.traced()
		// A quorum queue puts a returned message behind those that were returned earlier.
		if end > next && !r.reorders && !r.isQuorum {
			r.t.Fatalf("the flow has read event %d, behind the bad message", end-1)
		}
		return hasEnded, n
	})
	var got report
	p.Wait(r.t, &got)
	if got.Code != cluster.ExitFailure || !strings.Contains(p.Said(), `{\"N\":`) {
		r.t.Fatalf("the flow has ended with the code %d, want a failure that quotes the bad message", got.Code)
	}
}

// wantFiled checks that the files have the events before a bad message. The source that reads by sequence does not
// commit before it ends the flow, since it can read them again.
func (r *trial) wantFiled(end int64) {
	r.t.Helper()
	r.update()
	for n := range end {
		if r.queue != nil && !r.filed[n] {
			r.t.Fatalf("files: event %d is missing, which is %d before the bad message", n, end-n)
		}
	}
}

// dropBadMessages starts the flow with a policy for bad records, and takes that away when it has caught up.
func (r *trial) dropBadMessages() {
	r.spec.Reading.Drops = true
	r.leader = r.start()
	r.mend = func() {
		r.settle()
		r.spec.Reading.Drops = false
		r.restart(syscall.SIGTERM, false)()
	}
}

// settle waits until all events are in the files and acknowledged.
func (r *trial) settle() {
	r.t.Helper()
	r.awaitFiled()
	r.awaitHeld(0)
}

// awaitHeld waits until the unacknowledged messages are the events that have not entered the flow, and at least one of
// some bad messages. The bare client may have published some of them twice.
func (r *trial) awaitHeld(bad int) {
	r.t.Helper()
	if r.queue == nil { // the source acknowledges nothing
		return
	}
	r.traced()
	good := int(r.published) - len(r.hasEntered)
	least, want := good+min(1, bad), good+bad
	r.await(fmt.Sprint(want, " unacknowledged messages"), func() (bool, any) {
		n := r.nodes.held(r.oracle, r.In)
		if n < least {
			r.t.Fatalf("the broker has only %d of the %d messages that the flow has not committed", n, least)
		}
		return n <= want || want > 0 && n <= want+r.resent, n
	})
	if want == 0 {
		r.resent = 0
	}
}
