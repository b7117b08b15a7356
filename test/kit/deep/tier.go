package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// A part is a check that is too slow for the gate.
type part struct {
	name    string
	summary string
	paths   []string // pathspecs of the files whose change calls for the part
}

// A tier is the list of parts, with the settings of a command.
type tier struct {
	parts []part
	base  string
	out   io.Writer
}

// addPart parses the value of a flag -part.
func (t *tier) addPart(value string) error {
	fields := strings.Split(value, "|")
	if len(fields) != 3 || slices.Contains(fields, "") {
		return errors.New("a part needs a name, a summary and paths; see test/deep.mk")
	}
	t.parts = append(t.parts, part{fields[0], fields[1], strings.Fields(fields[2])})
	return nil
}

// names returns the names of all parts.
func (t *tier) names() (names []string) {
	for _, p := range t.parts {
		names = append(names, p.name)
	}
	return names
}

// calledFor returns the names of the parts whose paths have changed since the branch has left the base.
func (t *tier) calledFor() (names []string, err error) {
	fork, err := git("merge-base", "--end-of-options", t.base, "HEAD")
	if err != nil {
		return nil, fmt.Errorf("find the changes since %s: %w; name their parent with make deep BASE=COMMIT", t.base, err)
	}
	for _, p := range t.parts {
		changed, err := hasChanged(fork, p.paths)
		if err != nil {
			return nil, fmt.Errorf("compare the paths of %s: %w", p.name, err)
		}
		if changed {
			names = append(names, p.name)
		}
	}
	return names, nil
}

// list prints the parts. Without a base it marks none, and says why.
func (t *tier) list() {
	const row = "%1s %-22s %s\n"
	called, err := t.calledFor()
	for _, p := range t.parts {
		mark := ""
		if slices.Contains(called, p.name) {
			mark = "*"
		}
		fmt.Fprintf(t.out, row, mark, p.name, p.summary)
		for _, line := range wrap(p.paths, 90) {
			fmt.Fprintf(t.out, row, "", "", "  "+line)
		}
	}

	fmt.Fprintln(t.out, "\nA change to the paths below a part calls for it; :! excludes a path.")
	switch {
	case err != nil:
		fmt.Fprintf(t.out, "No part is marked: %v.\n", err)
	case len(called) == 0:
		fmt.Fprintf(t.out, "The changes since %s call for no part.\n", t.base)
	default:
		fmt.Fprintf(t.out, "Your changes call for those with a *: make deep NAME=changed BASE=%s\n", t.base)
	}
}

// wrap joins words into lines of at most width bytes.
func wrap(words []string, width int) (lines []string) {
	for _, word := range words {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+len(word) < width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

// run runs the parts that the arguments select. It goes on after a failure.
func (t *tier) run(args []string) error {
	if makeIgnoresErrors() {
		return errors.New("a part cannot fail under make -i; leave the flag out, all parts run anyway")
	}
	names, err := t.selectParts(args)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		fmt.Fprintln(t.out, "There is no part to run.")
		return nil
	}

	var failed []string
	var summary strings.Builder
	for i, name := range names {
		fmt.Fprintf(t.out, "\n== %s (%d of %d)\n", name, i+1, len(names))
		began := time.Now()
		outcome := "ok"
		if err := t.runPart(name); err != nil {
			fmt.Fprintf(t.out, "%s: %v\n", name, err)
			outcome = "FAIL"
			failed = append(failed, name)
		}
		fmt.Fprintf(&summary, "%-5s %-22s %8v\n", outcome, name, time.Since(began).Round(time.Second))
	}
	fmt.Fprintf(t.out, "\n%s", &summary)
	if len(failed) > 0 {
		return fmt.Errorf("these parts have failed: %s", strings.Join(failed, " "))
	}
	return nil
}

// makeIgnoresErrors reports whether make runs with -i. The first word of MAKEFLAGS has its flags of one letter.
func makeIgnoresErrors() bool {
	letters, _, _ := strings.Cut(os.Getenv("MAKEFLAGS"), " ")
	return !strings.ContainsAny(letters, "-=") && strings.Contains(letters, "i")
}

// selectParts returns the names of the parts to run.
func (t *tier) selectParts(args []string) ([]string, error) {
	switch strings.Join(args, " ") {
	case "all":
		return t.skipPassed(t.names())
	case "changed":
		names, err := t.calledFor()
		if err != nil {
			return nil, err
		}
		return t.skipPassed(names)
	}
	for _, name := range args {
		if !slices.Contains(t.names(), name) {
			return nil, fmt.Errorf("unknown NAME %q; make deep lists the names", name)
		}
	}
	return args, nil
}

// skipPassed returns the parts that have not passed on the files of the working tree, and prints the others.
func (t *tier) skipPassed(names []string) (pending []string, err error) {
	r, err := currentRecord()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if r.has(name) {
			fmt.Fprintf(t.out, "%s has passed on these files\n", name)
		} else {
			pending = append(pending, name)
		}
	}
	return pending, nil
}

// runPart runs a part and records its outcome. A failure voids an earlier pass, and a pass counts only if the files
// are the same before and after it.
func (t *tier) runPart(name string) error {
	before, err := currentRecord()
	if err != nil {
		return err
	}
	if err := before.remove(name); err != nil {
		return err
	}

	cmd := exec.Command("make", "deep/"+name)
	cmd.Stdout = t.out
	cmd.Stderr = t.out
	if err := cmd.Run(); err != nil {
		return err
	}

	after, err := currentRecord()
	if err != nil {
		return err
	}
	if after == uncommitted || after != before {
		fmt.Fprintln(t.out, "The tree has changes, so make release does not count this run.")
		return nil
	}
	return after.add(name)
}

// verify returns an error unless all parts have passed on the files of HEAD.
func (t *tier) verify() error {
	r, err := currentRecord()
	if err != nil {
		return err
	}
	if r == uncommitted {
		return errors.New("the tree has changes; commit or remove them, and run make deep NAME=all")
	}
	if missing := slices.DeleteFunc(t.names(), r.has); len(missing) > 0 {
		return fmt.Errorf("a release needs all parts, and these have not passed on this commit: %s; "+
			"run make deep NAME=all", strings.Join(missing, " "))
	}
	return nil
}
