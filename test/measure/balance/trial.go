package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/measure"
)

// A trial runs the flow for some time.
type trial struct {
	Section, Hotspot string
	Seed             uint64
	Balances         bool
	Service          time.Duration // of a post
	Rate             float64       // posts a second; 0 for as many as the flow takes
	Goal             time.Duration // of the latency; 0 for none
	Warmup, Length   time.Duration
	Data             string // file of the real data
	IsChecked        bool   // drain the job at the end, and count the posts that it has served
}

// A result has the measurements of a trial after its warm-up.
type result struct {
	trial
	Throughput  float64 // posts a second
	Median, P99 float64 // milliseconds
	Moves       int64
	Restarts    uint64
	Traffic     float64 // bytes a second between the nodes
	Statistics  float64 // the part of Traffic that is about the workload
	Accuracy    accuracy
	// A checked trial also has the posts a second of each node, and a tally of the whole run.
	Rates map[string]float64 `json:",omitempty"`
	Tally tally              `json:",omitzero"`
}

func (t trial) String() string {
	return fmt.Sprintf("%s, %s, seed %d, balance %v", t.Section, t.Hotspot, t.Seed, t.Balances)
}

// config returns the configuration that the command line makes with -parallelism, -balance and -latency.
func (t trial) config(log *slog.Logger) actors.Config {
	cfg := actors.Config{
		Parallelism: len(nodeNames), Relax: true, Goals: governor.Goals{Latency: t.Goal}, Logger: log,
		Balance: actors.BalanceOff,
	}
	if t.Balances {
		cfg.Balance = actors.BalanceOn
	}
	return cfg
}

// Try runs the trial in this process.
func (t trial) Try(ctx context.Context) (result, error) { return t.tryOn(ctx, loopback) }

func (t trial) tryOn(ctx context.Context, n network) (r result, err error) {
	w := &workshop{trial: t, servers: map[string]*server{}, roll: &roll{byNode: map[string]int64{}}}
	all := &latency{all: measure.NewLatency()}
	if w.hotspot, err = newHotspot(t); err != nil {
		return r, err
	}
	for _, name := range nodeNames {
		w.servers[name] = &server{service: t.Service, computes: t.Section == "processor", latency: all}
	}
	dir, err := os.MkdirTemp("", "flyball-balance-")
	if err != nil {
		return r, err
	}

	c := cluster{network: n}
	if err = c.start(ctx, dir, w); err == nil {
		env.Wait(ctx, t.Warmup)
		r, err = t.watch(ctx, &c, w, all)
	}
	if err == nil && t.IsChecked {
		err = c.drain(ctx)
		r.Tally = w.roll.tally()
	}
	return r, errors.Join(err, c.close(ctx), os.RemoveAll(dir))
}

// gossipRate is the bytes a second that summaries add to gossip. Each node probes another one five times a second, and
// all but the leader answer with a summary of at most two tasks and its length.
const gossipRate = 5 * 3 * (6 + 2*5 + 1)

// watch measures the running job.
func (t trial) watch(ctx context.Context, c *cluster, w *workshop, all *latency) (result, error) {
	job, err := c.job(ctx)
	if err != nil {
		return result{}, err
	}
	j := judge{cluster: c, leader: job.Lead, servers: w.servers}
	first, err := j.look(ctx)
	began, traffic, last := time.Now(), c.traffic.Load(), first
	served := w.roll.served()
	all.with(measure.Latency.Reset)
	for err == nil && time.Since(began) < t.Length {
		env.Wait(ctx, lookPeriod)
		last, err = j.look(ctx)
	}
	if err != nil {
		return result{}, err
	}

	seconds := time.Since(began).Seconds()
	r := result{
		trial: t, Moves: last.Moves - first.Moves, Accuracy: j.accuracy,
		Traffic: float64(c.traffic.Load()-traffic) / seconds, Statistics: float64(last.Bytes-first.Bytes) / seconds,
	}
	if t.Balances {
		r.Statistics += gossipRate
	}
	r.Rates = map[string]float64{}
	for name, n := range w.roll.served() {
		r.Rates[name] = float64(n-served[name]) / seconds
	}
	all.with(func(l measure.Latency) {
		r.Throughput, r.Median, r.P99 = float64(l.Rows())/seconds, l.Quantile(50), l.Quantile(99)
	})
	if job, err = c.job(ctx); err != nil {
		return r, err
	}
	r.Restarts = job.GetFigures().GetRestarts()
	return r, nil
}
