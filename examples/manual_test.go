//go:build system

package examples_test

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
)

// help returns what a program prints for "help TOPIC".
func help(t *testing.T, topic string) string {
	t.Helper()
	var text bytes.Buffer
	flow := dataflow.Define("empty", dataflow.BestEffort, func(*dataflow.Graph, struct{}) {})
	options := cluster.Options{Flows: []*dataflow.Flow{flow}, Args: []string{"empty", "help", topic}, Stdout: &text}
	if code := cluster.Run(t.Context(), options); code != cluster.ExitOK {
		t.Fatalf("help %s: exit code %d", topic, code)
	}
	return text.String()
}

// These match a command's name in a help text and in a table.
var (
	commandLine = regexp.MustCompile(`(?m)^ {3}([a-z][a-z-]*) {2,}\S`)
	commandRow  = regexp.MustCompile("(?m)^\\| \\[?`([a-z -]+)`")
)

// TestManualCommands compares the tables of commands and subcommands with the help texts.
func TestManualCommands(t *testing.T) {
	var got, want []string
	for _, row := range commandRow.FindAllStringSubmatch(string(read(t, "../docs/reference/commands.md")), -1) {
		got = append(got, row[1])
	}
	for _, command := range commandLine.FindAllStringSubmatch(help(t, "commands"), -1) {
		want = append(want, command[1])
		if command[1] == "completion" || command[1] == "submit" { // their subcommands are shells and flows
			continue
		}
		_, subcommands, _ := strings.Cut(help(t, command[1]), "COMMANDS:")
		for _, sub := range commandLine.FindAllStringSubmatch(subcommands, -1) {
			want = append(want, command[1]+" "+sub[1])
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("docs/reference/commands.md has\n%q\nand the help has\n%q", got, want)
	}
}

// flagLine matches a flag in a help text: its name, perhaps its type, and perhaps its default.
var flagLine = regexp.MustCompile(`(?m)^ +-([a-z-]+)( \w+)? {2,}.*?(?:\(default (.*)\))?$`)

// TestManualFlags compares the table of flags with the help text.
func TestManualFlags(t *testing.T) {
	general, _, _ := strings.Cut(help(t, "flags"), "Other:\n")

	page := string(read(t, "../docs/reference/flags.md"))
	flags := flagLine.FindAllStringSubmatch(general, -1)
	if len(flags) < 20 {
		t.Fatalf("found %d flags in the help text:\n%s", len(flags), general)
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
