//go:build system

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/test/kit/law"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/process"
)

var crashTime = flag.Duration("crash.time", 0, "how long TestCrash goes on with further kills")

// TestCrash kills flows at random moments and at fault points of checkpoints. It compares the output after each kill
// and at the end of the input. Between two runs the parallelism and the policy may change, and the writers of volumes
// take turns.
func TestCrash(t *testing.T) {
	t.Parallel()
	kills := cmp.Or(*trials, long.Cases(5, 10, 50))
	x := newCrasher(t, *seed)
	for x.kills < kills {
		x.runFlow(t, kills)
	}
	for began := time.Now(); time.Since(began) < *crashTime; {
		x.runFlow(t, x.kills+20)
	}
	t.Logf("%d kills of %d flows:\n%s", x.kills, x.flows, x.table())
}

// A crasher runs one flow after another and kills each of them several times.
type crasher struct {
	rnd        *rand.Rand
	plain      input
	compressed input
	kills      int
	flows      int
	points     map[string]int // kills by fault point
}

func newCrasher(t *testing.T, seed uint64) *crasher {
	const flights = 100_000
	return &crasher{
		rnd: rand.New(rand.NewPCG(seed, 1)), points: map[string]int{},
		plain: newInput(t, flights, false), compressed: newInput(t, flights, true),
	}
}

// runFlow runs a flow from an empty state directory to the end of its input. It kills the flow until x.kills reaches
// maxKills or the flow ends before it is killed.
func (x *crasher) runFlow(t *testing.T, maxKills int) {
	t.Helper()
	in := x.plain
	if x.rnd.IntN(3) == 0 {
		in = x.compressed
	}
	dir := t.TempDir()
	c := child{
		In: in.path, Out: filepath.Join(dir, "out"), State: filepath.Join(dir, "state"),
		Parallelism: 1 + x.rnd.IntN(5), Split: 64<<10 + x.rnd.Int64N(1<<20),
		Rate: 150_000, Interval: time.Duration(15+x.rnd.IntN(60)) * time.Millisecond, Hosts: process.Hosts(x.rnd),
	}

	seen := output{}
	for x.kills < maxKills {
		if x.rnd.IntN(2) == 0 {
			c.Parallelism = 1 + x.rnd.IntN(5)
		}
		c.PlainWriter = x.kills%2 == 1
		c.Law = law.Names()[x.rnd.IntN(len(law.Names()))]
		if !x.kill(t, c) {
			break
		}
		now := in.want.checkVisible(t, c.Out)
		now.mustContain(t, seen)
		seen = now
	}

	c.Death, c.Rate = process.Death{}, 0
	mustEnd(t, c)
	in.want.checkAll(t, c.Out).mustContain(t, seen)
	x.flows++
	if err := os.RemoveAll(dir); err != nil { // a long test would fill the disk
		t.Fatal(err)
	}
}

// kill runs a child and kills it. It returns false if the child ended before.
func (x *crasher) kill(t *testing.T, c child) bool {
	t.Helper()
	where, limit := anyTime, time.Duration(x.rnd.IntN(700))*time.Millisecond
	if x.rnd.IntN(4) > 0 {
		c.Death = x.randomDeath()
		where, limit = c.Death.Point, 5*time.Second
		if c.Death.After > 0 {
			where += later
		}
	}

	t.Logf("child %+v, killed after %v at the latest", c, limit)
	p := start(t, c)
	killed := make(chan struct{}, 1)
	process.After(t, limit, func() {
		killed <- struct{}{}
		_ = p.Signal(os.Kill)
	})
	p.wait(t)
	if p.Err != "" {
		t.Fatalf("child %+v: %s\n%s", c, p.Err, p.Stderr)
	}
	if !p.Killed {
		return false
	}
	if len(killed) > 0 { // the child did not reach its fault point in time
		where = anyTime
	}
	x.kills++
	x.points[where]++
	return true
}

// randomDeath returns a fault point and how often the child passes it before its death. A start passes the points up to
// "recovered" only once or twice.
func (x *crasher) randomDeath() process.Death {
	points := env.Points()
	d := process.Death{Point: points[x.rnd.IntN(len(points))], Nth: 1 + x.rnd.IntN(12)}
	if slices.Index(points, d.Point) <= slices.Index(points, "recovered") {
		d.Nth = 1 + x.rnd.IntN(2)
	}
	if x.rnd.IntN(2) == 0 {
		d.After = time.Duration(x.rnd.IntN(3_000_000))
	}
	return d
}

// Kills that are not at a fault point are counted under anyTime. The addition later marks kills up to 3 ms after a
// point.
const (
	anyTime = "at any time"
	later   = ", a little later"
)

// table lists the number of kills at each fault point.
func (x *crasher) table() string {
	var b strings.Builder
	for _, where := range append(env.Points(), anyTime) {
		fmt.Fprintf(&b, "%-12s %5d at once %5d a little later\n", where, x.points[where], x.points[where+later])
	}
	return b.String()
}
