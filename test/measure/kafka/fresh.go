package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/jvm"
)

// A freshSurvey has the settings of the section fresh.
type freshSurvey struct {
	loads          []float64 // sales a second, ascending
	warmUp, length time.Duration
	streams        jvm.Project
	settings       string // of the tuned Kafka Streams
	goal           string // flags of the tuned Flyball
	out            string
}

// freshFlags defines the flags of the section.
func freshFlags() *freshSurvey {
	f := &freshSurvey{loads: []float64{2_000, 10_000, 25_000, 50_000}}
	flag.Func("loads", "fresh: sales a second (default 2000,10000,25000,50000)", f.setLoads)
	flag.DurationVar(&f.warmUp, "warm-up", 12*time.Second, "fresh: time that warms an engine up")
	flag.DurationVar(&f.length, "for", 6*time.Second, "fresh: measured time at each load")
	flag.StringVar(&f.streams.Source, "streams-source", "test/measure/kafka/streams", "fresh: Kafka Streams' side")
	flag.StringVar(&f.settings, "streams", "commit.interval.ms=10", "fresh: settings of the second Kafka Streams")
	flag.StringVar(&f.goal, "flyball", "-latency 20ms", "fresh: flags of the second Flyball")
	flag.StringVar(&f.out, "out", "out/kafka", "fresh: directory for the table and the pictures")
	return f
}

func (f *freshSurvey) setLoads(list string) error {
	f.loads = nil
	for text := range strings.SplitSeq(list, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return errors.New("want numbers of 1 or more")
		}
		f.loads = append(f.loads, float64(n))
	}
	slices.Sort(f.loads)
	return nil
}

// A curve has the latencies of an engine.
type curve struct {
	engine
	color  measure.Color
	rounds [][]measure.Latency // by round and load
}

// at returns a percentile of each round at the load with an index, in milliseconds. It is infinite if a lower load
// was too much.
func (c *curve) at(load int, percent float64) []float64 {
	return measure.Each(c.rounds, func(r []measure.Latency) float64 {
		if load >= len(r) {
			return math.Inf(1)
		}
		return r[load].Quantile(percent)
	})
}

// run measures n rounds and writes the report. Flink's side must be built.
func (f *freshSurvey) run(ctx context.Context, brokers string, flink *jvm.Project, n int) error {
	f.streams.Options = flink.Options
	defer f.streams.Remove()
	if err := errors.Join(f.streams.Build(ctx), os.MkdirAll(f.out, 0o777)); err != nil {
		return err
	}
	tuned := runningInJava("Kafka Streams "+f.settings, &f.streams, strings.Fields(f.settings)...)
	curves := []*curve{
		{engine: runningInJava("Flink, 100 ms", flink, "100"), color: measure.Color{R: 96, G: 96, B: 96, A: 255}},
		{engine: runningInJava("Kafka Streams", &f.streams), color: measure.Orange},
		{engine: tuned, color: measure.Red},
		{engine: flyball("Flyball", "running"), color: measure.Green},
		{engine: flyball("Flyball "+f.goal, "running", strings.Fields(f.goal)...), color: measure.Blue},
	}
	for round := range n {
		for i := range curves {
			c := curves[(round+i)%len(curves)]
			fmt.Fprintf(os.Stderr, "round %d of %d: %s\n", round+1, n, c.name)
			latencies, err := f.measure(ctx, brokers, c.engine)
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			c.rounds = append(c.rounds, latencies)
		}
	}
	return f.report(curves)
}

// overloaded is the median latency in milliseconds above which a process gets no higher load.
const overloaded = 2000

// measure starts a process of an engine, and returns its latencies at each load.
func (f *freshSurvey) measure(ctx context.Context, brokers string, e engine) (all []measure.Latency, err error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	s, a := &side{engine: e, place: place{brokers: brokers}, fail: fail}, &audit{}
	defer s.close()
	if err := s.create(ctx); err != nil {
		return nil, err
	}
	if err := s.consume(ctx, kgo.ReadCommitted(), a.add); err != nil {
		return nil, err
	}
	if s.process, err = s.start(s.place, fail); err != nil {
		return nil, err
	}

	// The warm-up sends a second at a time, so that a slow engine gets no long backlog.
	_, err = s.runStage(ctx, a, f.loads[0], 0)
	for began := time.Now(); err == nil && time.Since(began) < f.warmUp; {
		_, err = s.runStage(ctx, a, slices.Max(f.loads), 0)
	}
	if err != nil {
		return nil, fmt.Errorf("warm-up: %w", err)
	}
	for _, load := range f.loads {
		latency, err := s.runStage(ctx, a, load, f.length)
		if err != nil {
			return nil, fmt.Errorf("at %.0f sales a second: %w", load, err)
		}
		all = append(all, latency)
		if latency.Quantile(50) > overloaded {
			break
		}
	}
	return all, context.Cause(ctx)
}

// runStage sends sales at a rate, and waits for their balances. It returns the latencies of those that are due within
// a length of time after the first second. A producer that falls behind adds to the latency.
func (s *side) runStage(ctx context.Context, a *audit, rate float64, length time.Duration) (measure.Latency, error) {
	ctx, cancel := context.WithTimeout(ctx, length+3*time.Minute)
	defer cancel()
	st, done := a.begin(time.Now(), rate, int64(rate), int64(rate*length.Seconds())), s.acknowledged
	for i := st.first; i < st.end && ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
		for now := time.Now(); i < st.end && !st.due(i).After(now); i++ {
			s.producer.Produce(ctx, &kgo.Record{
				Topic: s.in, Partition: int32(i % partitions), Key: []byte(userOf(i)), Value: encodeSale(i, s.begin),
			}, done)
		}
	}
	return st.latency, errors.Join(s.producer.Flush(ctx), a.await(ctx, st))
}

// report prints a table for each percentile, and writes the tables and their pictures.
func (f *freshSurvey) report(curves []*curve) (err error) {
	var tables bytes.Buffer
	for _, percent := range []float64{50, 99} {
		name := fmt.Sprint("p", percent)
		columns := []measure.Column[*curve]{measure.NewColumn(name+", ms", func(c *curve) string { return c.name })}
		for i, load := range f.loads {
			values := func(c *curve) []float64 { return c.at(i, percent) }
			columns = append(columns, measure.Show(fmt.Sprintf("%.0f a second", load), values, 1, 0))
		}
		measure.Table(&tables, columns, curves)
		tables.WriteByte('\n')
		err = errors.Join(err, f.picture(curves, percent).Draw(filepath.Join(f.out, "fresh-"+name+".svg")))
	}
	fmt.Print(&tables)
	return errors.Join(err, os.WriteFile(filepath.Join(f.out, "fresh.md"), tables.Bytes(), 0o666))
}

// picture shows the median over the rounds of a percentile against the load.
func (f *freshSurvey) picture(curves []*curve, percent float64) measure.Picture {
	const most = 1000 // an overloaded engine must not flatten the other lines
	p := measure.Picture{Width: 1060, Height: 400, Left: 240, Axis: "1,000 records a second"}
	note := ""
	for _, c := range curves {
		line := measure.Line{Name: c.name, Color: c.color, Width: 2}
		for i, load := range f.loads {
			ms := measure.Median(c.at(i, percent))
			if ms > most {
				ms, note = most, fmt.Sprintf(" (capped at %d)", most)
			}
			line.X, line.Y = append(line.X, load/1000), append(line.Y, ms)
		}
		p.Lines = append(p.Lines, line)
	}
	p.Title = fmt.Sprintf("Committed latency, p%v, in ms%s", percent, note)
	return p
}
