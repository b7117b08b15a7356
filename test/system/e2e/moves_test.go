//go:build system

package e2e

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/process"
)

var movesFaults = flag.Int("moves.faults", 2, "TestMoves causes a fault in every n-th move; 0 for none")

// movesPerJob is the number of moves after which a job is drained and its output is checked.
const movesPerJob = 10

// firstParallelism is the parallelism with which a job is submitted.
const firstParallelism = 4

// TestMoves rescales and balances a job, drains nodes and lets them join. At the fault points of these moves it kills,
// stops and cuts off nodes. The output must be right. A change only counts as a move if it passes a fault point.
func TestMoves(t *testing.T) {
	long.Only(t)
	t.Parallel()
	c := startCluster(t, lopsided{newProxies(t, 4)}, nil, "a", "b", "c", "d")
	defer c.saveLogs()
	m := &mover{testCluster: c, Rand: rand.New(rand.NewPCG(*seed, 1)), drained: -1, done: map[string]int{}}

	for n := cmp.Or(*trials, long.Cases(2, 2, 6)); m.moves < n && !t.Failed(); {
		m.job = fmt.Sprint("from-move-", m.moves)
		c.submit(m.job, work{flow: "skewed", arguments: append(ticks{Rate: 2000}.arguments(),
			fmt.Sprint("parallelism=", firstParallelism), "interval=500ms")})
		c.awaitSteady(m.job, nil)
		for last := min(n, m.moves+movesPerJob); m.moves < last; {
			m.step()
		}

		m.undrain()
		c.awaitReady()
		c.awaitSteady(m.job, nil)
		c.endJob(m.job, nodev1.StopJobRequest_HOW_DRAIN)
		t.Logf("%d of %d moves: checked the output of %d records", m.moves, n, checkSkewed(t, c.outputDir(m.job)))
	}
	t.Logf("moves and faults: %v", m.done)
	c.stop()
}

// lopsided is a network of proxies that can also refuse the connections to one node, while it still reaches the others.
type lopsided struct{ proxies }

func (l lopsided) faults() map[string]func(int) func() {
	all := l.proxies.faults()
	all["unreachable"] = func(i int) func() {
		l.proxies[i].Block(true)
		return func() { l.proxies[i].Block(false) }
	}
	return all
}

// A mover changes a job at random.
type mover struct {
	*testCluster
	*rand.Rand
	job     string
	drained int // the node that is drained, or -1

	moves, faults int
	ambushes      []ambush       // those that are left of a round through all of them
	done          map[string]int // kinds of moves and faults
}

// An ambush is a kind of fault at a fault point.
type ambush struct{ point, kind string }

// step makes one change, perhaps with a fault.
func (m *mover) step() {
	points := env.MovePoints()
	passed, began := m.passages(points...), time.Now()
	var a ambush
	if *movesFaults > 0 && m.faults < (m.moves+1) / *movesFaults {
		a = m.nextAmbush()
		m.trap().set(m.t, a.point)
	}

	kind, do, joins := m.randomChange()
	harm := m.carryOut(do, joins, a)
	if harm != "" {
		m.awaitReady()
		m.awaitSteady(m.job, nil)
	}

	if m.passages(points...) > passed {
		m.moves++
		m.done[kind]++
	}
	m.t.Logf("move %d: %s in %v%s", m.moves, kind, time.Since(began).Round(time.Millisecond), harm)
}

// passages returns how often nodes have passed some fault points.
func (m *mover) passages(points ...string) (n int) {
	for i := range m.nodes {
		log := m.log(i)
		for _, point := range points {
			n += strings.Count(log, "point "+point+" ")
		}
	}
	return n
}

// nextAmbush returns the same ambush until it has happened. Each kind of fault happens at each point in turn.
func (m *mover) nextAmbush() ambush {
	if len(m.ambushes) == 0 {
		for _, point := range env.MovePoints() {
			for _, kind := range slices.DeleteFunc(m.kinds(), func(kind string) bool { return kind == wiped }) {
				m.ambushes = append(m.ambushes, ambush{point, kind})
			}
		}
		m.Shuffle(len(m.ambushes), func(i, j int) { m.ambushes[i], m.ambushes[j] = m.ambushes[j], m.ambushes[i] })
	}
	return m.ambushes[0]
}

// randomChange returns a request, and whether the job is to take another node some time after it.
func (m *mover) randomChange() (kind string, do change, joins bool) {
	j := m.awaitJob(m.job, "runs", func(j *nodev1.Job) bool { return j.State == nodev1.Job_STATE_RUNNING })
	switch p := m.IntN(10); {
	case p < 4:
		before := cmp.Or(int(j.Parallelism), firstParallelism)
		after := 1 + (before+m.IntN(5))%6
		if after < before {
			return "rescale down", rescaling(m.job, after), false
		}
		return "rescale up", rescaling(m.job, after), false
	case p < 5:
		return "balance", balancing(m.job), false
	case m.drained >= 0:
		node := m.drained
		m.drained, joins = -1, int(j.Width) >= len(m.names) && !slices.Contains(j.Nodes, m.names[node])
		if !joins || m.IntN(2) == 0 {
			return "undo a drain", draining(m.names[node], true), joins
		}
		m.terminate(node)
		m.restart(node)
		return "join", func(context.Context, nodev1connect.ScaleServiceClient) error { return nil }, true
	}

	name := j.Nodes[m.IntN(len(j.Nodes))]
	m.drained = slices.Index(m.names, name)
	if name == j.Lead {
		return "drain the leader", draining(name, false), false
	}
	return "drain", draining(name, false), false
}

// undrain lets jobs use all nodes.
func (m *mover) undrain() {
	if m.drained >= 0 {
		m.mustChange(0, draining(m.names[m.drained], true))
		m.drained = -1
	}
}

// carryOut requests a change, and causes the fault of an ambush if a node reaches its point. Without a fault the
// request must succeed and, if a node joins, a switch must follow. It returns a description of the fault.
func (m *mover) carryOut(do change, joins bool, a ambush) (harm string) {
	ctx, cancel := context.WithTimeout(m.t.Context(), changeTimeout)
	defer cancel()
	switches := m.passages(env.AfterSwitch)
	to, answer := m.scaleClient(m.IntN(len(m.names))), make(chan error, 1)
	go func() { answer <- do(ctx, to) }()

	for ; harm == "" && ctx.Err() == nil; <-time.After(20 * time.Millisecond) {
		isOver := len(answer) > 0 && (!joins || m.passages(env.AfterSwitch) > switches)
		if m.trap().holder() != 0 {
			harm = m.strike(a)
		} else if isOver && (a.point == "" || m.trap().unset(a.point)) {
			break
		}
	}

	err := <-answer
	if ctx.Err() != nil || err != nil && harm == "" {
		m.t.Fatalf("move %d%s: %v%s", m.moves+1, harm, cmp.Or(err, ctx.Err()), m.lastLogs())
	}
	if err != nil {
		harm += "; the request: " + err.Error()
	}
	return harm
}

// strike causes the fault of an ambush, while the trap holds a node. In two of three cases it harms that node.
func (m *mover) strike(a ambush) (harm string) {
	held := slices.IndexFunc(m.nodes, func(p *process.Process) bool { return p.Pid() == m.trap().holder() })
	f := fault{a.kind, held, time.Duration(100+m.IntN(3000)) * time.Millisecond}
	if m.IntN(3) == 0 {
		f.node = m.IntN(len(m.names))
	}

	released := make(chan struct{})
	time.AfterFunc(50*time.Millisecond, func() { m.trap().release(); close(released) })
	m.cause(f)
	<-released

	m.faults, m.ambushes = m.faults+1, m.ambushes[1:]
	m.done[a.kind]++
	m.done["at "+a.point]++
	return fmt.Sprintf("; %s %v while %s is at %s", m.names[f.node], f, m.names[held], a.point)
}
