//go:build linux

package queues

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/process"
)

// A trial runs the processes of the flow count, while its oracle publishes numbered events.
type trial struct {
	*oracle
	*ledger
	t      *testing.T
	rand   *rand.Rand
	server *broker.Server // nil for a shared one, and for a cluster
	nodes  nodes          // nil for a single server
	spec   child

	state       string
	bucket      string // empty until the flow runs as replicas
	parallelism int
	leader      *replica
	replicas    []*replica // all so far
	published   int64

	mend    func()        // if not nil, ends the current fault when the flow has caught up
	slowest time.Duration // the longest time from the end of a fault until the flow has read a new event
}

// A replica is a process of the flow.
type replica struct {
	*process.Process
	http   string
	isOver bool
}

// start starts a process. The first one has the state directory, and so have all before there is a bucket.
func (r *trial) start() *replica {
	p := &replica{http: port.Reserve(r.t)}
	spec := r.spec
	spec.Args = []string{"-http", p.http, "-parallelism", strconv.Itoa(r.parallelism), "-log-level", "info",
		"-interval", "300ms", "-latency", "200ms", "-stop-timeout", "3m"}
	if r.state != "" {
		spec.Args = append(spec.Args, "-state", r.state)
	}
	if r.bucket != "" {
		spec.Args = append(spec.Args, "-copies-url", "file://"+r.bucket, "-standby")
	}
	p.Process = process.Start(r.t, spec, time.Hour)
	r.replicas = append(r.replicas, p)
	return p
}

// begin starts the first process, and waits until it has subscribed.
func (r *trial) begin() {
	r.t.Helper()
	r.leader = r.start()
	r.publish(1)
	r.await("the first event", func() (bool, any) {
		n, _ := r.traced()
		return n > 0, nil
	})
}

// end ends a process with SIGTERM or SIGKILL.
func (r *trial) end(p *replica, signal syscall.Signal) {
	r.t.Helper()
	r.signal(p, signal)
	p.isOver = true
	var got report
	p.Wait(r.t, &got)
	if got.Code != cluster.ExitOK {
		r.t.Fatalf("the flow has ended with the code %d", got.Code)
	}
}

func (r *trial) signal(p *replica, signal syscall.Signal) {
	r.t.Helper()
	if err := p.Signal(signal); err != nil {
		r.t.Fatal(err)
	}
}

// cleanUp kills the processes that are left, and shows the latest logs after a failure.
func (r *trial) cleanUp() {
	for i, p := range r.replicas {
		if !p.isOver {
			_ = p.Signal(syscall.SIGKILL) // it may have ended
		}
		if said := p.Said(); r.t.Failed() && i >= len(r.replicas)-4 {
			r.t.Logf("process %d:\n%s", i, said[max(0, len(said)-6000):])
		}
	}
}

// publish publishes the next n events.
func (r *trial) publish(n int64) {
	r.t.Helper()
	r.fill(r.In, r.published, r.published+n, 0)
	r.published += n
}

// await waits for a condition, and fails if a process ends by itself.
func (r *trial) await(goal string, check func() (bool, any)) {
	r.t.Helper()
	until(r.t, nil, goal, func() (bool, any) {
		for i, p := range r.replicas {
			if !p.isOver && p.Ended() {
				r.t.Fatalf("process %d has ended while the test waited for %s", i, goal)
			}
		}
		return check()
	})
}

// catchUp waits until the files have all events so far. It publishes more meanwhile, which could overtake them.
func (r *trial) catchUp() {
	r.t.Helper()
	end, next := r.published, int64(0)
	r.await(fmt.Sprint("the events before ", end), func() (bool, any) {
		r.update()
		if r.published < end+3000 {
			r.publish(1 + r.rand.Int64N(40))
		}
		for r.filed[next] {
			next++
		}
		return next >= end, next
	})
}

// awaitFiled waits until the files have all events.
func (r *trial) awaitFiled() {
	r.t.Helper()
	r.await("all events", func() (bool, any) {
		n := r.update()
		return n == r.published, n
	})
}

// awaitReading publishes an event, which shows that the broker serves. It returns how much later the flow has that.
func (r *trial) awaitReading() time.Duration {
	r.t.Helper()
	r.publish(1)
	began := time.Now()
	r.await("the flow to read on", func() (bool, any) {
		n, end := r.traced()
		return end == r.published, n
	})
	return time.Since(began)
}

// load returns when the flow has just taken new events, and some have no result yet. It returns their number.
func (r *trial) load() (inFlight int64) {
	r.t.Helper()
	for inFlight == 0 {
		for range r.rand.IntN(20) {
			r.publish(1 + r.rand.Int64N(100))
		}
		first := r.published
		r.publish(1 + r.rand.Int64N(2*trialWindow))
		r.await("a new event in the flow", func() (bool, any) {
			n, end := r.traced()
			return end > first, n
		})
		inFlight = max(0, r.reached-r.update())
	}
	return inFlight
}

// standBy starts a second replica, and returns the one that stands by. A busy machine may cost the leader its lease.
func (r *trial) standBy() *replica {
	r.t.Helper()
	p := r.start()
	r.await("a standby", func() (bool, any) {
		if r.standsBy(r.leader) {
			p, r.leader = r.leader, p
		}
		return r.standsBy(p), nil
	})
	return p
}

func (r *trial) standsBy(p *replica) bool {
	text, _ := r.command("why", "-http", p.http)
	return strings.Contains(strings.ToLower(text), "standing by")
}

// command runs a command of the flow's program.
func (r *trial) command(args ...string) (text string, ok bool) {
	var out strings.Builder
	code := cluster.Run(r.t.Context(), cluster.Options{
		Args: append([]string{"child"}, args...), Env: func(string) string { return "" }, Stdout: &out, Stderr: &out,
	})
	return out.String(), code == cluster.ExitOK
}

// useBucket moves the state to a bucket, so that the flow can run as replicas.
func (r *trial) useBucket() {
	r.t.Helper()
	r.end(r.leader, syscall.SIGTERM)
	r.bucket = r.t.TempDir()
	r.leader = r.start()
	r.state = ""
	r.publish(1)
	r.catchUp()
}
