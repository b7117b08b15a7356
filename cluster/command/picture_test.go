package command

import (
	"context"
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// TestPicture runs a flow on the real engine. The picture must show its final checkpoint.
func TestPicture(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "run.svg")
	o := Options{Flows: []*dataflow.Flow{copyFlow("copy")}}
	got := try(t, nil, o, "-latency 1s -state "+filepath.Join(dir, "state")+" -picture "+path)
	if got.code != ExitOK {
		t.Fatalf("exit code %d, stderr %q", got.code, got.stderr)
	}
	svg := parsePicture(t, path)
	if svg.classes["band"] < 4 { // one in each panel, and one in the key
		t.Errorf("got %d bands, want a checkpoint in each of 3 panels and the key", svg.classes["band"])
	}
	if svg.classes["line"] < 4 {
		t.Errorf("got %d lines, want records read and written, latency and credits in use", svg.classes["line"])
	}
	for _, want := range []string{"flow copy, policy governor", "goal 1s", "records a second"} {
		if !strings.Contains(svg.text, want) {
			t.Errorf("got texts %q, want %q among them", svg.text, want)
		}
	}
	only(t, dir, "run.svg", "state")
}

// TestPictureOfFailure draws a run with a checkpoint and a restart that fails at its end.
func TestPictureOfFailure(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "run.svg")
	write(t, path, "an older picture")
	job := &fakeJob{stats: stats.Job{Attempt: 1}}
	job.run = func(context.Context) error {
		s := stats.Job{Attempt: 2, Trouble: "it had to restart: a < b"}
		s.Checkpoints.Last = stats.Checkpoint{ID: 1, At: time.Now(), Duration: time.Millisecond}
		job.setStats(s)
		if got := read(t, path); got != "an older picture" {
			t.Errorf("during the run: got %q, want the older picture", got)
		}
		only(t, dir, "run.svg")
		return errors.New("boom")
	}
	got := try(t, job, Options{Flows: []*dataflow.Flow{copyFlow("copy")}}, "-picture "+path)
	if got.code != ExitFailure || !strings.Contains(got.stderr, "boom") {
		t.Errorf("exit code %d, stderr %q", got.code, got.stderr)
	}
	svg := parsePicture(t, path)
	if svg.classes["band"] != 4 || svg.classes["mark"] != 4 {
		t.Errorf("got %v, want a band and a mark in each of 3 panels and a key", svg.classes)
	}
	if strings.Count(svg.text, "it had to restart: a < b") != 3 {
		t.Errorf("got texts %q, want the restart three times", svg.text)
	}
	only(t, dir, "run.svg")
}

// TestPictureOfAbortedRun aborts a run that hangs.
func TestPictureOfAbortedRun(t *testing.T) {
	path := filepath.Join(t.TempDir(), "run.svg")
	interrupts := make(chan os.Signal, 2)
	interrupts <- os.Interrupt
	interrupts <- os.Interrupt
	hang := make(chan struct{})
	defer close(hang)
	job := &fakeJob{run: func(context.Context) error { <-hang; return nil }}
	got := try(t, job, Options{
		Flows: []*dataflow.Flow{copyFlow("copy")}, Interrupts: interrupts, now: steppingClock(sameRequest),
	}, "-picture "+path)
	if got.code != ExitAborted {
		t.Errorf("exit code %d, stderr %q", got.code, got.stderr)
	}
	parsePicture(t, path)
}

// TestPicturePathIsChecked sets paths that cannot be written. The run must not start.
func TestPicturePathIsChecked(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "file"), "kept")
	for path, want := range map[string]string{
		"none/run.svg": platform.NoSuchFile,
		"file/run.svg": platform.NotADirectory,
		".":            "it is not a file",
	} {
		path = filepath.Join(dir, path)
		ran := false
		job := &fakeJob{run: func(context.Context) error { ran = true; return nil }}
		got := try(t, job, Options{Flows: []*dataflow.Flow{copyFlow("copy")}}, "-picture "+path)
		if got.code != ExitUsage || ran || !strings.Contains(got.stderr, "-picture "+path+": ") ||
			!strings.Contains(got.stderr, want) {
			t.Errorf("%s: exit code %d, ran %v, stderr %q, want %q", path, got.code, ran, got.stderr, want)
		}
	}
	only(t, dir, "file")
}

// TestNoPictureOfRunThatDoesNotStart must not leave a file.
func TestNoPictureOfRunThatDoesNotStart(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "run.svg")
	got := try(t, &fakeJob{}, Options{Flows: []*dataflow.Flow{copyFlow("copy")}},
		"-http nowhere:-1 -picture "+path)
	if got.code != ExitFailure {
		t.Errorf("exit code %d, stderr %q", got.code, got.stderr)
	}
	only(t, dir)
}

// TestPictureErrorFailsRun makes the path unwritable during the run.
func TestPictureErrorFailsRun(t *testing.T) {
	path := filepath.Join(t.TempDir(), "run.svg")
	shown := false
	job := &fakeJob{run: func(context.Context) error { return os.Mkdir(path, 0o777) }}
	got := try(t, job, Options{
		Flows: []*dataflow.Flow{copyFlow("copy")},
		After: func(any, io.Writer) error { shown = true; return nil },
	}, "-picture "+path)
	if got.code != ExitFailure || !shown || !strings.Contains(got.stderr, "write the picture: ") {
		t.Errorf("exit code %d, result shown %v, stderr %q", got.code, shown, got.stderr)
	}
	only(t, filepath.Dir(path), "run.svg")
}

// drawn has the parts of a picture that tests check.
type drawn struct {
	classes map[string]int // number of elements of each class
	text    string
}

// parsePicture fails the test unless the file is well-formed XML.
func parsePicture(t *testing.T, path string) drawn {
	t.Helper()
	s := drawn{classes: map[string]int{}}
	d := xml.NewDecoder(strings.NewReader(read(t, path)))
	for {
		token, err := d.Token()
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		switch token := token.(type) {
		case xml.CharData:
			s.text += string(token)
		case xml.StartElement:
			for _, a := range token.Attr {
				if a.Name.Local == "class" {
					s.classes[a.Value]++
				}
			}
		}
	}
	return s
}

// only fails the test unless a directory has exactly the given entries.
func only(t *testing.T, dir string, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Error(err)
	}
	var got []string
	for _, e := range entries {
		got = append(got, e.Name())
	}
	if strings.Join(got, " ") != strings.Join(want, " ") {
		t.Errorf("%s: got entries %q, want %q", dir, got, want)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Error(err)
	}
	return string(data)
}
