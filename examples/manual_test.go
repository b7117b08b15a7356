package examples_test

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/test/kit/markdown"
)

// dedupe lets each order id through once a day.
type dedupe struct{ seen dataflow.Value[bool] }

func newDedupe() *dedupe {
	return &dedupe{dataflow.NewValue[bool]("seen", dataflow.TTL(24*time.Hour))}
}

func (d *dedupe) Process(c *dataflow.Context[string, Order], o Order) error {
	seen, err := d.seen.Get(c)
	if err != nil || seen {
		return err
	}
	c.Emit(o)
	return d.seen.Set(c, true)
}

func TestDedupe(t *testing.T) {
	script := dataflowtest.NewScript[Order]().
		At(0, Order{ID: "a", Cents: 1}, Order{ID: "b", Cents: 2}, Order{ID: "a", Cents: 3}).
		Watermark(25*time.Hour).
		At(25*time.Hour, Order{ID: "a", Cents: 4})
	dataflowtest.Operator(t, script, func(orders dataflow.Stream[Order]) {
		once := dataflow.Process(dataflow.KeyBy(orders, "by-id", orderID), "dedupe", newDedupe)
		dataflowtest.Expect(once, "out", Order{ID: "a", Cents: 1}, Order{ID: "b", Cents: 2}, Order{ID: "a", Cents: 4})
	})
}

// TestManualCode finds each block of Go in the manual in this package's files, so that it compiles.
func TestManualCode(t *testing.T) {
	var code strings.Builder
	for _, name := range []string{"doc_test.go", "manual_test.go", "quiet_test.go", "time_test.go"} {
		code.Write(read(t, name))
	}
	source := markdown.Unindent(code.String())

	for _, page := range []string{"flows.md", "windows.md"} {
		for _, block := range markdown.Code(t, "../docs/"+page, "go") {
			if !strings.Contains(source, markdown.Unindent(block)) {
				t.Errorf("docs/%s shows code that this package does not have:\n%s", page, block)
			}
		}
	}
}

// flagLine matches a flag in a help text: its name, perhaps its type, and perhaps its default.
var flagLine = regexp.MustCompile(`(?m)^ +-([a-z-]+)( \w+)? {2,}.*?(?:\(default (.*)\))?$`)

// TestManualFlags compares the table of flags with the help text.
func TestManualFlags(t *testing.T) {
	var help bytes.Buffer
	flow := dataflow.Define("empty", dataflow.BestEffort, func(*dataflow.Graph, struct{}) {})
	options := cluster.Options{Flows: []*dataflow.Flow{flow}, Args: []string{"empty", "help", "flags"}, Stdout: &help}
	if code := cluster.Run(context.Background(), options); code != cluster.ExitOK {
		t.Fatalf("-help: exit code %d", code)
	}
	general, _, _ := strings.Cut(help.String(), "Other:\n")

	page := string(read(t, "../docs/reference/flags.md"))
	flags := flagLine.FindAllStringSubmatch(general, -1)
	if len(flags) < 20 {
		t.Fatalf("found %d flags in the help text:\n%s", len(flags), help.String())
	}
	for _, f := range flags {
		name, value := "`-"+f[1]+"`", f[3]
		row := slices.IndexFunc(strings.Split(page, "\n"), func(line string) bool {
			return strings.HasPrefix(line, "| ") && strings.Contains(line, name) && strings.Contains(line, value)
		})
		if row < 0 {
			t.Errorf("docs/reference/flags.md has no row for %s with the default %q", name, value)
		}
	}
}

// sentMetric matches a call that reports or describes a metric.
var sentMetric = regexp.MustCompile(`\b(?:send\(m, "|NewDesc\("flyball_)(\w+)"`)

// TestManualMetrics finds each metric in the manual.
func TestManualMetrics(t *testing.T) {
	page := string(read(t, "../docs/reference/metrics.md"))
	metrics := 0
	for _, match := range sentMetric.FindAllStringSubmatch(sources(t, "../cluster"), -1) {
		metrics++
		if !regexp.MustCompile("flyball_(task_|state_)?" + match[1] + "`").MatchString(page) {
			t.Errorf("docs/reference/metrics.md does not have %s", match[1])
		}
	}
	if metrics < 40 {
		t.Errorf("found %d metrics in the source, want 40 or more", metrics)
	}
}

// TestManualMessages finds the messages that the manual explains in the source.
func TestManualMessages(t *testing.T) {
	source := sources(t, "../cluster") + sources(t, "../actors") + sources(t, "../dataflow")
	rows := 0
	for line := range strings.Lines(string(read(t, "../docs/reference/messages.md"))) {
		message, ok := strings.CutPrefix(line, "| `")
		if !ok {
			continue
		}
		rows++
		message, _, _ = strings.Cut(message, "` |")
		for part := range strings.SplitSeq(message, "…") {
			// Parts shorter than this say nothing of their own.
			if part = strings.Trim(part, " ()"); len(part) > 5 && !strings.Contains(source, part) {
				t.Errorf("docs/reference/messages.md explains %q, but no message contains %q", message, part)
			}
		}
	}
	if rows < 10 {
		t.Errorf("found %d messages, want 10 or more", rows)
	}
}

// joinedText matches the end of a string that goes on in the next line.
var joinedText = regexp.MustCompile(`"\s*\+\s*"`)

// sources returns the product's Go files below a directory. Strings that are split over lines are joined.
func sources(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			all.Write(read(t, path))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return joinedText.ReplaceAllString(all.String(), "")
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return text
}
