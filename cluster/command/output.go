package command

import (
	"bufio"
	"cmp"
	_ "embed" // output.txt
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"text/tabwriter"
	"text/template"
	"time"

	"golang.org/x/term"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/script"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

//go:embed output.txt
var outputSource string

// outputs has a template for the output of each command that prints checkpoints or an answer of a cluster. Tabs
// separate the columns of tables.
var outputs = template.Must(template.New("outputs").Funcs(template.FuncMap{
	"bytes": report.Bytes, "count": report.Count[int], "contents": contentsOf,
	"time":  func(watermark int64) string { return report.Time(operator.Timestamp(watermark)) },
	"date":  func(t time.Time) string { return t.UTC().Format(time.DateTime) },
	"state": report.StateOf, "join": strings.Join, "nanos": func(n int64) time.Duration { return time.Duration(n) },
	"local":        func(t *timestamppb.Timestamp, layout string) string { return t.AsTime().Local().Format(layout) },
	"ago":          func(now, t time.Time) string { return report.Duration(now.Sub(t)) },
	"ubytes":       func(n uint64) string { return report.Bytes(int64(min(n, math.MaxInt64))) },
	"moving":       func(groups uint32) string { return report.Moving(int(groups)) },
	"changesFirst": changesFirst, "split": script.Split, "listing": listing, "replication": replicationText,
	"cell": firstLine, "lines": func(text string) []string { return strings.FieldsFunc(text, isNewline) },
}).Parse(outputSource))

func isNewline(r rune) bool { return r == '\n' }

// firstLine returns the first line of a string for a cell of a table. It adds an ellipsis if there are more lines.
func firstLine(text string) string {
	first, rest, _ := strings.Cut(strings.TrimSpace(text), "\n")
	if rest != "" {
		first += " …"
	}
	return strings.ReplaceAll(first, "\t", " ")
}

// writeText executes one of the outputs with data as .Of.
func (a *app) writeText(w io.Writer, text string, data any) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	state := cmp.Or(a.settings.State, a.storeWords().Name)
	err := outputs.ExecuteTemplate(t, text, map[string]any{"Of": data, "Now": a.now(), "State": state})
	return cmp.Or(err, t.Flush())
}

// contents describes the state in a checkpoint.
type contents struct {
	All    stateSize
	States map[state]stateSize
	Splits []snapshot.SplitOffset // how far sources have read
}

// A state is one keyed state of a step. All subtasks of the step share it.
type state struct{ Step, State, Key, Value, Meaning string }

// A stateSize is the size of a state in a checkpoint. An entry that has changed since an earlier checkpoint counts once
// for each segment that contains it.
type stateSize struct {
	Bytes             int64
	Entries, Segments int
}

// plus returns the size with one more segment.
func (s stateSize) plus(r snapshot.Ref) stateSize {
	return stateSize{s.Bytes + int64(r.Bytes), s.Entries + int(r.Entries), s.Segments + 1}
}

func contentsOf(m *snapshot.Manifest) contents {
	c := contents{States: map[state]stateSize{}}
	for _, t := range m.Tasks {
		c.Splits = append(c.Splits, t.Splits...)
		for _, s := range t.States {
			key := state{s.Step, s.State, oneLine(s.KeySchema), oneLine(s.ValueSchema),
				strings.ReplaceAll(s.Meaning, "\n", ", ")}
			for _, r := range s.Segments {
				c.All = c.All.plus(r)
				c.States[key] = c.States[key].plus(r)
			}
		}
	}
	return c
}

// oneLine joins the lines of a schema for a cell of a table.
func oneLine(schema string) string { return strings.Join(strings.Fields(schema), " ") }

type confirmFlags struct {
	Yes bool `help:"do not ask for a confirmation at the terminal"`
}

// keyboard returns standard input if a person can read a question and answer it there, and nil for scripts.
func keyboard() io.Reader {
	if term.IsTerminal(int(os.Stdin.Fd())) && term.IsTerminal(int(os.Stderr.Fd())) {
		return os.Stdin
	}
	return nil
}

// confirm asks a question before a command does something that cannot be undone. It returns an error unless the answer
// is yes. It asks nothing in scripts and with -yes.
func (a *app) confirm(question string) error {
	in := a.keyboard()
	if in == nil || a.confirmFlags.Yes || a.out.json {
		return nil
	}

	fmt.Fprintf(a.out, "%s [y/N] ", question)
	answer, err := bufio.NewReader(in).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return errors.New("not confirmed; nothing has changed")
	}
	return nil
}
