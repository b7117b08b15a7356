package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/measure"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == "run" {
		cluster.Main(flow)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := compare(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "sql:", err)
		os.Exit(1)
	}
}

// compare builds the engines, and runs the survey that the flags describe.
func compare(ctx context.Context) error {
	s, err := parseFlags()
	if err != nil {
		return err
	}
	if s.dir == "" {
		s.dir, err = os.MkdirTemp("", "flyball-sql-")
		defer os.RemoveAll(s.dir)
	} else {
		s.dir, err = filepath.Abs(s.dir)
	}
	if err != nil {
		return err
	}
	if s.program == "" {
		s.program = filepath.Join(s.dir, "flyball-sql")
		build := exec.CommandContext(ctx, "go", "build", "-C", "cluster/cmd/flyball-sql", "-o", s.program)
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("build flyball-sql: %w\n%s", err, out)
		}
	}
	s.engines = []engine{{"Go", runFlow}, {"SQL", s.runSQL}}
	if s.withFlink && slices.Contains(s.formats, "json") {
		defer s.java.Remove()
		f, err := startFlink(ctx, &s.java, filepath.Join(s.dir, "flink"))
		if err != nil {
			return err
		}
		defer f.stop()
		s.engines = append(s.engines, engine{"Flink", f.run})
	}
	return s.run(ctx)
}

func parseFlags() (s *survey, err error) {
	s = new(survey)
	names := flag.String("query", "", "queries, separated by commas; empty for all")
	formats := flag.String("format", "csv,json", "formats of the input")
	flag.Int64Var(&s.events, "n", 400_000, "events of a trial")
	flag.Int64Var(&s.checked, "check", 30_000, "events for which the rows are compared")
	flag.IntVar(&s.rounds, "rounds", 3, "trials of each engine for each query and format")
	flag.StringVar(&s.dir, "keep", "", "keep the input, the scripts and flyball-sql in this `directory`")
	flag.StringVar(&s.program, "program", "", "`path` of flyball-sql; empty builds it")
	flag.BoolVar(&s.withFlink, "flink", true, "measure Flink SQL too")
	flag.IntVar(&s.warm, "warm", 3, "trials of each query that Flink gets before it is measured")
	flag.StringVar(&s.java.Options, "java", "-Xms4g -Xmx8g -XX:+UseParallelGC", "options of Java")
	flag.StringVar(&s.java.Source, "source", "test/measure/sql/java", "directory of Flink's side")
	flag.Parse()

	if s.events < 1 || s.checked < 1 || s.rounds < 1 {
		return nil, errors.New("-n, -check and -rounds must be 1 or more")
	}
	s.formats = strings.Split(*formats, ",")
	if slices.ContainsFunc(s.formats, func(f string) bool { return f != "csv" && f != "json" }) {
		return nil, errors.New("-format: want csv, json or csv,json")
	}
	s.queries, err = measure.Choose("query", *names, statements(), findStatement)
	return s, err
}
