//go:build linux

package queues

import (
	"flag"
	"hash/fnv"
	"math/rand/v2"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
)

var seed = flag.Uint64("seed", 1, "chooses the faults of TestFaults and TestClusterFaults")

// trialWindow is the most unacknowledged messages, and so the most that one fault may repeat.
const trialWindow = 500

// A fault strikes while messages are in flight. Its preparation comes before these.
type fault struct {
	name    string
	prepare func(*trial) (strike func())
}

var (
	kill         = fault{"kill", func(r *trial) func() { return r.restart(syscall.SIGKILL, false) }}
	stopAndScale = fault{"stop, and another scale", func(r *trial) func() { return r.restart(syscall.SIGTERM, true) }}
	killAndScale = fault{"kill, and another scale", func(r *trial) func() { return r.restart(syscall.SIGKILL, true) }}
	rescale      = fault{"live rescale", func(r *trial) func() { return r.rescale }}
	stopServer   = fault{"restart of the server", func(r *trial) func() { return r.restartServer(false) }}
	killServer   = fault{"crash of the server", func(r *trial) func() { return r.restartServer(!r.needsStop) }}
	stall        = fault{"stall beyond the lease", func(r *trial) func() { return r.stall }}

	handOver    = fault{"handover", func(r *trial) func() { return r.handOver(syscall.SIGTERM) }}
	killLeader  = fault{"kill of the leader", func(r *trial) func() { return r.handOver(syscall.SIGKILL) }}
	stallLeader = fault{"stall of the leader", (*trial).stallLeader}
)

// schedule returns the faults of one process with a state directory, and those of replicas with a bucket.
func (r *trial) schedule() (alone, replicas []fault) {
	if !long.All() {
		others := []fault{rescale, stopAndScale}
		if r.server != nil {
			others = []fault{killServer}
		}
		return []fault{kill, others[r.rand.IntN(len(others))]}, []fault{handOver}
	}
	stopAgain, killAgain := stopServer, killServer
	if r.startsSlowly {
		stopAgain, killAgain = stopAndScale, kill
	}
	alone = []fault{
		kill, kill, kill, kill, kill, stopAndScale, killAndScale, killAndScale, rescale, rescale, rescale,
		stopServer, stopAgain, killServer, killAgain, stall, stall,
	}
	replicas = []fault{
		handOver, handOver, handOver, handOver, killLeader, killLeader, killLeader, stallLeader, stallLeader, stallLeader,
		rescale, stopAgain, killAgain,
	}
	for _, faults := range [][]fault{alone, replicas} {
		r.rand.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	}
	return alone, replicas
}

// A variant is a connector with or without [queue.Deduplicate].
type variant struct {
	*connector
	deduplicates bool
}

func (v variant) String() string {
	if v.deduplicates {
		return v.name + "-deduplicated"
	}
	return v.name
}

// TestFaults runs the flow count through faults. Nothing may be lost or late, and only what is stated may repeat.
func TestFaults(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	var variants []variant
	for _, c := range connectors {
		if c.queue == nil || long.All() {
			variants = append(variants, variant{c, false})
		}
		if c.queue != nil {
			variants = append(variants, variant{c, true})
		}
	}
	together(t, variants, func(t *testing.T, v variant) {
		r := newTrial(t, v)
		alone, replicas := r.schedule()
		r.begin()
		r.suffer(alone)
		r.useBucket()
		r.suffer(replicas)
		r.finish(len(alone) + len(replicas))
	})
}

func newTrial(t *testing.T, v variant) *trial {
	name := fnv.New64a()
	name.Write([]byte(v.String()))
	r := &trial{
		t: t, ledger: newLedger(t), rand: rand.New(rand.NewPCG(*seed, name.Sum64())), state: t.TempDir(), parallelism: 2,
	}
	switch {
	case v.startNodes != nil:
		r.nodes = v.startNodes(t)
		r.oracle = newOracle(t, v.connector, r.nodes.address())
	case v.startsSlowly && !long.All():
		r.oracle = newOracle(t, v.connector, broker.Shared(t, v.kind))
	default:
		r.server = broker.Start(t, v.kind)
		r.oracle = newOracle(t, v.connector, r.server.Address)
	}
	r.shortenLease()
	r.spec = child{Place: r.place, Reading: reading{Window: trialWindow, Deduplicates: v.deduplicates}, Dir: r.dir}
	t.Cleanup(r.cleanUp)
	return r
}

// suffer causes faults. After each, the flow must catch up.
func (r *trial) suffer(faults []fault) {
	for _, f := range faults {
		strike := f.prepare(r)
		inFlight, began := r.load(), time.Now()
		r.t.Logf("%s at event %d, with %d in flight", f.name, r.published, inFlight)
		strike()
		recovery := r.awaitReading().Round(100 * time.Millisecond)
		r.slowest = max(r.slowest, recovery)
		r.catchUp()
		r.t.Logf("    read on %v after the broker served, and caught up %v after the fault began",
			recovery, time.Since(began).Round(100*time.Millisecond))
		if r.mend != nil {
			r.mend()
			r.mend = nil
		}
	}
}

// finish stops the flow, and checks all its output.
func (r *trial) finish(faults int) {
	end := r.published - r.published%windowEvents + windowEvents
	r.await("the last window", func() (bool, any) {
		if r.published < end+3000 {
			r.publish(windowEvents)
		}
		r.update()
		isClosed := len(r.windows) > 0 && r.windows[len(r.windows)-1].Start.UnixMilli() > end
		return isClosed, len(r.windows)
	})
	r.awaitFiled()
	r.end(r.leader, syscall.SIGTERM)
	r.update()

	repeats := r.checkResults(r.published, !r.reorders)
	if r.spec.isExact() && repeats > 0 || repeats > int64(faults)*trialWindow {
		r.t.Errorf("files: %d events are repeated after %d faults", repeats, faults)
	}
	r.checkWindows(end, r.spec.isExact())
	republished := r.checkOutput(r.output())
	if _, ok := r.target(r.place).(queue.Deduplicator); ok && republished > 0 {
		r.t.Errorf("sink: %d messages are repeated", republished)
	}
	traced, _ := r.traced()
	r.t.Logf("%s: %d faults, %d events, none lost; %d processed again, %d repeated in files, %d by the sink; "+
		"read on within %v", r.t.Name(), faults, r.published, traced-r.published, repeats, republished, r.slowest)
}

func (r *trial) otherScale() int { return 1 + (r.parallelism+r.rand.IntN(2))%3 }

func (r *trial) restart(signal syscall.Signal, rescales bool) func() {
	return func() {
		r.end(r.leader, signal)
		if rescales {
			r.parallelism = r.otherScale()
		}
		r.leader = r.start()
	}
}

func (r *trial) rescale() {
	r.parallelism = r.otherScale()
	if text, ok := r.command("rescale", "-http", r.leader.http, strconv.Itoa(r.parallelism)); !ok {
		r.t.Fatalf("rescale: %s", text)
	}
}

func (r *trial) restartServer(isCrash bool) func() {
	return func() {
		if isCrash {
			r.server.Kill()
		} else {
			r.server.Stop()
		}
		r.server.Start()
		r.connect()
	}
}

// stall freezes the process until the broker has given it up.
func (r *trial) stall() {
	r.signal(r.leader, syscall.SIGSTOP)
	r.publish(100)
	time.Sleep(r.lease + 2*time.Second)
	r.signal(r.leader, syscall.SIGCONT)
}

func (r *trial) handOver(signal syscall.Signal) func() {
	next := r.standBy()
	return func() {
		r.end(r.leader, signal)
		r.leader = next
	}
}

// stallLeader freezes the leader until a standby has taken over. The old leader wakes up amid new messages, with its
// old connections and commits.
func (r *trial) stallLeader() func() {
	next := r.standBy()
	return func() {
		old := r.leader
		r.signal(old, syscall.SIGSTOP)
		r.leader = next
		r.publish(1)
		r.catchUp()
		r.load()
		r.signal(old, syscall.SIGCONT)
		r.publish(trialWindow)
		r.await("the old leader to stand by", func() (bool, any) { return r.standsBy(old), nil })
		r.end(old, syscall.SIGTERM)
	}
}
