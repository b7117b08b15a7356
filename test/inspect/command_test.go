//go:build system

package inspect

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster/command"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
)

// link is a key with a password, which must come back as it is, and with a control sequence.
const link = "https://ann:pw@example.com/\x1b[2J<b>"

// A notebook has the first three payments of a key.
type notebook struct{ list dataflow.List[payment] }

func (n *notebook) Process(c *dataflow.Context[string, int], p payment) error {
	if p.N >= 3 {
		return nil
	}
	return n.list.Append(c, p)
}

var shop = dataflow.Define("shop", dataflow.ExactlyOnce, func(g *dataflow.Graph, p struct{ In string }) {
	payments := gen.Records(g, "payments", -1, func(i int64) payment { return payment{N: int(i), Card: "4111"} },
		gen.Splits[payment](1), gen.Rate[payment](200),
		dataflow.EventTime(func(payment) time.Time { return second(1) }, 0))
	byLink := dataflow.KeyBy(payments, "by-link", func(payment) string { return link })
	dataflow.Process(byLink, "notes", func() *notebook { return &notebook{dataflow.NewList[payment]("first")} })
	dataflow.Sort(byLink, "sort")
	file.ReadJSON(g, "lines", p.In, dataflow.OnError[int](dataflow.Drop))
})

func execute(ctx context.Context, stdout, stderr io.Writer, args ...string) int {
	return command.Run(ctx, command.Options{
		Flows: []*dataflow.Flow{shop}, Args: append([]string{"shop"}, args...), Stdout: stdout, Stderr: stderr,
		Env: func(string) string { return "" },
	})
}

// expect repeats a command until it exits with a code, and what it prints matches a pattern. It returns standard
// output.
func expect(t *testing.T, code int, pattern string, args ...string) string {
	t.Helper()
	for ctx := patient(t); ; {
		var stdout, stderr strings.Builder
		got := execute(ctx, &stdout, &stderr, args...)
		said := stdout.String() + stderr.String()
		if strings.ContainsAny(said, "\x1b") || strings.Contains(said, `"4111"`) && args[0] != "checkpoints" {
			t.Fatalf("%q prints %q", args, said)
		}
		if got == code && regexp.MustCompile("(?s)"+pattern).MatchString(said) {
			return stdout.String()
		}
		if ctx.Err() != nil || got == command.ExitUsage || !strings.Contains(strings.Join(args, " "), "-http") {
			t.Fatalf("%q exits with %d and prints %q, want %d and %s", args, got, said, code, pattern)
		}
		select {
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// runShop runs the flow until stop is called, and returns its address.
func runShop(t *testing.T, args ...string) (address string, stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	messages, stderr := io.Pipe()
	var running sync.WaitGroup
	running.Go(func() {
		defer stderr.Close()
		args = append(args, "-http", "127.0.0.1:0", "-stop-timeout", "5m")
		if code := execute(ctx, io.Discard, stderr, args...); code != 0 {
			t.Errorf("the flow exits with %d", code)
		}
	})
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	for lines := bufio.NewScanner(messages); address == "" && lines.Scan(); {
		address = regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(lines.Text())
	}
	running.Go(func() { _, _ = io.Copy(io.Discard, messages) })
	return address, stop
}

func TestCommands(t *testing.T) {
	dir := t.TempDir()
	in, state := filepath.Join(dir, "in.json"), filepath.Join(dir, "state")
	must(t, os.WriteFile(in, []byte("1\nx\n"), 0o600))
	address, stop := runShop(t, "-in", in, "-state", state)
	live := func(code int, pattern, name string, args ...string) string {
		t.Helper()
		return expect(t, code, pattern, append([]string{name, "-http", address}, args...)...)
	}
	stored := func(code int, pattern string, args ...string) string {
		t.Helper()
		return expect(t, code, pattern, append([]string{"state", "-state", state, "-in", in}, args...)...)
	}

	const entries = `first: 3 entries\n  1 +\{"N":1,"Card":"\*\*\*","Rate":0\}\n  and 1 more: -only first -offset 2\n`
	live(0, `notes +int +string +yes`, "tap")
	live(0, `^(1970-01-01T00:00:01Z  "https://ann:pw@[^\n]*"  \{"N":\d+,[^\n]*\n){2}showed 2 of`, "tap", "-n", "2",
		"by-link", link)
	live(0, `^\{"eventTime":[^\n]*"record":\{"N":\d*7,"Card"`, "tap", "-n", "1", "-o", "json", "-text", `7,"card`,
		"payments")
	live(0, `^showed 0 of [1-9].* 0 had the key`, "tap", "-for", "1s", "by-link", "nobody")
	live(0, `lines: unreadable at \S*in.json, line 2: .*\n  "x"\n`, "tap", "-dropped")
	live(0, `not yet committed.*`+entries, "state", "-offset", "1", "-limit", "1", "notes", link)
	live(0, `first: nothing`, "state", "notes", "nobody")
	live(1, `no step "nots"; the flow has payments`, "state", "nots", "x")
	live(2, `without a job`, "state", "shop", "notes", "x")
	stored(1, `ask the running flow`, "notes", link)

	var listing struct{ Keys []string }
	must(t, json.Unmarshal([]byte(live(0, `"complete": true`, "state", "-o", "json", "notes")), &listing))
	if len(listing.Keys) != 1 || listing.Keys[0] != link {
		t.Errorf("the keys are %q", listing.Keys)
	}

	stop()
	stored(0, `in checkpoint \d.*`+entries, "-offset", "1", "-limit", "1", "notes", link)
	stored(0, `"label": 2,\s+"value": \{\s+"N": 2,`, "-o", "json", "notes", link)
	stored(0, `^"https://ann:pw@[^\n]*"\n$`, "sort")
	stored(1, `no keys; steps with state: notes, sort`, "payments", "x")

	quoted, _ := json.Marshal(link)
	expect(t, 0, `^\{"state":"held/0"`, "checkpoints", "dump", "-state", state, "-key", string(quoted), "latest",
		"sort")
	expect(t, 0, `no entry has the key 7`, "checkpoints", "dump", "-state", state, "-key", "7", "latest", "sort")
}
