//go:build system

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gofrs/flock"

	"github.com/flyball-stream/flyball/test/kit/process"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

const faultFlights = 30_000

// runHalf kills a flow after its fourth checkpoint, which has output, and returns a child that resumes it. Most of the
// input is still to be read.
func runHalf(t *testing.T, in input) child {
	t.Helper()
	// On a busy machine the first checkpoints may have no output. Then checkpoints are made less often.
	for interval := 10 * time.Millisecond; interval < 10*time.Second; interval *= 2 {
		dir := t.TempDir()
		c := child{
			In: in.path, Out: filepath.Join(dir, "out"), State: filepath.Join(dir, "state"),
			Parallelism: 2, Split: 128 << 10, Rate: 5_000, Interval: interval,
			Death: process.Death{Point: "inject", Nth: 5}, // when the fourth checkpoint is committed

			PlainWriter: writers.IsPlain(t),
		}
		if p := run(t, c); p.Err != "" {
			t.Fatalf("child: got %+v, want it to be killed", p.report)
		} else if !p.Killed { // the machine is no longer busy, and the input was read before the fifth checkpoint
			interval = time.Millisecond
		} else if len(outputOfFourth(t, c)) > 0 {
			c.Death, c.Rate, c.Interval = process.Death{}, 0, -1
			return c
		}
	}
	t.Fatal("the fourth checkpoint of a flow has no output at any interval")
	return child{}
}

// outputOfFourth returns the output files of checkpoint 4.
func outputOfFourth(t *testing.T, c child) (all []string) {
	t.Helper()
	for _, kind := range []string{"hourly", "day=*/daily out"} {
		files, err := filepath.Glob(filepath.Join(c.Out, kind+"-*-00000004-*.jsonl"))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, files...)
	}
	return all
}

func TestInputVanishes(t *testing.T) {
	t.Parallel()
	in := newInput(t, faultFlights, false)
	c := runHalf(t, in)
	away := in.path + ".away"
	if err := os.Rename(in.path, away); err != nil {
		t.Fatal(err)
	}
	mustFail(t, c, `step "flights"`, in.path)
	if err := os.Rename(away, in.path); err != nil {
		t.Fatal(err)
	}
	mustEnd(t, c)
	in.want.checkAll(t, c.Out)
}

func TestInputReplaced(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func([]byte) []byte{
		"shorter":   func(b []byte) []byte { return b[:len(b)/2] },
		"other":     func(b []byte) []byte { return bytes.Replace(b, []byte("LAS"), []byte("SAL"), 1) },
		"other end": func(b []byte) []byte { return append(b[:len(b)-4], "XYZ\n"...) },
	} {
		t.Run(name, func(t *testing.T) {
			in := newInput(t, faultFlights, name == "other")
			c := runHalf(t, in)
			text, err := os.ReadFile(in.path)
			if err != nil {
				t.Fatal(err)
			}
			if name == "other" {
				text[20] ^= 1
			}
			if err := os.WriteFile(in.path, change(text), 0o666); err != nil {
				t.Fatal(err)
			}
			mustFail(t, c, `step "flights"`, in.path)
			in.want.checkVisible(t, c.Out)
		})
	}
}

func TestOutputVanishes(t *testing.T) {
	t.Parallel()
	in := newInput(t, faultFlights, false)
	c := runHalf(t, in)
	if err := os.RemoveAll(c.Out); err != nil {
		t.Fatal(err)
	}
	mustFail(t, c, ` out"`, c.Out, "is not there")
}

// TestOutputVanishesDuringRun moves the output away while a flow writes it, and back for the next run.
func TestOutputVanishesDuringRun(t *testing.T) {
	t.Parallel()
	in := newInput(t, faultFlights, false)
	c := runHalf(t, in)
	c.Rate, c.Interval = 500, 20*time.Millisecond // slow enough to be still running
	p := start(t, c)
	p.Await(t, "a file of the second run", func() bool {
		files, err := filepath.Glob(filepath.Join(c.Out, "[^.]*-0002-*"))
		return err == nil && len(files) > 0
	})
	away := c.Out + ".away"
	if err := os.Rename(c.Out, away); err != nil {
		t.Fatal(err)
	}
	p.wait(t)
	if !strings.Contains(p.Err, c.Out) || !strings.Contains(p.Err, ` out"`) {
		t.Errorf("child: got %+v, want an error with step and path", p.report)
	}
	t.Log(p.Err)

	if err := os.Rename(away, c.Out); err != nil {
		t.Fatal(err)
	}
	c.Rate, c.Interval = 0, -1
	mustEnd(t, c)
	in.want.checkAll(t, c.Out)
}

func TestStateInUse(t *testing.T) {
	t.Parallel()
	in := newInput(t, faultFlights, false)
	c := runHalf(t, in)
	slow := c
	slow.Rate = 100 // so slow that it runs until it is interrupted
	p := start(t, slow)
	awaitLock(t, c.State)
	mustFail(t, c, c.State, "another process")
	_ = p.Signal(os.Interrupt)
	p.wait(t)
	if p.Err != "" || !p.Stopped {
		t.Fatalf("first child: got %+v, want it to stop", p.report)
	}
	mustEnd(t, c)
	in.want.checkAll(t, c.Out)
}

// awaitLock waits until a process has locked the state directory.
func awaitLock(t *testing.T, dir string) {
	t.Helper()
	lock := flock.New(filepath.Join(dir, "LOCK"), flock.SetFlag(os.O_RDONLY))
	deadline := time.Now().Add(childTimeout)
	for time.Now().Before(deadline) {
		isFree, err := lock.TryLock()
		if err != nil {
			t.Fatal(err)
		}
		if !isFree {
			return
		}
		if err := lock.Unlock(); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Millisecond)
	}
	t.Fatalf("%s is not locked after %v", dir, childTimeout)
}

// TestFileLimit limits the size of files. Writes beyond it fail, and the next run without a limit resumes.
func TestFileLimit(t *testing.T) {
	t.Parallel()
	in := newInput(t, faultFlights, false)
	for _, limit := range []uint64{1 << 10, 64 << 10, 1 << 20} {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			c := runHalf(t, in)
			limited := c
			limited.FileLimit = limit
			if p := run(t, limited); p.Err != "" {
				t.Log(p.Err)
			}
			in.want.checkVisible(t, c.Out)
			mustEnd(t, c)
			in.want.checkAll(t, c.Out)
		})
	}
}
