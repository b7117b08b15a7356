package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/test/measure"
)

// A survey runs sections at the top of the repository.
type survey struct {
	again, quick bool
	log          io.Writer
}

func main() {
	v := survey{log: os.Stderr}
	list := flag.String("section", "", "sections, separated by commas; empty is all")
	flag.BoolVar(&v.again, "again", false, "repeat sections that are done")
	flag.BoolVar(&v.quick, "quick", false, "try the sections with tiny runs, and write only to out/results-quick")
	flag.Parse()
	chosen, err := measure.Choose("section", *list, sections, findSection)
	if err == nil {
		err = v.run(chosen)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "results:", err)
		os.Exit(1)
	}
}

// path returns the path of a file or directory with output.
func (v survey) path(names ...string) string {
	if v.quick {
		return filepath.Join("out/results-quick", filepath.Join(names...))
	}
	return filepath.Join("out/results", filepath.Join(names...))
}

// command returns the command line of a section, with more flags.
func (v survey) command(s section, more string) string {
	if v.quick {
		return fmt.Sprintf(s.command, s.quick+more)
	}
	return fmt.Sprintf(s.command, s.full+more)
}

// run measures the sections that are not done, and publishes all of them.
func (v survey) run(chosen []section) (failed error) {
	now, err := v.newMark()
	if err != nil {
		return err
	}
	var open []section
	var minutes int
	for _, s := range chosen {
		switch m := v.readMark(s.name); {
		case v.quick && s.quick == "":
			fmt.Fprintf(v.log, "== %s has no quick form\n", s.name)
		case !v.again && m.Code == now.Code && m.Command == v.command(s, ""):
			fmt.Fprintf(v.log, "== %s is done, in %s; -again repeats it\n", s.name, v.path(s.name))
			failed = errors.Join(failed, v.report(s, v.publish(s)))
		case s.name == "flights" && !v.quick && os.Getenv("IN") == "":
			return errors.New("the section flights needs IN=file; examples/flights/data/README.md says how to " +
				"make one, and -section selects other sections")
		default:
			open, minutes = append(open, s), minutes+s.minutes
		}
	}
	for i, s := range open {
		fmt.Fprintf(v.log, "== %s, %d of %d, at %s; at full size about %d min, and %d min until the end\n",
			s.name, i+1, len(open), time.Now().Format(time.TimeOnly), s.minutes, minutes)
		minutes -= s.minutes
		err := v.measure(s, now)
		if err == nil {
			err = v.publish(s)
		}
		failed = errors.Join(failed, v.report(s, err))
	}
	return failed
}

// report logs the error of a section, if there is one, and returns it with the section's name.
func (v survey) report(s section, err error) error {
	if err != nil {
		err = fmt.Errorf("%s has failed: %w; see %s", s.name, err, v.path(s.name))
		fmt.Fprintln(v.log, "==", err)
	}
	return err
}

// output is the file with all that a section has printed.
const output = "output.txt"

// measure runs a section in an empty directory, and marks it as done.
func (v survey) measure(s section, m mark) error {
	if err := v.checkCode(m); err != nil {
		return err
	}
	dir, more := v.path(s.name), ""
	if err := cmp.Or(os.RemoveAll(dir), os.MkdirAll(dir, 0o777)); err != nil {
		return err
	}
	f, err := os.Create(v.path(s.name, output))
	if err != nil {
		return err
	}
	defer f.Close()
	if s.report != "" {
		more = " -out " + dir
	}
	cmd := exec.Command("sh", "-c", v.command(s, more))
	cmd.Env = append(os.Environ(), "MAKEFLAGS=s") // without the variables of the make that has started this command
	cmd.Stdout = io.MultiWriter(f, v.log)
	cmd.Stderr = cmd.Stdout

	before, _ := meter.MachineTime()
	began := time.Now()
	if err := cmd.Run(); err != nil {
		return err
	}
	after, _ := meter.MachineTime()
	others := time.Duration(after-before)*time.Millisecond - cmd.ProcessState.UserTime() - cmd.ProcessState.SystemTime()
	m.Command, m.Seconds = v.command(s, ""), time.Since(began).Seconds()
	m.Others = max(0, others.Seconds()/m.Seconds)
	if err := cmp.Or(f.Close(), v.checkCode(m)); err != nil {
		return err
	}
	return v.writeMark(s.name, m)
}
