package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/script"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == "run" {
		cluster.Main(flow)
	}
	script.Main("sql", compare)
}

// compare builds the engines, and runs the survey that the flags describe.
func compare(ctx context.Context) error {
	s, err := parseFlags()
	if err != nil {
		return err
	}
	remove, err := s.Prepare(ctx)
	defer remove()
	if err != nil {
		return err
	}
	s.engines = []engine{{"Go", runFlow}, {"SQL", s.runSQL}}
	if s.withFlink && slices.Contains(s.formats, "json") {
		defer s.java.Remove()
		f, err := startFlink(ctx, &s.java, filepath.Join(s.Dir, "flink"))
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
	s.DefineFlags()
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
	s.queries, err = measure.Choose("query", *names, queries, queries.Find)
	return s, err
}
