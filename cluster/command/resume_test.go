package command

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// twoHalves is a source of four words. If interrupts is set, it interrupts the flow after two of them.
type twoHalves struct{ interrupts chan os.Signal }

func (twoHalves) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "all"}}, nil
}

func (twoHalves) Grows() bool { return false }

func (twoHalves) Replayable() bool { return true }

func (s twoHalves) Open(
	_ context.Context, _ operator.Split, offset []byte,
) (dataflow.Reader[string], error) {
	return &halfReader{s.interrupts, len(offset)}, nil
}

type halfReader struct {
	interrupts chan os.Signal
	next       int
}

func (r *halfReader) Read(ctx context.Context, in *operator.Intake[string]) error {
	if r.next == 2 && r.interrupts != nil {
		r.interrupts <- syscall.SIGTERM
		<-ctx.Done()
		return ctx.Err()
	}
	for _, word := range []string{"to", "be", "be", "to"}[r.next : r.next+2] {
		in.Append(word, operator.MinTimestamp)
	}
	if r.next += 2; r.next < 4 {
		return nil
	}
	return io.EOF
}

func (r *halfReader) Offset() []byte { return make([]byte, r.next) }

func (*halfReader) Close() error { return nil }

type halfParams struct {
	Out    string
	Step   string `default:"count"`
	Sink   string `default:"out"`
	Rename bool   `help:"give renamed steps their aliases"`
}

// halves returns a program that counts words. The file names of its sink start with the name of the step.
func halves(interrupts chan os.Signal) Options {
	return Options{Interrupts: interrupts, Flows: []*dataflow.Flow{
		dataflow.Define("halves", dataflow.ExactlyOnce, func(g *dataflow.Graph, p halfParams) {
			var count, out []dataflow.Option
			if p.Rename {
				count, out = append(count, dataflow.Alias("count")), append(out, dataflow.Alias("out"))
			}
			byWord := dataflow.KeyBy(dataflow.Read(g, "in", twoHalves{interrupts}), "by", strings.Clone)
			var opts []file.WriteOption
			for _, o := range out {
				opts = append(opts, o)
			}
			file.WriteJSON(dataflow.Rolling(byWord, p.Step, agg.Count[string](), count...), p.Sink, p.Out+"/", opts...)
		}),
	}}
}

// stoppedHalves runs the flow up to the middle of its input. It returns the state and output directories, and the flags
// that set them.
func stoppedHalves(t *testing.T) (flags, state, out string) {
	t.Helper()
	state, out = t.TempDir(), t.TempDir()
	flags = " -quiet -interval -1s -restart-attempts 0 -state " + state + " -out " + out
	got := try(t, nil, halves(make(chan os.Signal, 2)), flags)
	if got.code != ExitOK {
		t.Fatalf("exit code %d, stderr %q", got.code, got.stderr)
	}
	return flags, state, out
}

// readOutput returns the committed output of the sink.
func readOutput(t *testing.T, out string) string {
	t.Helper()
	var text string
	files, err := filepath.Glob(filepath.Join(out, "*.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		text += string(b)
	}
	return text
}

// listFiles returns the files below a directory with their sizes and modification times.
func listFiles(t *testing.T, dir string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err == nil {
			var fi os.FileInfo
			if fi, err = e.Info(); err == nil {
				b.WriteString(path + " " + report.Bytes(fi.Size()) + " " + fi.ModTime().String() + "\n")
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// TestPlanOfState prints which checkpoint a flow would resume from, before and after changes of the flow. The command
// must not change the state directory.
func TestPlanOfState(t *testing.T) {
	flags, state, _ := stoppedHalves(t)
	before := listFiles(t, state)
	for _, c := range []struct {
		args           string
		code           int
		stdout, stderr []string
	}{
		{"plan", ExitOK, []string{"flow halves: exactly-once", "the flow resumes from checkpoint 1, taken",
			"STEP   STATE  ENTRIES", "count  acc    2 ", "TO COMMIT"}, nil},
		{"plan -step sum", ExitFailure, []string{"flow halves: exactly-once"}, []string{
			`restore checkpoint 1: step "count": the flow no longer has the step`, `its state "acc"`,
			`dataflow.Alias("count")`, "-drop-state"}},
		{"plan -sink to", ExitOK, []string{"count  acc    2 "}, nil},
		{"plan -step sum -sink to -rename", ExitOK, []string{"sum   acc    2 "}, nil},
		{"plan -step sum -drop-state", ExitOK, []string{`discarded: step "count"`}, nil},
		{"plan -from 1", ExitOK, []string{"from checkpoint 1"}, nil},
		{"plan -from 9", ExitFailure, nil, []string{"load checkpoint 9: no such checkpoint"}},
	} {
		got := try(t, nil, halves(nil), c.args+flags)
		if got.code != c.code {
			t.Errorf("%s: exit code %d, want %d", c.args, got.code, c.code)
		}
		for _, want := range c.stdout {
			if !strings.Contains(got.stdout, want) {
				t.Errorf("%s: stdout %q, want %q in it", c.args, got.stdout, want)
			}
		}
		for _, want := range c.stderr {
			if !strings.Contains(got.stderr, want) {
				t.Errorf("%s: stderr %q, want %q in it", c.args, got.stderr, want)
			}
		}
	}
	if after := listFiles(t, state); after != before {
		t.Errorf("the command has changed the state directory from\n%sto\n%s", before, after)
	}
	got := try(t, nil, halves(nil), "plan -format json"+flags)
	if got.code != ExitOK || !json.Valid([]byte(got.stdout)) || !strings.Contains(got.stderr, "resumes from") {
		t.Errorf("JSON: exit code %d, stdout %q, stderr %q", got.code, got.stdout, got.stderr)
	}
}

func TestPlanOfStateInUse(t *testing.T) {
	flags, state, _ := stoppedHalves(t)
	s, err := snapshot.Open(snapshot.Config{Dir: state, Flow: "halves"})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	got := try(t, nil, halves(nil), "plan"+flags)
	if got.code != ExitOK || !strings.Contains(got.stdout, "the flow resumes from checkpoint 1") {
		t.Errorf("exit code %d, stdout %q, stderr %q", got.code, got.stdout, got.stderr)
	}
}

func TestPlanOfNoState(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "none")
	got := try(t, nil, halves(nil), "plan -out "+t.TempDir()+" -state "+dir)
	if got.code != ExitOK || !strings.Contains(got.stdout, "none yet; the flow starts from the beginning") {
		t.Errorf("exit code %d, stdout %q, stderr %q", got.code, got.stdout, got.stderr)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the command has created the state directory")
	}
}

// TestRunAfterRename resumes a flow whose steps have other names: without aliases, which is refused, with aliases, and
// with -drop-state.
func TestRunAfterRename(t *testing.T) {
	const first = `{"Key":"to","Value":1}` + "\n" + `{"Key":"be","Value":1}` + "\n"
	for _, c := range []struct {
		args, stderr, second string
		code                 int
	}{
		{"", "", `{"Key":"be","Value":2}` + "\n" + `{"Key":"to","Value":2}` + "\n", ExitOK},
		{"-step sum -sink to", `step "count": the flow no longer has the step`, "", ExitFailure},
		{"-rename -step sum -sink to", "", `{"Key":"be","Value":2}` + "\n" + `{"Key":"to","Value":2}` + "\n", ExitOK},
		{"-drop-state -step sum -sink to", "discarded",
			`{"Key":"be","Value":1}` + "\n" + `{"Key":"to","Value":1}` + "\n", ExitOK},
	} {
		flags, _, out := stoppedHalves(t)
		got := try(t, nil, halves(nil), c.args+flags)
		if got.code != c.code || !strings.Contains(got.stderr, c.stderr) {
			t.Errorf("%s: exit code %d, stderr %q", c.args, got.code, got.stderr)
		}
		if text := readOutput(t, out); text != first+c.second {
			t.Errorf("%s: output %q, want %q", c.args, text, first+c.second)
		}
	}
}
