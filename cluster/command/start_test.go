package command

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	webhooks "github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/transfer"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// A release is the parameters of a flow that is deployed again and again.
type release struct {
	Dir              string
	Step             string `default:"count"`
	Out              string `default:"out"`
	More, Hook, Send string // each adds a source
}

// slowCounts returns a program that counts the lines of a file so slowly that it does not end. It calls seen with each.
func slowCounts(groups int, seen func()) Options {
	f := dataflow.Define("counts", dataflow.ExactlyOnce, func(g *dataflow.Graph, p release) {
		lines := dataflow.Map(file.ReadLines(g, "in", filepath.Join(p.Dir, "in.txt")), "slow", func(s string) string {
			seen()
			time.Sleep(time.Millisecond)
			return s
		})
		counts := dataflow.Rolling(dataflow.KeyBy(lines, "by", strings.Clone), p.Step, agg.Count[string]())
		file.WriteJSON(counts, "out", filepath.Join(p.Dir, p.Out, "counts"))
		more := filepath.Join(p.Dir, "out", "more")
		switch {
		case p.More != "":
			file.WriteLines(file.ReadLines(g, "more", filepath.Join(p.Dir, p.More)), "more-out", more)
		case p.Hook != "":
			file.WriteJSON(webhooks.ReadJSON[int](g, "hooks", webhooks.Listener{Address: p.Hook}), "more-out", more)
		case p.Send != "":
			file.WriteJSON(transfer.ReadDirectory(g, "files", filepath.Join(p.Dir, p.Send)), "more-out", more)
		}
	})
	return Options{Flows: []*dataflow.Flow{f.WithKeyGroups(groups)}}
}

// A deployment is a directory with input, output, a state directory and a bucket.
type deployment struct {
	t   *testing.T
	dir string
}

func newDeployment(t *testing.T) deployment {
	d := deployment{t, t.TempDir()}
	d.write("in.txt", strings.Repeat("a\nb\n", 200_000))
	d.write("bucket/other", "")
	d.write("taken/counts-0001-00000099-000.jsonl", "{}\n")
	return d
}

func (d deployment) write(name, text string) {
	path := filepath.Join(d.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		d.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
		d.t.Fatal(err)
	}
}

func (d deployment) flags(state string) string {
	return fmt.Sprintf(" -quiet -dir %s -state %s -copies-url file://%[1]s/bucket ", d.dir, state)
}

// start runs the flow until stop is called, and returns when it has read a line.
func (d deployment) start(interval string) (stop func()) {
	ctx, cancel := context.WithCancel(d.t.Context())
	seen, code, stderr := make(chan bool, 1), make(chan int, 1), &buffer{}
	o := slowCounts(16, func() {
		select {
		case seen <- true:
		default:
		}
	})
	o.Args = strings.Fields("prog -interval " + interval + d.flags(filepath.Join(d.dir, "state")))
	o.Stdout, o.Stderr, o.Env = io.Discard, stderr, func(string) string { return "" }
	go func() { code <- Run(ctx, o) }()
	stop = func() {
		cancel()
		if got := <-code; got != ExitOK {
			d.t.Fatalf("the flow has ended with the code %d: %s", got, stderr)
		}
	}
	select {
	case <-seen:
	case got := <-code:
		d.t.Fatalf("the flow has not started; code %d: %s", got, stderr)
	}
	return stop
}

// hashes returns the hash of each file, and an entry for each directory.
func (d deployment) hashes() map[string][sha256.Size]byte {
	all := map[string][sha256.Size]byte{}
	if err := filepath.WalkDir(d.dir, func(path string, _ os.DirEntry, err error) error {
		content, _ := os.ReadFile(path)
		all[path] = sha256.Sum256(content)
		return err
	}); err != nil {
		d.t.Fatal(err)
	}
	return all
}

// A refusal is a start that must be refused.
type refusal struct {
	args, want string
	groups     int
}

func (d deployment) refusals() []refusal {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { _ = l.Close() })
	return []refusal{
		{"-step sum", "no longer has the step", 16},
		{"", "key groups", 32},
		{"-from 1", "would be repeated", 16},
		{"-from 9", "checkpoint 9", 16},
		{"-reread orders", "no source can read it again", 16},
		{"-out taken -drop-state", "from checkpoint 99", 16},
		{"-more missing", "no such file", 16},
		{"-send missing", "create it, or correct the path", 16},
		{"-hook " + l.Addr().String(), platform.AddressInUse, 16},
		{"-http " + l.Addr().String(), platform.AddressInUse, 16},
	}
}

func (d deployment) wantRefused(r refusal, state string) {
	d.t.Helper()
	got := try(d.t, nil, slowCounts(r.groups, func() { panic("it runs") }), r.args+d.flags(state))
	if got.code != ExitFailure || !strings.Contains(got.stderr, r.want) {
		d.t.Errorf("%s: exit code %d, stderr %q; want %q", r.args, got.code, got.stderr, r.want)
	}
}

// TestRefusedStartChangesNothing tries each refusal on the state directory, and on a new one with the bucket.
func TestRefusedStartChangesNothing(t *testing.T) {
	long.Gate(t)
	d := newDeployment(t)
	d.start("-1s")()
	d.start("-1s")()
	check := func(r refusal, states ...string) {
		t.Helper()
		before := d.hashes()
		for _, state := range states {
			d.wantRefused(r, state)
			if !maps.Equal(d.hashes(), before) {
				t.Fatalf("%s (%s): the start on %s has changed files", r.args, r.want, state)
			}
		}
	}
	own := filepath.Join(d.dir, "state")
	for _, r := range d.refusals() {
		check(r, own, t.TempDir())
	}

	d.write("in.txt", "a\n")
	check(refusal{"", "in.txt", 16}, own, t.TempDir())
	if err := os.RemoveAll(filepath.Join(d.dir, "bucket", "packs")); err != nil {
		t.Fatal(err)
	}
	check(refusal{"", "it is missing", 16}, t.TempDir())
}

// TestRefusedStartSparesOldVersion also plans changes of the flow that runs.
func TestRefusedStartSparesOldVersion(t *testing.T) {
	long.Gate(t)
	d := newDeployment(t)
	d.start("-1s")()
	d.start("-1s")()
	defer d.start("-1s")() // its final checkpoint fails if the bucket has another owner
	for _, r := range d.refusals() {
		d.wantRefused(r, t.TempDir())
	}

	own := d.flags(filepath.Join(d.dir, "state"))
	got := try(t, nil, slowCounts(16, nil), "plan -more in.txt"+own)
	want := regexp.MustCompile(`(?s)another process uses.*more +add.*count +keep`)
	if got.code != ExitOK || !want.MatchString(got.stdout) {
		t.Errorf("exit code %d, stdout %q, stderr %q", got.code, got.stdout, got.stderr)
	}

	got = try(t, nil, slowCounts(16, nil), "plan -o json -step sum -more missing -from 1"+own)
	var plan struct {
		Flow  string
		Start startJSON
	}
	err := json.Unmarshal([]byte(got.stdout), &plan)
	var steps []string
	for _, r := range plan.Start.Refusals {
		steps = append(steps, r.Step)
	}
	if err != nil || got.code != ExitFailure || plan.Flow != "counts" || plan.Start.Checkpoint != 1 ||
		!slices.Equal(steps, []string{"count", "out", "more"}) || len(plan.Start.Steps) == 0 {
		t.Errorf("exit code %d, %v, stdout %s", got.code, err, got.stdout)
	}
}

// tables is a silent source whose service is away, and that passes on what it is asked to read again.
type tables struct {
	twoHalves
	asked chan []string
}

func (tables) Grows() bool      { return true }
func (tables) Tables() []string { return []string{"orders", "customers"} }

func (tables) Check(_ context.Context, t operator.Trial) error {
	if t.IsStart {
		return nil
	}
	return operator.Unavailable(io.ErrClosedPipe)
}

func (s tables) Start(_ context.Context, site operator.Site) error {
	s.asked <- slices.Sorted(maps.Keys(site.Rereads))
	return nil
}

func (s tables) Reread(_ context.Context, names []string) (bool, error) {
	s.asked <- names
	return true, nil
}

func (s tables) options() Options {
	f := dataflow.Define("db", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) {
		dataflow.Write(dataflow.Read[string](g, "in", s), "out", nowhere{})
	})
	return Options{Flows: []*dataflow.Flow{f}}
}

func TestPlanWithoutService(t *testing.T) {
	got := try(t, nil, tables{}.options(), "plan -state "+t.TempDir())
	if got.code != ExitOK || !strings.Contains(got.stdout, `not checked: flow "db": step "in"`) {
		t.Errorf("exit code %d, stdout %q, stderr %q", got.code, got.stdout, got.stderr)
	}
}

func TestRereadCommand(t *testing.T) {
	s := tables{asked: make(chan []string, 2)}
	ctx, stop := context.WithCancel(t.Context())
	o, stderr, code := s.options(), &buffer{news: make(chan struct{}, 1)}, make(chan int, 1)
	o.Args = strings.Fields("prog -http 127.0.0.1:0 -reread all -interval 10ms -log-level info")
	o.Stdout, o.Stderr, o.Env = io.Discard, stderr, func(string) string { return "" }
	go func() { code <- Run(ctx, o) }()
	defer func() { stop(); <-code }()
	at := stderr.await(t, regexp.MustCompile(`status at http://([^/]+)/`))[1]
	if got := <-s.asked; !slices.Equal(got, []string{"customers", "orders"}) {
		t.Errorf("the start reads %q again", got)
	}

	got := try(t, nil, s.options(), "reread -http "+at+" orders")
	for strings.Contains(got.stderr, "is not running") { // yet
		got = try(t, nil, s.options(), "reread -http "+at+" orders")
	}
	if got.code != ExitOK || !strings.Contains(got.stdout, "read orders again") ||
		!slices.Equal(<-s.asked, []string{"orders"}) {
		t.Errorf("exit code %d, stdout %q, stderr %q", got.code, got.stdout, got.stderr)
	}
	if got := try(t, nil, s.options(), "reread -http "+at+" orders lines"); got.code != ExitFailure ||
		!strings.Contains(got.stderr, `"lines": no source can read it again; want customers, orders or all`) {
		t.Errorf("exit code %d, stderr %q", got.code, got.stderr)
	}
}
