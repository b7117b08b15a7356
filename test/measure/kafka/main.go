package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/measure/jvm"
)

// A survey has the settings of the section windows.
type survey struct {
	brokers              string
	engines              [2]engine // the rival first
	warm, backlog, paced int64     // windows
	log                  io.Writer
}

func main() {
	if len(os.Args) > 1 && flows[os.Args[1]] != nil {
		flow := flows[os.Args[1]]
		os.Args[1] = "run"
		cluster.Main(flow)
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := compare(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "kafka:", err)
		os.Exit(1)
	}
}

func compare(ctx context.Context) error {
	var java jvm.Project
	ours := flyball("Flyball", "sales", "-parallelism", "2", "-interval", "1s")
	s := survey{engines: [2]engine{flink(&java), ours}, log: os.Stderr}
	fresh := freshFlags()
	section := flag.String("section", "windows", "windows, or fresh for committed latency against load")
	flag.StringVar(&s.brokers, "brokers", "", "addresses of Kafka")
	flag.Int64Var(&s.warm, "warm", 100, "windows of 50,000 sales that warm an engine up")
	flag.Int64Var(&s.backlog, "backlog", 60, "windows whose CPU time is measured")
	flag.Int64Var(&s.paced, "paced", 30, "windows whose latency is measured")
	flag.StringVar(&java.Options, "java", "-Xmx8g -XX:+UseParallelGC", "options of Java")
	flag.StringVar(&java.Source, "source", "test/measure/kafka/java", "directory of Flink's side")
	n := flag.Int64("rounds", 5, "processes of each engine")
	flag.Parse()
	if s.brokers == "" || min(*n, s.warm, s.backlog, s.paced) < 1 {
		return errors.New("give -brokers, and numbers of 1 or more")
	}
	if *section != "windows" && *section != "fresh" {
		return fmt.Errorf("-section is %q; want windows or fresh", *section)
	}

	defer java.Remove()
	if err := java.Build(ctx); err != nil {
		return err
	}
	if *section == "fresh" {
		return fresh.run(ctx, s.brokers, &java, int(*n))
	}
	return s.run(ctx, int(*n))
}

// run measures n rounds and prints their table.
func (s *survey) run(ctx context.Context, n int) error {
	var rounds [][2]result
	for i := range n {
		fmt.Fprintf(s.log, "round %d of %d\n", i+1, n)
		r, err := s.round(ctx, i%2)
		if err != nil {
			return err
		}
		rounds = append(rounds, r)
	}
	writeTable(os.Stdout, rounds)
	return nil
}

// round takes both engines through all phases. The one with the index first begins each.
func (s *survey) round(ctx context.Context, first int) (results [2]result, err error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	ctx, cancel := context.WithTimeout(ctx, 15*time.Minute)
	defer cancel()
	var sides [2]*side
	for i, e := range s.engines {
		sides[i] = &side{engine: e, place: place{brokers: s.brokers}, fail: fail}
		defer sides[i].close()
	}

	for _, phase := range []struct {
		name string
		run  func(*side) error
	}{
		{"start", func(x *side) error { return x.open(ctx) }},
		{"warm-up", func(x *side) error { return x.measureBacklog(ctx, s.warm) }},
		{"backlog", func(x *side) error { return x.measureBacklog(ctx, s.backlog) }},
		{"half load", func(x *side) error {
			return x.measureLatency(ctx, s.paced, min(sides[0].throughput, sides[1].throughput)/2)
		}},
		{"kill", func(x *side) error { return x.measureRecovery(ctx) }},
	} {
		for _, x := range []*side{sides[first], sides[1-first]} {
			fmt.Fprintf(s.log, "  %s: %s\n", phase.name, x.name)
			if err := phase.run(x); err != nil {
				return results, fmt.Errorf("%s of %s: %w", phase.name, x.name, err)
			}
		}
	}
	return [2]result{sides[0].result, sides[1].result}, context.Cause(ctx)
}
