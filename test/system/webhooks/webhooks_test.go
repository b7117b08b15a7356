//go:build system

package webhooks

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	nethttp "net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/process"
)

var (
	kills = flag.Int("kills", 4, "how many times TestKills kills the process")
	disks = flag.Int("disks", 2, "how many times TestLostDisk takes the node that listens, with its disk")
	seed  = flag.Uint64("seed", 1, "seed of the times of kills")
)

const (
	timeout = 5 * time.Minute
	senders = 8
)

type event struct{ Sender, N, Pid int }

type params struct {
	Hooks http.Listener
	Out   http.Endpoint
}

var relay = dataflow.Define("relay", dataflow.ExactlyOnce, func(g *dataflow.Graph, p params) {
	events := dataflow.Map(http.ReadJSON[event](g, "in", p.Hooks), "body", func(w http.Webhook[event]) event {
		return event{w.Body.Sender, w.Body.N, os.Getpid()}
	})
	http.PostJSON(events, "out", p.Out, func(e event) string { return fmt.Sprint(e.Sender) })
})

func run(args []string, stderr io.Writer) int {
	return cluster.Run(context.Background(), cluster.Options{
		Flows: []*dataflow.Flow{relay}, Args: append([]string{"relay"}, args...), Stdout: stderr, Stderr: stderr,
	})
}

func TestMain(m *testing.M) {
	os.Exit(process.Main(m, func(args []string) (int, bool) {
		code := run(args, os.Stderr)
		return code, code == 0
	}))
}

// A judge sends numbered webhooks, each until it is accepted, and receives them from the flow.
type judge struct {
	t       *testing.T
	flags   []string
	stop    context.CancelFunc
	sending sync.WaitGroup
	isAway  atomic.Bool

	mu                 sync.Mutex
	accepted, received [senders]int
	bodies             map[string]event // by idempotency key
	repeats, pid       int
}

func newJudge(t *testing.T) *judge {
	ctx, stop := context.WithCancel(t.Context())
	j := &judge{t: t, stop: stop, bodies: map[string]event{}}
	receiver, address := httptest.NewServer(j), port.Reserve(t)
	t.Cleanup(func() { j.sending.Wait(); receiver.Close() })
	j.flags = []string{"-hooks-address", address, "-hooks-gather", "5ms", "-out-url", receiver.URL}
	for i := range senders {
		j.sending.Go(func() { j.send(ctx, address, i) })
	}
	return j
}

// send goes on until ctx has ended and its last webhook has been accepted.
func (j *judge) send(ctx context.Context, address string, sender int) {
	for n := 0; j.t.Context().Err() == nil; {
		body := strings.NewReader(fmt.Sprintf(`{"Sender":%d,"N":%d}`, sender, n))
		q, _ := nethttp.NewRequestWithContext(j.t.Context(), "POST", "http://"+address, body)
		q.Header.Set("Idempotency-Key", fmt.Sprint(sender, "-", n))
		r, err := nethttp.DefaultClient.Do(q)
		if err == nil {
			r.Body.Close()
		}
		if err != nil || r.StatusCode != nethttp.StatusAccepted {
			<-time.After(30 * time.Millisecond)
			continue
		}
		n++
		j.mu.Lock()
		j.accepted[sender] = n
		j.mu.Unlock()
		if ctx.Err() != nil {
			return
		}
	}
}

func (j *judge) ServeHTTP(w nethttp.ResponseWriter, q *nethttp.Request) {
	if j.isAway.Load() {
		w.WriteHeader(nethttp.StatusInternalServerError)
		return
	}
	var e event
	if json.NewDecoder(q.Body).Decode(&e) != nil {
		panic(nethttp.ErrAbortHandler)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	key := q.Header.Get("Idempotency-Key")
	if before, ok := j.bodies[key]; ok {
		j.repeats++
		if before != e {
			j.t.Errorf("key %s was for %+v, and is for %+v now", key, before, e)
		}
		return
	}
	if want := j.received[e.Sender]; e.N != want {
		j.t.Errorf("got %+v under a new key, want number %d", e, want)
	}
	j.bodies[key], j.received[e.Sender], j.pid = e, e.N+1, e.Pid
}

// progress returns the number of events received, and the process that has handled the latest.
func (j *judge) progress() (n, pid int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.bodies), j.pid
}

// awaitMore waits for more events than a checkpoint can have.
func (j *judge) awaitMore(p *process.Process) (pid int) {
	before, _ := j.progress()
	p.Await(j.t, "events", func() bool { n, _ := j.progress(); return n > before+3*senders })
	_, pid = j.progress()
	return pid
}

// finish waits until the receiver has all webhooks that were accepted.
func (j *judge) finish(p *process.Process) {
	j.stop()
	j.sending.Wait()
	p.Await(j.t, "all accepted webhooks", func() bool {
		j.mu.Lock()
		defer j.mu.Unlock()
		return j.accepted == j.received
	})
	j.mu.Lock()
	defer j.mu.Unlock()
	j.t.Logf("%d webhooks, %d repeated requests", len(j.bodies), j.repeats)
}

func kill(t *testing.T, p *process.Process) {
	_ = p.Signal(os.Kill)
	p.Wait(t, new(int))
}

func TestKills(t *testing.T) {
	j, state, random := newJudge(t), t.TempDir(), rand.New(rand.NewPCG(*seed, 0))
	for i := 0; ; i++ {
		args := append([]string{"-state", state, "-parallelism", fmt.Sprint(1 + i%3)}, j.flags...)
		p := process.Start(t, args, timeout)
		j.awaitMore(p)
		if i == *kills {
			j.finish(p)
			kill(t, p)
			return
		}
		<-time.After(time.Duration(random.IntN(30_000)) * time.Microsecond)
		kill(t, p)
	}
}

// TestKillsWithBacklog gives each process a new directory. Webhooks are accepted also while the receiver fails.
func TestKillsWithBacklog(t *testing.T) {
	j, bucket, random := newJudge(t), "file://"+t.TempDir(), rand.New(rand.NewPCG(*seed, 0))
	accepted := func() int {
		j.mu.Lock()
		defer j.mu.Unlock()
		return j.accepted[0]
	}
	for i := 0; ; i++ {
		j.isAway.Store(true)
		p := process.Start(t, append([]string{"-state", t.TempDir(), "-copies-url", bucket}, j.flags...), timeout)
		before := accepted()
		p.Await(t, "accepted webhooks", func() bool { return accepted() > before+12 })
		if i == *kills {
			j.isAway.Store(false)
			j.finish(p)
			kill(t, p)
			return
		}
		if i%2 == 1 {
			j.isAway.Store(false)
			j.awaitMore(p)
		}
		<-time.After(time.Duration(random.IntN(30_000)) * time.Microsecond)
		kill(t, p)
	}
}

func TestLostDisk(t *testing.T) {
	j, dir := newJudge(t), t.TempDir()
	addresses := []string{port.Reserve(t), port.Reserve(t), port.Reserve(t)}
	nodes := make([]*process.Process, len(addresses))
	start := func(i int) {
		nodes[i] = process.Start(t, []string{
			"node", "-server", "-bootstrap-expect", "3", "-name", fmt.Sprint("n", i), "-listen", addresses[i],
			"-join", strings.Join(addresses, ","), "-data", filepath.Join(dir, fmt.Sprint(i)),
		}, timeout)
	}
	awaitReady := func() {
		for i, address := range addresses {
			nodes[i].Await(t, "a ready node", func() bool {
				r, err := nethttp.Get("http://" + address + "/readyz")
				return err == nil && r.Body.Close() == nil && r.StatusCode == nethttp.StatusOK
			})
		}
	}
	for i := range nodes {
		start(i)
	}
	awaitReady()
	nodes[0].Await(t, "the submission", func() bool {
		var said strings.Builder
		args := append([]string{"submit", "-to", addresses[0], "-detach", "relay", "-parallelism", "1"}, j.flags...)
		return run(args, &said) == 0 || strings.Contains(said.String(), "already")
	})

	for n := range *disks {
		awaitReady()
		pid := j.awaitMore(nodes[0])
		i := slices.IndexFunc(nodes, func(p *process.Process) bool { return p.Pid() == pid })
		kill(t, nodes[i])
		if err := os.RemoveAll(filepath.Join(dir, fmt.Sprint(i))); err != nil {
			t.Fatal(err)
		}
		j.awaitMore(nodes[(i+1)%3])
		if n == *disks-1 {
			j.finish(nodes[(i+1)%3])
		}
		start(i)
	}
	for _, p := range nodes {
		kill(t, p)
	}
}
