package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/test/measure/jvm"
	"github.com/flyball-stream/flyball/test/measure/script"
)

// An engine runs trials. It returns their CPU time in seconds, and adds the rows that they do not discard to a bag.
type engine struct {
	name string
	run  func(context.Context, trial, script.Bag) (float64, error)
}

func runFlow(ctx context.Context, t trial, rows script.Bag) (float64, error) {
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	return runProcess(ctx, t, rows, self, "run", "-query", t.Name, "-in", t.in, "-extension", t.format, "-out", t.out)
}

func (s *survey) runSQL(ctx context.Context, t trial, rows script.Bag) (float64, error) {
	path := filepath.Join(t.in, t.Name+"-"+t.format+".sql")
	if err := os.WriteFile(path, []byte(t.script()), 0o666); err != nil {
		return 0, err
	}
	return runProcess(ctx, t, rows, s.Program, "run", path)
}

func runProcess(ctx context.Context, t trial, rows script.Bag, program string, args ...string) (float64, error) {
	defer os.RemoveAll(t.out)
	cost, err := script.Run(ctx, t.in, program, args...)
	if err == nil && t.out != "" {
		err = script.ReadRows(t.out, rows.Add)
	}
	return cost.CPU, err
}

// A flink is the process of Main.java.
type flink struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Scanner
}

func startFlink(ctx context.Context, p *jvm.Project, state string) (*flink, error) {
	if err := p.Build(ctx); err != nil {
		return nil, err
	}
	command, err := p.Command("sql.Main", state)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &flink{cmd, in, bufio.NewScanner(out)}, cmd.Start()
}

func (f *flink) stop() {
	_ = f.in.Close()
	_ = f.cmd.Wait() // it has printed its error
}

func (f *flink) run(_ context.Context, t trial, rows script.Bag) (float64, error) {
	sink := "blackhole"
	if t.out != "" {
		sink = "print"
	}
	if _, err := fmt.Fprintln(f.in, strings.Join(append(t.flinkScript(), sink), "\t")); err != nil {
		return 0, err
	}
	weights := map[string]int{"+I": 1, "+U": 1, "-U": -1, "-D": -1}
	for f.out.Scan() {
		kind, values, isRow := strings.Cut(f.out.Text(), "[")
		if !isRow {
			return strconv.ParseFloat(f.out.Text(), 64)
		}
		rows.Add(strings.Split(strings.TrimSuffix(values, "]"), ", "), weights[kind])
	}
	return 0, io.ErrUnexpectedEOF
}
