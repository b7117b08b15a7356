//go:build system

package history

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/process"
)

func TestMain(m *testing.M) {
	os.Exit(process.Main(m, func(args []string) (int, bool) {
		code := cluster.Run(context.Background(), cluster.Options{
			Flows: []*dataflow.Flow{shop}, Args: append([]string{"shop"}, args...), Stdout: os.Stderr,
		})
		return code, code == 0
	}))
}

// A child is a process of the program.
type child struct {
	*process.Process
	address string // "" unless it listens
	isDead  bool
}

var listens = regexp.MustCompile(`http://([0-9.:]+)/`)

// start starts the program. If it is to listen, start waits for that.
func start(t *testing.T, args ...string) *child {
	t.Helper()
	c := &child{Process: process.Start(t, args, 8*time.Minute)}
	t.Cleanup(func() {
		if !c.isDead { // the end of the test has sent it a signal
			c.kill(t)
		}
	})
	if slices.Contains(args, "-http") || args[0] == "node" {
		c.Await(t, "an address", func() bool { return listens.MatchString(c.Said()) })
		c.address = listens.FindStringSubmatch(c.Said())[1]
	}
	return c
}

func (c *child) kill(t *testing.T) {
	t.Helper()
	_ = c.Signal(os.Kill)
	c.isDead = true
	c.Wait(t, nil)
}

// inSeconds asks for a history in which no short verdict is left out.
var inSeconds = []string{"history", "-o", "json", "-n", "1000", "-since", "10m", "-points", "600"}

// await asks the command history until its answer is as wanted.
func (c *child) await(t *testing.T, goal string, ok func(past) bool, args ...string) (p past) {
	t.Helper()
	c.Await(t, goal, func() bool {
		env.Wait(t.Context(), 200*time.Millisecond)
		text, _, code := execute(t.Context(), slices.Concat(inSeconds, args)...)
		p = past{}
		return code == 0 && json.Unmarshal([]byte(text), &p) == nil && ok(p)
	})
	return p
}

func keepsUp(p past) bool {
	return slices.ContainsFunc(p.Verdicts, func(s span) bool { return s.Verdict == "keeps up" })
}

// isSlowAfter reports whether the sink has been the cause after a time.
func isSlowAfter(at time.Time) func(past) bool {
	return func(p past) bool {
		p.Verdicts = slices.DeleteFunc(p.Verdicts, func(s span) bool { return !s.To.After(at) })
		_, ok := p.slowSink()
		return ok
	}
}

// hasRestarted reports whether the history has a loss, a restart and samples behind them.
func hasRestarted(p past) bool {
	lost, again := p.events("LOST"), p.events("RESTARTED")
	return len(lost) > 0 && len(again) > 0 && p.Live &&
		slices.ContainsFunc(p.Verdicts, func(s span) bool { return s.To.After(again[len(again)-1].Time) })
}

// checkStory checks when the job was slow and why, the gap and the restart. It returns the slow time.
func checkStory(t *testing.T, p past, slowed, killed time.Time) span {
	t.Helper()
	p.Verdicts = slices.DeleteFunc(p.Verdicts, func(s span) bool { return !s.To.After(slowed) })
	slow, ok := p.slowSink()
	if !ok || slow.From.After(killed) {
		t.Fatalf("got the verdicts %+v, want the sink between %v and %v", p.Verdicts, slowed, killed)
	}
	i := slices.IndexFunc(p.Gaps, func(g span) bool { return !g.From.Before(slow.To) && g.From.Before(killed) })
	lost, again := p.events("LOST"), p.events("RESTARTED")
	if i < 0 || len(lost) != 1 || lost[0].Time.Before(p.Gaps[i].From) || lost[0].Time.After(killed) ||
		again[len(again)-1].Time.Before(lost[0].Time) {
		t.Errorf("killed at %v: got the gaps %v, the losses %v and the restarts %v", killed, p.Gaps, lost, again)
	}
	return slow
}

// checkOverview asks for the overview of a time in which the sink was slow.
func checkOverview(t *testing.T, address string, slow span) {
	t.Helper()
	c := nodev1connect.NewConsoleServiceClient(http.DefaultClient, "http://"+address)
	a, err := c.GetOverview(t.Context(), &nodev1.GetOverviewRequest{Name: "shop", At: timestamppb.New(slow.From)})
	o := a.GetOverview()
	if err != nil || o.Verdict != nodev1.Verdict_VERDICT_BEHIND || o.Findings[0].Step != "ledger" || len(o.Edges) == 0 {
		t.Errorf("the overview of %v: got %v, %v, want the slow ledger", slow.From, o, err)
	}
	if p, err := c.GetPlan(t.Context(), &nodev1.GetPlanRequest{Name: "shop"}); len(p.GetLayout().GetBoxes()) == 0 {
		t.Errorf("got the plan %v, %v", p, err)
	}
}

// TestKilledProcess slows the sink of a process that nobody can ask, kills it, and starts it again.
func TestKilledProcess(t *testing.T) {
	t.Parallel()
	state, f := filepath.Join(t.TempDir(), "state"), faults(t.TempDir())
	run := []string{"run", "-state", state, "-faults", string(f), "-interval", "500ms"}
	first := start(t, run...)
	first.await(t, "a healthy job", keepsUp, "-state", state)
	slowed := time.Now()
	f.cause(t, slowWrite)
	first.await(t, "a slow job", isSlowAfter(slowed), "-state", state)
	first.kill(t)
	killed := time.Now()
	f.take(slowWrite)

	console := start(t, "console", "-state", state, "-http", "127.0.0.1:0")
	p := console.await(t, "the loss", func(p past) bool { return len(p.events("LOST")) == 1 }, "-http", console.address)
	slow, _ := p.slowSink()
	checkOverview(t, console.address, slow)
	if jobs := succeed(t, "jobs", "-to", console.address); !strings.Contains(jobs, "failed") {
		t.Errorf("the console lists\n%s", jobs)
	}
	if _, said, code := execute(t.Context(), "savepoint", "-http", console.address); code == 0 {
		t.Errorf("the console has taken a savepoint: %s", said)
	}

	second := start(t, append(run, "-http", "127.0.0.1:0")...) // the console has locked nothing
	p = second.await(t, "the restart", hasRestarted, "-http", second.address)
	checkOverview(t, second.address, checkStory(t, p, slowed, killed))
	console.await(t, "the restart", hasRestarted, "-http", console.address)

	second.Await(t, "a rescale", func() bool { // it is refused while the job starts
		env.Wait(t.Context(), 100*time.Millisecond)
		_, _, code := execute(t.Context(), "rescale", "-http", second.address, "2")
		return code == 0
	})
	second.await(t, "a rescale and its request", func(p past) bool {
		return len(p.events("RESCALED")) == 1 && len(p.events("ACTION")) > 0
	}, "-http", second.address)
	console.kill(t)
	second.kill(t)
	histories(t, state)
}

// TestKilledLeader does the same to the leader of a job in a cluster, and then stops and forgets the job.
func TestKilledLeader(t *testing.T) {
	t.Parallel()
	data, f, addresses := t.TempDir(), faults(t.TempDir()), port.Several(t, 3)
	names, nodes := []string{"a", "b", "c"}, make([]*child, 3)
	startNode := func(i int) {
		nodes[i] = start(t, "node", "-name", names[i], "-data", filepath.Join(data, names[i]), "-listen", addresses[i],
			"-server", "-bootstrap-expect", "3", "-join", addresses[0], "-join", addresses[1], "-join", addresses[2])
	}
	for i := range nodes {
		startNode(i)
	}
	// until repeats a command that a busy cluster may refuse for a moment.
	until := func(c *child, want string, args ...string) {
		c.Await(t, args[0], func() bool {
			out, said, code := execute(t.Context(), slices.Concat(args[:1], []string{"-to", c.address}, args[1:])...)
			env.Wait(t.Context(), 100*time.Millisecond)
			return code == 0 || want != "" && strings.Contains(out+said, want)
		})
	}
	until(nodes[0], "already", "submit", "-detach", "shop", "-faults", string(f), "-interval", "500ms")
	nodes[0].await(t, "a healthy job", keepsUp, "-to", addresses[0], "shop")

	slowed := time.Now()
	f.cause(t, slowWrite)
	leader := -1
	nodes[0].Await(t, "a slow job", func() bool { // in the nodes' files, so that no node is asked
		env.Wait(t.Context(), 200*time.Millisecond)
		leader = slices.IndexFunc(names, func(name string) bool {
			var p past
			text, _, _ := execute(t.Context(), append(inSeconds, "-state", filepath.Join(data, name, "jobs/shop"))...)
			return json.Unmarshal([]byte(text), &p) == nil && p.Live && isSlowAfter(slowed)(p)
		})
		return leader >= 0
	})
	nodes[leader].kill(t)
	killed := time.Now()
	f.take(slowWrite)

	other := nodes[(leader+1)%3]
	args := []string{"-to", other.address, "shop"}
	other.await(t, "a restart, and a warning of the dead node", func(p past) bool {
		again := p.events("RESTARTED")
		return len(again) > 0 && again[len(again)-1].Time.After(slowed) &&
			strings.Contains(fmt.Sprint(p.Warnings), "node "+names[leader])
	}, args...)
	startNode(leader)
	p := other.await(t, "all nodes' parts", func(p past) bool { return hasRestarted(p) && p.Warnings == nil }, args...)
	slow := checkStory(t, p, slowed, killed)
	if lost := p.events("LOST")[0]; lost.Node != names[leader] {
		t.Errorf("got %+v, want the loss of node %s", lost, names[leader])
	}

	until(other, "does not run", "cancel", "shop")
	other.await(t, "the end", func(p past) bool { return !p.Live && isSlowAfter(slow.From)(p) }, args...)
	checkOverview(t, other.address, slow)
	t.Log(succeed(t, append([]string{"history"}, args...)...))
	if len(histories(t, data)) == 0 {
		t.Error("the nodes have no history")
	}
	until(other, "no job", "cancel", "-forget", "-yes", "shop")
	other.Await(t, "the deletion of the history", func() bool { return len(histories(t, data)) == 0 })
	for _, n := range nodes {
		n.kill(t)
	}
}
