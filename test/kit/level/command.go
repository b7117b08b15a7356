package main

import (
	"context"
	"errors"
	"fmt"
	"go/build"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A command is a program with its arguments.
type command []string

func (c command) String() string { return strings.Join(c, " ") }

func (c command) isTest() bool { return len(c) >= 2 && c[0] == "go" && c[1] == "test" }

// value returns the value of a flag, in either of its forms, or "". As for the go command, the last one counts.
func (c command) value(flag string) (value string) {
	for i, arg := range c {
		if v, ok := strings.CutPrefix(arg, flag+"="); ok {
			value = v
		} else if i > 0 && c[i-1] == flag {
			value = arg
		}
	}
	return value
}

// with returns a go test with more arguments. They precede all others except -C, which must be the first. Packages
// have to precede the flags of the test binary.
func (c command) with(args ...string) command {
	at := 2
	if len(c) > 3 && c[at] == "-C" {
		at += 2
	}
	return slices.Concat(c[:at], args, c[at:])
}

// keepingTags returns the command with the tags of goflags added to each of its -tags flags.
func (c command) keepingTags(goflags string) command {
	inherited := command(strings.Fields(goflags)).value("-tags")
	if inherited == "" {
		return c
	}
	tagged := slices.Clone(c)
	for i, arg := range c {
		if strings.HasPrefix(arg, "-tags=") || i > 0 && c[i-1] == "-tags" {
			tagged[i] += "," + inherited
		}
	}
	return tagged
}

// checking is the tag that turns checks on, and selects no tests.
const checking = "invariants"

// plan returns the commands that run for the arguments.
func plan(ctx context.Context, lines []string) (all []command, err error) {
	for _, line := range lines {
		c := command(strings.Fields(line))
		tags := c.value("-tags")
		if c.isTest() {
			c = c.keepingTags(os.Getenv("GOFLAGS"))
		}
		switch {
		case len(c) == 0:
			return nil, fmt.Errorf("command %q is empty", line)
		case !c.isTest() || tags == "" || tags == checking || c.value("-run") != "":
			all = append(all, c)
		default:
			some, err := c.byPackage(ctx, c.value("-tags"))
			if err != nil {
				return nil, fmt.Errorf("%s: %w", c, err)
			}
			all = append(all, some...)
		}
	}
	return all, nil
}

// byPackage returns a command for each package with tests that the tags add. One -run for all packages would also
// select tests that have the name of a tagged test in another package.
func (c command) byPackage(ctx context.Context, tags string) (all []command, err error) {
	const format = "{{.ImportPath}}\t{{.Dir}}\t{{join .TestGoFiles ` `}} {{join .XTestGoFiles ` `}}"
	list, rest := exec.CommandContext(ctx, "go", "list", "-e", "-find", "-f", format, "-tags", tags), command{}
	list.Dir, list.Stderr = c.value("-C"), os.Stderr
	for i, arg := range c {
		if (arg == "." || strings.HasPrefix(arg, "./")) && c[i-1] != "-C" {
			list.Args = append(list.Args, arg)
		} else {
			rest = append(rest, arg)
		}
	}
	packages, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list packages: %w", err)
	}

	for line := range strings.Lines(string(packages)) {
		p := strings.Split(line, "\t")
		if p[1] == "" {
			return nil, fmt.Errorf("list packages: %s is not a package", p[0])
		}
		names, err := taggedTests(p[1], strings.Fields(p[2]))
		if err != nil {
			return nil, err
		}
		if len(names) > 0 {
			all = append(all, rest.with("-run", "^("+strings.Join(names, "|")+")$", p[0]))
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no test is in a file with the tag %s", tags)
	}
	return all, nil
}

var testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)(?:[A-Z0-9_]\w*)?)\(`)

// taggedTests returns the tests, fuzz targets and examples in those files of a directory that need a tag.
func taggedTests(dir string, files []string) (names []string, err error) {
	plain := build.Default
	plain.BuildTags = []string{checking}
	for _, file := range files {
		needsNone, failed := plain.MatchFile(dir, file)
		text, unread := os.ReadFile(filepath.Join(dir, file))
		err = errors.Join(err, failed, unread)
		for _, m := range testFunction.FindAllStringSubmatch(string(text), -1) {
			if !needsNone && m[1] != "TestMain" {
				names = append(names, m[1])
			}
		}
	}
	return names, err
}
