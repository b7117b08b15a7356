package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/jvm"
)

// A survey has the settings of all trials.
type survey struct {
	java        jvm.Project
	trial       trial // what all trials have in common
	queries     []string
	every       []time.Duration // between checkpoints
	processes   int             // of each engine for each query
	pairs       int             // of trials in each process, for each time between checkpoints
	checkpoints int             // least number in a trial
	warm        int64           // events that Flink gets before it is measured
	events      int64           // of each trial; 0 for as many as the checkpoints need
	short       int64           // events of further trials; 0 for none
	most        int64           // events of a trial; 0 for no limit
	profiles    string          // directory
	log         io.Writer

	progress progress
}

// few is a number of events that cost next to nothing.
const few = 1000

// A row has the results of one query with one time between checkpoints.
type row struct {
	query string
	every time.Duration
	short bool
	pairs []pair
}

// A pair has the costs of two trials that ran one after the other, in core-seconds for a million events.
type pair struct {
	events      int64
	cost        [2]float64
	checkpoints [2]int64
	peak        [2]float64 // MiB
}

// run measures the generators and all queries.
func (s *survey) run(ctx context.Context) (rows []row, err error) {
	s.progress = newProgress(s.log, s.processes*(1+len(s.queries)*len(s.rowsOf("")))*s.pairs)
	for _, q := range append([]string{generator}, s.queries...) {
		more, err := s.query(ctx, q)
		if err != nil {
			return nil, fmt.Errorf("measure %s: %w", q, err)
		}
		rows = append(rows, more...)
	}
	return rows, nil
}

// query measures one query with several processes. Each process runs only one query, because the code that Java
// compiled for one can be slower for another.
func (s *survey) query(ctx context.Context, query string) (rows []row, err error) {
	rows = s.rowsOf(query)
	for i := range s.processes {
		t := s.trial
		t.Query, t.Seed = query, uint64(i+1)
		if query == generator {
			t.Parallelism = 1
		}
		if err := s.process(ctx, t, rows); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// rowsOf returns the rows of a query, without pairs.
func (s *survey) rowsOf(query string) (rows []row) {
	for _, d := range s.every {
		rows = append(rows, row{query: query, every: d})
		if query == generator {
			break
		}
		if s.short > 0 {
			rows = append(rows, row{query: query, every: d, short: true})
		}
	}
	return rows
}

// process starts a process of each engine, warms it up and adds pairs to the rows.
func (s *survey) process(ctx context.Context, t trial, rows []row) error {
	sides, err := s.start(ctx)
	defer sides[flink].stop()
	defer sides[flyball].stop()
	if err != nil {
		return err
	}
	if err := sameRows(sides, t, 100_000); err != nil {
		return err
	}
	speed, err := s.warmUp(sides, t)
	if err != nil {
		return err
	}
	for i := range rows {
		t.Interval = rows[i].every
		t.Events = s.enough(t, speed)
		if rows[i].short {
			t.Events = s.short
		}
		for turn := range s.pairs {
			p, err := runPair(sides, t, turn%2)
			if err != nil {
				return err
			}
			rows[i].pairs = append(rows[i].pairs, p)
			s.progress.add(t, p)
		}
	}
	return nil
}

// sameRows checks that both engines find the same number of rows when one subtask reads all events in order.
// With several subtasks the numbers depend on which is ahead, because some queries write a row whenever there is a
// better one.
func sameRows(sides [2]*side, t trial, events int64) error {
	t.Parallelism, t.Events, t.Interval = 1, events, 0
	var rows [2]int64
	for i, side := range sides {
		r, err := side.try(t)
		if err != nil {
			return err
		}
		rows[i] = r.Rows
	}
	if rows[flink] != rows[flyball] || rows[flink] == 0 {
		return fmt.Errorf("the numbers of rows differ: Flink wrote %d, Flyball %d", rows[flink], rows[flyball])
	}
	return nil
}

// warmUp runs trials until Java has compiled Flink's code, and measures what a trial costs without events. It returns
// the speed of the faster engine in events for each core-second.
func (s *survey) warmUp(sides [2]*side, t trial) (speed float64, err error) {
	const trials = 4 // Java also learns from the start and end of jobs
	t.Events, t.Interval = s.warm/trials, time.Second
	for range trials - 1 {
		if _, err := sides[flink].try(t); err != nil {
			return 0, err
		}
	}
	for _, side := range sides {
		if err := side.measureFixed(t); err != nil {
			return 0, err
		}
		r, err := side.try(t)
		if err != nil {
			return 0, err
		}
		speed = max(speed, float64(t.Events)/(r.CPU-side.fixed))
	}
	return speed, nil
}

// measureFixed measures what it costs to start and end a trial.
func (s *side) measureFixed(t trial) error {
	t.Events = few
	var costs []float64
	for range 3 {
		r, err := s.try(t)
		if err != nil {
			return err
		}
		costs = append(costs, r.CPU)
	}
	s.fixed = measure.Median(costs)
	return nil
}

// enough returns the number of events for which the faster engine takes the wanted number of checkpoints and a part of
// the next.
func (s *survey) enough(t trial, speed float64) int64 {
	if s.events > 0 {
		return s.events
	}
	seconds := (float64(s.checkpoints) + 0.5) * t.Interval.Seconds()
	const round = 100_000
	events := int64(seconds*float64(t.Parallelism)*speed/round)*round + round
	if s.most > 0 {
		events = min(events, s.most)
	}
	return events
}

// runPair runs a trial on both sides, beginning with the one that has the number first.
func runPair(sides [2]*side, t trial, first int) (p pair, err error) {
	p.events = t.Events
	for turn := range sides {
		i := (first + turn) % len(sides)
		sides[i].resetPeak()
		r, err := sides[i].try(t)
		if err != nil {
			return p, err
		}
		p.cost[i] = (r.CPU - sides[i].fixed) / float64(t.Events) * 1e6
		p.checkpoints[i], p.peak[i] = r.Checkpoints, sides[i].peak()
	}
	return p, nil
}

// profile writes a profile of one trial of each query and engine.
func (s *survey) profile(ctx context.Context) error {
	dir, err := filepath.Abs(s.profiles)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	for _, q := range s.queries {
		t := s.trial
		t.Query, t.Seed, t.Interval = q, 1, s.every[0]
		if err := s.profileQuery(ctx, t, dir); err != nil {
			return fmt.Errorf("profile %s: %w", q, err)
		}
	}
	return nil
}

func (s *survey) profileQuery(ctx context.Context, t trial, dir string) error {
	sides, err := s.start(ctx)
	defer sides[flink].stop()
	defer sides[flyball].stop()
	if err != nil {
		return err
	}
	speed, err := s.warmUp(sides, t)
	if err != nil {
		return err
	}
	t.Events = s.enough(t, speed)
	for i, ending := range []string{".flink.txt", ".flyball.pprof"} {
		t.Profile = filepath.Join(dir, t.Query+ending)
		if _, err := sides[i].try(t); err != nil {
			return err
		}
		fmt.Fprintln(s.log, t.Profile)
	}
	return nil
}
