package node

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// A plague has a cluster in which the job "bad" ends the processes that run it. Package crash tests real ones. Here a
// node closes, and its directory then gets back the record that the process had at its death.
type plague struct {
	*testCluster
	isSilent, inBuild bool
	isArmed           atomic.Bool
	dying             chan death
	deaths            int
}

type death struct {
	node         string
	life, output []byte
	at           time.Time
	hasEnded     context.CancelFunc
}

func (p *plague) crashFile(node, name string) string {
	return filepath.Join(p.dir, node, "crash", name)
}

// deathOf returns what the process of a node would leave behind now.
func (p *plague) deathOf(node string) death {
	life, _ := os.ReadFile(p.crashFile(node, "life.json"))
	return death{node: node, life: life, at: time.Now(), hasEnded: func() {}}
}

// configure gives a process the flow of the bad job, which reaches its poison after 3 s.
func (p *plague) configure(c *Config) {
	process, end := context.WithCancel(p.t.Context())
	var isDead atomic.Bool
	kill := func() {
		if !p.isArmed.Load() {
			return
		}
		if !isDead.Swap(true) {
			d := p.deathOf(c.Link.Name)
			d.hasEnded = end
			if !p.isSilent {
				d.output = append([]byte("panic: a fault in a library\n\n"), debug.Stack()...)
			}
			p.dying <- d
		}
		<-process.Done()
		if !p.inBuild {
			panic("the process is dead") // no checkpoint may pass the poison
		}
	}
	bad := dataflow.Define("count", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		if p.inBuild {
			kill()
		}
		file.WriteJSON(dataflow.Map(gen.Sequence(g, "numbers", -1, gen.Rate[int64](10)), "look-up", func(n int64) int64 {
			if n == 35 {
				kill()
			}
			return n
		}), "out", p.output("bad"))
	})

	c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
		g, cfg, err := p.buildFlow(j, log)
		if j.Name == "bad" {
			cfg.Parallelism, cfg.Restart = 1, actors.RestartPolicy{UserAttempts: 100}
			g, err = bad.Build(&struct{}{})
		}
		return g, cfg, err
	}
}

// restart ends a process, and starts the node again after 2 s.
func (p *plague) restart(d death) {
	p.deaths++
	n := p.nodes[d.node]
	n.cancel()
	_ = n.network.Close()
	for _, j := range n.allJobs() {
		if e := j.ledEpoch(); e != nil {
			e.flow.Cancel()
		}
	}
	d.hasEnded()
	_ = n.Close() // its network is closed already

	life := p.crashFile(d.node, "life.json")
	for _, err := range []error{
		os.WriteFile(life, d.life, 0o600), os.Chtimes(life, d.at, d.at),
		os.WriteFile(p.crashFile(d.node, "output"), d.output, 0o600),
	} {
		if err != nil {
			p.t.Fatal(err)
		}
	}
	<-time.After(2 * time.Second)
	p.start(d.node, p.configure)
}

func startPlague(t *testing.T, isSilent, inBuild bool, names ...string) *plague {
	p := &plague{testCluster: newCluster(t, names...), isSilent: isSilent, inBuild: inBuild, dying: make(chan death, 9)}
	for _, name := range names {
		p.start(name, p.configure)
	}
	p.awaitReady()
	p.run("a", "good")
	return p
}

// TestKillerFailsAlone has a job that ends processes beside one that does not.
func TestKillerFailsAlone(t *testing.T) {
	long.Gate(t)
	for name, c := range map[string]struct {
		nodes             string
		isSilent, inBuild bool
		words             string
	}{
		"panic":              {"a b c", false, false, "panic: a fault in a library, at inquest_test.go"},
		"exit":               {"a b c", true, false, "look for os.Exit"},
		"panic in the build": {"a", false, true, "panic: a fault in a library"},
	} {
		t.Run(name, func(t *testing.T) {
			long.Sample(t, 3)
			simulateOnly(t, func(t *testing.T) {
				p := startPlague(t, c.isSilent, c.inBuild, strings.Fields(c.nodes)...)
				p.submit("a", "bad", -1)
				p.isArmed.Store(true)
				if c.inBuild {
					p.restart(p.deathOf("a"))
				}

				began, wasHeld := time.Now(), false
				var j *nodev1.Job
				for !isOver(j) {
					select {
					case d := <-p.dying:
						p.restart(d)
					case <-time.After(time.Second / 4):
						j = p.nodes["a"].job("bad").report()
						wasHeld = wasHeld || j.State == nodev1.Job_STATE_WAITING && strings.HasPrefix(j.Reason, "held for")
					}
					if time.Since(began) > 90*time.Second {
						t.Fatalf("after %d deaths the job is %v\n%s", p.deaths, j, p.logOf("a"))
					}
				}
				t.Logf("%d deaths in %v: %s", p.deaths, time.Since(began), j.Reason)
				if j.State != nodev1.Job_STATE_FAILED || !strings.Contains(j.Reason, c.words) ||
					j.Failure.GetRemedy() == "" {
					t.Errorf("the job is %v, want one that has failed with %q", j, c.words)
				}
				if !wasHeld && len(p.names) == 1 {
					t.Error("the job has not shown its hold")
				}
				p.awaitOutput("good")
				p.awaitReady()

				// The remedy: the job is submitted again.
				p.isArmed.Store(false)
				p.submit("a", "bad", -1)
				p.awaitJob("a", "bad", "has passed its poison", func(j *nodev1.Job) bool {
					return j.State == nodev1.Job_STATE_RUNNING && j.Figures.GetRecordsRead() > 100
				})
				p.finish("a", "good")
			})
		})
	}
}

// TestKillsFailNoJob kills the leader of a job after its second output, after its first, and at a fixed rate.
func TestKillsFailNoJob(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, func(t *testing.T) {
		p := startPlague(t, true, false, "a")
		for range 5 {
			p.awaitOutput("good") // of the checkpoint with which the epoch begins
			p.awaitOutput("good")
			p.restart(p.deathOf("a"))
		}
		if strings.Contains(p.logOf("a"), "held for") {
			t.Error("a job that makes progress was held")
		}
		for range 10 {
			p.awaitOutput("good")
			p.restart(p.deathOf("a"))
		}
		for range 16 {
			<-time.After(300 * time.Millisecond)
			p.restart(p.deathOf("a"))
		}
		if n := strings.Count(p.logOf("a"), "before this one has died"); n != p.deaths {
			t.Errorf("the node has noticed %d of %d deaths", n, p.deaths)
		}
		p.awaitOutput("good")
		p.finish("a", "good")
	})
}
