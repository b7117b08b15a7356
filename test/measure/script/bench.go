// Package script is the common part of the commands that measure flyball-sql on files.
package script

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
)

// Main runs a command until it ends or is interrupted. If it fails, Main prints the error and exits with status 1.
func Main(name string, command func(context.Context) error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := command(ctx); err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

// A Bench has the program to measure, and a directory for its input, scripts and state.
type Bench struct{ Dir, Program string }

// DefineFlags defines the flags -keep and -program, which set the fields.
func (b *Bench) DefineFlags() {
	flag.StringVar(&b.Dir, "keep", "", "keep the input, the scripts and flyball-sql in this `directory`")
	flag.StringVar(&b.Program, "program", "", "`path` of flyball-sql; empty builds it")
}

// Prepare makes the directory, and builds the program unless there is one. The caller must call remove, which deletes
// a temporary directory, even after an error.
func (b *Bench) Prepare(ctx context.Context) (remove func(), err error) {
	remove = func() {}
	if b.Dir == "" {
		b.Dir, err = os.MkdirTemp("", "flyball-sql-")
		remove = func() { _ = os.RemoveAll(b.Dir) }
	} else if b.Dir, err = filepath.Abs(b.Dir); err == nil {
		err = os.MkdirAll(b.Dir, 0o777)
	}
	if err != nil || b.Program != "" {
		return remove, err
	}
	b.Program = filepath.Join(b.Dir, "flyball-sql")
	build := exec.CommandContext(ctx, "go", "build", "-C", "cluster/cmd/flyball-sql", "-o", b.Program)
	if out, err := build.CombinedOutput(); err != nil {
		return remove, fmt.Errorf("build flyball-sql: %w\n%s", err, out)
	}
	return remove, nil
}

// Write writes a script to the directory, and returns its path.
func (b *Bench) Write(name, script string) (string, error) {
	path := filepath.Join(b.Dir, name+".sql")
	return path, os.WriteFile(path, []byte(script), 0o666)
}

// Quote returns a string literal of SQL.
func Quote(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }
