package draw

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/peek"
)

// checkImages resumes from each image. Its output so far and that of the remaining input must add up to the oracle's.
func (r *run) checkImages() error {
	for _, x := range r.album.images {
		fork, err := r.fork(x)
		if err == nil {
			err = fork.finish(x)
		}
		if err != nil {
			return fmt.Errorf("resumed from %d (%s; from the bucket: %t; parallelism %d): %w",
				x.checkpoint, x.kind, x.bucket != nil, fork.parallelism, err)
		}
		r.hit(resumed + x.kind)
		if x.bucket != nil {
			r.hit(resumed + "bucket")
		}
	}
	return nil
}

// resumed begins the word for a kind of image that was checked.
const resumed = "resumed from "

// fork returns a run that goes on from an image. All its input has arrived, and its work takes no time.
func (r *run) fork(x *image) (*run, error) {
	s := *r.releases
	s.Settings = without(s.Settings, "bucket", "behind", "micro-batches", "encode", "paced", "fill", "database", "apart")
	if x.bucket != nil {
		s.Settings = append(s.Settings, "bucket")
	}
	f := &run{
		releases: &s, t: r.t, log: r.log, inputs: map[string]*input{}, hits: map[string]bool{}, history: x.history,
		bucket: x.bucket, destinations: x.sinks, dir: x.dir, parallelism: 1 + r.album.r.IntN(2), keyGroups: r.keyGroups,
	}
	f.served = s.newServed()
	for _, l := range s.Sources {
		f.inputs[l.Name] = newInput(Line{l.Name, without(l.Words, "slow", "Urgent")})
	}
	if x.isSavepoint() {
		f.isFromSavepoint = true
		f.from.Store(x.checkpoint)
	}
	return f, f.use(x.release)
}

// finish plays a fork to the end of its input, and drains it.
func (r *run) finish(x *image) error {
	if err := r.start(); err != nil {
		return err
	}
	defer r.halt()
	if err := r.awaitInput(); err != nil {
		return err
	}
	// A bucket does not get a checkpoint that equals the one before.
	got := r.process.restored.Load()
	isMarker := got == x.checkpoint+1 && r.Settings.Has("commits") && r.Settings.Has("hosts")
	if got != x.checkpoint && x.bucket == nil && !isMarker {
		return fmt.Errorf("the flow has restored checkpoint %d", got)
	}
	if x.state != nil {
		got, err := r.process.readState()
		if err = cmp.Or(err, x.state.compare(got)); err != nil {
			return err
		}
	}
	if err := r.stop(r.process.Drain); err != nil {
		return err
	}
	return cmp.Or(r.checkCounters(), r.compare(r.models, func(*model) int64 { return endOfTime }))
}

// awaitInput waits until the process has a checkpoint behind all input.
func (r *run) awaitInput() error {
	for deadline := sinceStart() + 2*time.Minute; sinceStart() < deadline; {
		if err := r.waitUntil(sinceStart() + interval/4); err != nil {
			return err
		}
		m, err := r.process.Store().Load(r.process.committed.Load())
		if err == nil && !m.IsFilling() && r.isBehindInput(m) {
			return nil
		}
	}
	return errors.New("the flow does not read all its input")
}

func (r *run) isBehindInput(m *snapshot.Manifest) bool {
	for _, in := range r.inputs {
		for i, s := range in.splits {
			if in.offsetIn(m, i) < len(s.records) {
				return false
			}
		}
	}
	return true
}

// keyedState has the entries of a flow as text, by step, key and table.
type keyedState map[[3]string][]string

// readState returns the state of the running flow, as the command state shows it.
func (p *process) readState() (keyedState, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	all, reader := keyedState{}, actors.InspectorOf(p.Job).State()
	for _, s := range reader.Steps() {
		if s.Keys == nil || p.run.waitsBehindAtEnd(s.Name) {
			continue
		}
		keys, _, err := reader.List(ctx, s.Name, "", pageSize)
		if err != nil {
			return nil, err
		}
		for _, key := range keys {
			state, err := reader.Get(ctx, s.Name, key, peek.Page{Limit: pageSize})
			if err != nil {
				return nil, err
			}
			all.add(strings.Replace(s.Name, "-renamed", "", 1), key, state.Tables)
		}
	}
	return all, nil
}

// waitsBehindAtEnd reports whether a step waits for a watermark that a step with AtEnd holds back. A restore may raise
// that watermark, and so change the waiting step's state. A running flow holds it at the earliest record that has
// arrived, even if a later record has replaced it. A restored flow knows only the records that are still held.
func (r *run) waitsBehindAtEnd(name string) bool {
	return slices.ContainsFunc(r.Steps, func(s Step) bool {
		return strings.HasPrefix(name, s.Name) && r.models[s.Name].waits &&
			slices.ContainsFunc(s.Inputs, func(input string) bool { return r.models[input].atEnd })
	})
}

// pageSize limits the keys of a step, and the entries of a key, that are compared.
const pageSize = 500

func (s keyedState) add(step, key string, tables []peek.Table) {
	for _, t := range tables {
		var entries []string
		for _, e := range t.Entries {
			entries = append(entries, fmt.Sprint(e))
		}
		if t.Total > pageSize { // ties decide which are on the page
			entries = []string{fmt.Sprint(t.Total, " entries")}
		}
		slices.Sort(entries)
		s[[3]string{step, key, t.Name}] = entries
	}
}

func (s keyedState) compare(restored keyedState) error {
	for _, at := range slices.AppendSeq(slices.Collect(maps.Keys(s)), maps.Keys(restored)) {
		if !slices.Equal(s[at], restored[at]) {
			return fmt.Errorf("step %s has for key %s in its state %q\n%v, but the running flow had\n%v",
				at[0], at[1], at[2], restored[at], s[at])
		}
	}
	return nil
}
