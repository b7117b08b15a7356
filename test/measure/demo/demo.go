// Package demo prints the demonstrations of the six research systems, which the README lists.
//
// A demonstration runs the real engine for about a minute. It says what it is going to do, shows its progress, draws
// what it has measured in the terminal, and compares the engine's results with an oracle. It fails only if these
// results are wrong, never because of a speed.
//
// The tests with the tag system run the commands of the README; make deep NAME=demos runs these.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/actors/meter"
)

// width is the number of columns at which paragraphs are wrapped.
const width = 96

// A Show is a demonstration in progress.
type Show struct {
	out, progress io.Writer
	dir           string
	began         time.Time
}

// New returns a show that prints its report to out and its progress to progress. It saves pictures in dir.
func New(out, progress io.Writer, dir string) *Show {
	return &Show{out: out, progress: progress, dir: dir, began: time.Now()}
}

// Title prints a heading, and a warning if the machine is busy.
func (s *Show) Title(text string) {
	fmt.Fprintf(s.out, "\n%s\n%s\n", text, strings.Repeat("═", utf8.RuneCountInString(text)))
	if free, isKnown := freeCPUs(); isKnown && free < 1.5 {
		s.Say("Only %.1f CPUs are free, and this needs two. Its results will be right, but its measurements may not.", free)
	}
}

// freeCPUs watches the machine for half a second, and returns the number of CPUs that were idle.
func freeCPUs() (free float64, isKnown bool) {
	busyBefore, allBefore := meter.MachineTime()
	time.Sleep(500 * time.Millisecond)
	busy, all := meter.MachineTime()
	if all == allBefore {
		return 0, false
	}
	return float64(runtime.NumCPU()) * (1 - float64(busy-busyBefore)/float64(all-allBefore)), true
}

// Run runs a demonstration that saves its pictures in dir.
func Run(ctx context.Context, dir string, demonstrate func(context.Context, *Show) error) error {
	if _, err := os.Stat("go.work"); err != nil {
		return fmt.Errorf("%w; run this command at the top of the repository, where it finds its data", err)
	}
	err := demonstrate(ctx, New(os.Stdout, os.Stderr, dir))
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return err
}

// Say prints a paragraph.
func (s *Show) Say(format string, args ...any) {
	fmt.Fprintln(s.out)
	line := ""
	for word := range strings.FieldsSeq(fmt.Sprintf(format, args...)) {
		switch {
		case line == "":
			line = word
		case utf8.RuneCountInString(line+" "+word) > width:
			fmt.Fprintln(s.out, line)
			line = word
		default:
			line += " " + word
		}
	}
	fmt.Fprintln(s.out, line)
}

// List prints indented lines.
func (s *Show) List(lines ...string) {
	for _, line := range lines {
		fmt.Fprintln(s.out, " ", line)
	}
}

// Quote prints a command and its output.
func (s *Show) Quote(command, output string) {
	fmt.Fprintf(s.out, "\n  $ %s\n", command)
	for line := range strings.Lines(strings.TrimRight(output, "\n") + "\n") {
		fmt.Fprint(s.out, "  ", line)
	}
}

// Step reports progress, with the time since the start.
func (s *Show) Step(format string, args ...any) {
	fmt.Fprintf(s.progress, "  %3.0f s  %s\n", time.Since(s.began).Seconds(), fmt.Sprintf(format, args...))
}

// Checked prints a result that has been compared with an oracle.
func (s *Show) Checked(format string, args ...any) { s.Say("Checked: "+format, args...) }

// Picture lets draw write a file with a name, and prints its path.
func (s *Show) Picture(name string, draw func(path string) error) error {
	path := filepath.Join(s.dir, name)
	if err := os.MkdirAll(s.dir, 0o777); err != nil {
		return fmt.Errorf("save the picture: %w; choose another directory with -out", err)
	}
	if err := draw(path); err != nil {
		return fmt.Errorf("save the picture: %w", err)
	}
	s.Say("Picture: %s", path)
	return nil
}
