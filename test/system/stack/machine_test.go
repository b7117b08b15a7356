//go:build system

package stack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/cluster/node"
	"github.com/flyball-stream/flyball/test/kit/simnet"
)

// A machine runs one node. Its supervisor starts a process whenever there is none, unless a fault keeps it down.
type machine struct {
	name, ip, zone string
	isServer       bool

	// Only the player uses these.
	process *process // nil if none runs
	disk    *disk    // for the next process
	lives   int
	down    int // faults that keep it down
	build   int
	skew    time.Duration

	ailments []*ailment // guarded by the world's mutex
}

// A process is one life of a node. Each has its own directory, so that one that has been killed can close slowly.
type process struct {
	*machine
	host  *simnet.Host
	disk  *disk
	build int
	// epochs has the epochs of the jobs at its start.
	epochs map[string]uint64

	node      atomic.Pointer[node.Node] // nil while it starts
	isLeaving atomic.Bool               // it has had a SIGTERM
	isDying   atomic.Bool               // it has had a panic
	exit      atomic.Pointer[error]     // not nil when it has ended by itself
	senders   atomic.Int32              // open connections on which it sends replicas
}

// err returns the error with which the process has ended or is about to, or nil.
func (p *process) err() error {
	if err := p.exit.Load(); err != nil {
		return *err
	}
	if n := p.node.Load(); n != nil {
		return n.Err()
	}
	return nil
}

func (p *process) isDead() bool { return p.host.Stopped() }

func (m *machine) address() string { return m.ip + ":7200" }

func (w *world) addMachine() *machine {
	i := len(w.machines)
	m := &machine{
		name: fmt.Sprint("n", i+1), ip: fmt.Sprint("127.0.0.", i+1), isServer: i < w.cluster.number("servers"),
	}
	if zones := w.cluster.number("zones"); zones > 0 {
		m.zone = fmt.Sprint("z", i%zones)
	}
	if i > 0 {
		m.build = w.machines[0].build
	}
	m.disk = newDisk(w.nextDir(m))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.machines = append(w.machines, m)
	return m
}

func buildName(build int) string { return fmt.Sprint("build", build) }

func (w *world) nextDir(m *machine) string {
	m.lives++
	return filepath.Join(w.dir, m.name, strconv.Itoa(m.lives))
}

// supervise buries the processes that have ended by themselves, and starts those that are due.
func (w *world) supervise() {
	for _, m := range w.machines {
		p := m.process
		switch {
		case p == nil && m.down == 0:
			w.start(m)
		case p == nil:
		case p.exit.Load() != nil:
			w.say("%s has ended: %v", m.name, *p.exit.Load())
			if err := *p.exit.Load(); err != nil {
				w.judge.checkExit(m.name, err)
			}
			w.kill(crash{}, m)
		case p.node.Load() != nil && p.node.Load().Err() != nil:
			w.judge.checkExit(m.name, p.node.Load().Err())
			w.count("node ends itself")
			w.say("%v", p.node.Load().Err())
			w.kill(crash{}, m)
		}
		if p != nil && m.process == nil && !p.isLeaving.Load() {
			w.keepDown(m, 2*time.Second)
		}
	}
}

func (w *world) keepDown(m *machine, d time.Duration) {
	m.down++
	w.later(d, func() { m.down-- })
}

func (w *world) start(m *machine) {
	w.say("start %s", m.name)
	if w.cluster.has("scale") { // no disk outlives its process, and a copy of it would count as the node's memory
		m.disk.freeze()
	}
	p := &process{machine: m, host: w.network.Host(m.ip), disk: m.disk, build: m.build, epochs: w.judge.epochs()}
	w.mu.Lock()
	m.process, w.processes = p, append(w.processes, p)
	w.mu.Unlock()

	config := node.Config{
		Link: link.Config{
			Name: m.name, Address: m.address(), Dial: p.host.Dial, Listen: p.host.Listen,
			ListenPacket: p.host.ListenPacket,
		},
		Cluster: node.ClusterConfig{
			Server: m.isServer, Zone: m.zone, Copies: w.cluster.number("copies"),
			Network: w.cluster.text("network"), UDP: w.cluster.has("udp"),
		},
		Dir: p.disk.dir, BuildFlow: w.flowBuilder(p), Log: slog.New(slog.NewTextHandler(voice{w.report, p}, nil)),
		Simulation: &node.Simulation{
			Build: buildName(m.build), Skew: m.skew, Witness: witness{w.judge, p},
			Replicate: func(to string, c net.Conn) net.Conn { return w.replicate(p, to, c) },
			FreeDisk: func() int64 {
				if errors.Is(w.ailmentOf(m).err, syscall.ENOSPC) {
					return 0
				}
				return 1 << 40
			},
		},
	}
	if slices.Index(w.machines, m) < w.founders() { // the others only join
		config.Cluster.Expect = w.founders()
	}
	for _, server := range w.machines[:w.cluster.number("servers")] {
		config.Cluster.Join = append(config.Cluster.Join, server.address())
	}
	go func() {
		n, err := node.New(config)
		if err != nil {
			p.exit.Store(&err)
			return
		}
		p.node.Store(n)
		if p.isDead() {
			_ = n.Close() // in a world that it cannot reach
		}
	}()
}

// node returns the node that has started on the machine, or nil if there is none or it leaves.
func (m *machine) node() *node.Node {
	if p := m.process; p != nil && !p.isLeaving.Load() {
		return p.node.Load()
	}
	return nil
}

func (m *machine) isLeaving() bool { return m.process != nil && m.process.isLeaving.Load() }

func (m *machine) ready() error {
	if n := m.node(); n != nil {
		return n.Ready()
	}
	return errors.New("it does not run")
}

// A crash says how a process ends. The zero value is a SIGKILL.
type crash struct {
	isDark bool // the power goes: the others notice nothing, and the disk loses what was not synced
	tears  bool // but not all of that
	wipes  bool // the disk is lost
}

// kill ends the processes of some machines at the same instant, and prepares the disks for the next ones.
func (w *world) kill(c crash, some ...*machine) {
	var nodes []*node.Node
	for _, m := range some {
		if p := m.process; p != nil {
			w.say("kill %s %+v", m.name, c)
			p.disk.freeze()
			p.host.Stop(c.isDark)
			if n := p.node.Load(); n != nil && !p.isLeaving.Load() {
				nodes = append(nodes, n)
			}
		}
	}
	w.release()
	synctest.Wait() // nobody writes
	for _, m := range some {
		next, err := newDisk(w.nextDir(m)), error(nil)
		if !c.wipes {
			err = m.disk.copyTo(next, c, w.random, w.count)
		}
		if err != nil {
			w.fail("simulator", "copy the disk of %s: %v", m.name, err)
		}
		m.disk = next
		w.mu.Lock()
		m.process = nil
		w.mu.Unlock()
	}
	for _, n := range nodes {
		go func() {
			_ = n.Close() // in a world that it cannot reach
			_ = os.RemoveAll(n.Dir)
		}()
	}
}

// drainTimeout is the time that a node has after a SIGTERM to hand its work to others.
const drainTimeout = 20 * time.Second

// terminate sends the node of a machine a SIGTERM, and reports whether there is one.
func (w *world) terminate(m *machine) bool {
	p := m.process
	if p == nil || p.node.Load() == nil || p.isLeaving.Swap(true) {
		return false
	}
	w.say("terminate %s", m.name)
	w.harm(m)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
		defer cancel()
		if err := p.node.Load().Leave(ctx); err != nil {
			w.say("%s leaves with work: %v", m.name, err)
		}
		err := p.node.Load().Close()
		p.exit.Store(&err)
	}()
	return true
}

// choose returns the machines of a role, or the one of a name.
func (w *world) choose(who string, f words, caught *process) []*machine {
	named := func(name string) *machine {
		n, _ := strconv.Atoi(strings.TrimPrefix(name, "n"))
		return w.machines[max(n-1, 0)%len(w.machines)]
	}
	nodes := append(slices.Clone(w.judge.job(w.jobOf(f).name).GetJob().GetNodes()), "n1")
	switch who {
	case "":
		return nil
	case "all":
		return slices.Clone(w.machines)
	case "zone": // of the job's leader
		zone := named(nodes[0]).zone
		return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool {
			return m.name != nodes[0] && (zone == "" || m.zone != zone)
		})
	case "caught":
		if caught != nil {
			return []*machine{caught.machine}
		}
		who = nodes[0]
	case "lead":
		who = nodes[0]
	case "member": // another node of the job
		who = nodes[max(len(nodes)-2, 0)]
	case "rotten":
		return []*machine{cmp.Or(w.rotten, w.machines[0])}
	case "intact":
		return []*machine{cmp.Or(w.intact, w.machines[0])}
	case "raft":
		who = w.judge.leader()
	}
	return []*machine{named(who)}
}

// victims returns the machines that the words who and also name.
func (w *world) victims(f words, caught *process) []*machine {
	all := w.choose(cmp.Or(f.text("who"), "caught"), f, caught)
	for _, m := range w.choose(f.text("also"), f, caught) {
		if !slices.Contains(all, m) {
			all = append(all, m)
		}
	}
	return all
}

// others returns all machines but some.
func (w *world) others(some ...*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return slices.Contains(some, m) })
}

// voice adds what a process logs to the history.
type voice struct {
	*report
	p *process
}

func (v voice) Write(b []byte) (int, error) {
	if _, text, _ := strings.Cut(string(b), " level="); !v.p.isDead() {
		v.say("  %s %s", v.p.name, strings.TrimSpace(text))
	}
	return len(b), nil
}
