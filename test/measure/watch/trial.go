package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/test/kit/large"
)

// The sections.
const (
	freshSection = "fresh"
	crowdSection = "crowd"
	stallSection = "stall"
	listSection  = "list"
)

var sections = []string{freshSection, crowdSection, stallSection, listSection}

// A trial runs all rounds of a section.
type trial struct {
	Section          string
	Dir              string // for the state
	Rounds           int
	Length, Stall    time.Duration // of a turn, and of that in the section stall
	Clients, Stalled int
	Rows, Listers    int
}

type result struct {
	Trial trial
	Turns []turn
}

// A turn has the measurements of one side in one round. Those that do not apply are zero.
type turn struct {
	Side string
	// The delays are from the sending of a record. Poll is the time of one lookup.
	Commit, Lookup, Event, Poll delays
	JobCPUs, ClientCPUs         float64

	Peak, Bound      float64 // bytes of resident memory
	ClientBytes      float64 // of live memory for each client
	Readers, Stalled outcome
	Blocked          int // clients for which the job has waited in a write

	HasDisk bool
	Rate    float64 // listed rows a second
	Spilled float64 // bytes
}

func (t trial) String() string { return "section " + t.Section }

// Try implements [measure.Trial].
func (t trial) Try(ctx context.Context) (r result, err error) {
	r.Trial = t
	switch t.Section {
	case freshSection:
		r.Turns, err = t.fresh(ctx)
	case crowdSection:
		r.Turns, err = inTurns(t.Rounds, crowdSides, func(side string) (turn, error) { return t.crowd(ctx, side) })
	case stallSection:
		t.Length = t.Stall
		r.Turns, err = inTurns(1, []string{bySSE}, func(side string) (turn, error) { return t.crowd(ctx, side) })
	case listSection:
		r.Turns, err = t.list(ctx)
	}
	return r, err
}

// inTurns runs each side once in each round. The order is reversed from one round to the next.
func inTurns(rounds int, sides []string, run func(side string) (turn, error)) (turns []turn, err error) {
	sides = slices.Clone(sides)
	for range rounds {
		for _, side := range sides {
			t, err := run(side)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", side, err)
			}
			t.Side = side
			turns = append(turns, t)
		}
		slices.Reverse(sides)
	}
	return turns, nil
}

// Sides that are no protocol.
const (
	byLookup  = "lookup"
	byBoth    = "SSE and lookup at once"
	noClients = "no clients"
)

var (
	freshSides = []string{byLookup, bySSE, byGRPC, byBoth}
	crowdSides = []string{noClients, bySSE, byConnect, byGRPC}
)

// warmUp is the time of changes before the first timed one.
const warmUp = 300 * time.Millisecond

// fresh times one client of one job. Medians need fewer records than the other sections, so it has more and shorter
// rounds.
func (t trial) fresh(ctx context.Context) ([]turn, error) {
	j, err := startJob(ctx, t.Dir, hotKeys)
	if err != nil {
		return nil, err
	}
	defer j.close()
	if _, err := j.change(ctx, warmUp, 1); err != nil {
		return nil, err
	}
	return inTurns(2*t.Rounds, freshSides, func(side string) (turn, error) {
		protocol, clients, every := side, 1, int64(0)
		switch side {
		case byLookup:
			clients, every = 0, 1
		case byBoth:
			protocol, every = bySSE, 1
		}
		var events timer
		w, err := gather(ctx, j, protocol, clients, &events, nil)
		defer w.leave()
		if err != nil {
			return turn{}, err
		}
		return w.follow(ctx, t.Length/4, every, &events)
	})
}

// follow changes the table as [job.change] does, and adds what the crowd has got.
func (w crowd) follow(ctx context.Context, length time.Duration, every int64, events *timer) (turn, error) {
	events.begin()
	endCPU := w.job.meterCPU()
	r, err := w.job.change(ctx, length, every)
	if err = errors.Join(err, endCPU(&r)); err != nil {
		return r, err
	}
	r.Readers, err = w.check(ctx)
	r.Event = events.delays()
	return r, err
}

const (
	// crowdProbes says how many changes there are for each that is looked up beside a crowd.
	crowdProbes = 7
	// fillBytes is the text of the rows that fill the buffers of stalled clients.
	fillBytes = 4 << 10
)

// crowd runs a new job, so that its peak of memory is that of this turn.
func (t trial) crowd(ctx context.Context, protocol string) (r turn, err error) {
	if protocol == noClients {
		t.Clients, t.Stalled = 0, 0
	}
	j, err := startJob(ctx, t.Dir, hotKeys, "-memory", "256MiB")
	if err != nil {
		return r, err
	}
	defer j.close()

	stall, resume := context.WithCancel(ctx)
	stalled, err := gather(ctx, j, protocol, t.Stalled, nil, stall.Done())
	defer stalled.leave()
	defer resume()
	err = errors.Join(err, j.load(ctx, hotKeys, fillBytes), j.load(ctx, hotKeys, textBytes))
	before, liveErr := j.liveBytes(ctx)
	if err = errors.Join(err, liveErr); err != nil {
		return r, err
	}

	var events timer
	readers, err := gather(ctx, j, protocol, t.Clients, &events, nil)
	defer readers.leave()
	if err == nil {
		_, err = j.change(ctx, warmUp, 0)
	}
	if err == nil {
		r, err = readers.follow(ctx, t.Length, crowdProbes, &events)
	}
	if err != nil {
		return r, err
	}

	r.Peak, r.Bound = float64(large.Peak(j.pid)), float64(j.bound)
	after, liveErr := j.liveBytes(ctx)
	if t.Clients > 0 {
		r.ClientBytes = (after - before) / float64(t.Clients)
	}
	r.Blocked, err = j.blockedWrites(ctx)
	resume()
	var checkErr error
	r.Stalled, checkErr = stalled.check(ctx)
	return r, errors.Join(err, liveErr, checkErr)
}

// blockedWrites returns the number of the job's goroutines that write to a watcher. While the table does not change,
// these wait for their clients.
func (j *job) blockedWrites(ctx context.Context) (n int, err error) {
	text, err := j.get(ctx, "/debug/pprof/goroutine?debug=1")
	_, text, _ = bytes.Cut(text, []byte("\n")) // the first line has the total
	for stack := range strings.SplitSeq(string(text), "\n\n") {
		if strings.Contains(stack, "api.timedWriter.") && strings.Contains(stack, "api.services.watchTable") {
			count, _ := nextNumber([]byte(stack))
			n += int(count)
		}
	}
	return n, err
}
