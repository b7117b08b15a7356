package draw

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
)

// Besides event times, these say which results are due.
const (
	noTime    = math.MinInt64
	endOfTime = math.MaxInt64
)

// closed is an event time behind all results but those of global windows.
var closed = epoch + int64(farAhead) - int64(time.Hour)

// watermark returns the watermark that the manual promises behind a step, in the silence before now.
func (r *run) watermark(m *model) int64 {
	if m.atEnd {
		return noTime
	}
	lowest := int64(endOfTime)
	for _, sources := range append(slices.Clip(m.waiters), m.sources) {
		var inputs []*input
		for _, name := range sources {
			inputs = append(inputs, r.inputs[name])
		}
		lowest = min(lowest, promisedWatermark(inputs, sinceStart()))
	}
	return lowest - m.delay
}

// checkOutputs checks that no output has a wrong record. If the flow has had time, no result may be overdue either.
func (r *run) checkOutputs(hasHadTime bool) error {
	if err := r.checkCounters(); err != nil {
		return err
	}
	if hasHadTime && r.process.unanswered.Load() > 0 && !r.process.isMoving() {
		return errors.New("a request has no answer")
	}
	models, err := r.evaluate(sinceStart())
	if err != nil {
		return err
	}
	if !hasHadTime {
		return r.compare(models, func(*model) int64 { return noTime })
	}
	if err := r.compare(models, r.due); err != nil || r.process.isMoving() {
		return err
	}
	return r.checkWatchers(models)
}

// due returns the event time before which the results of a step are due, in a flow that has had time.
func (r *run) due(m *model) int64 {
	if !m.waits && !m.atEnd {
		return endOfTime
	}
	return r.watermark(m)
}

// compare compares all outputs with their models. Those given are of the input so far, and their results before some
// event time are due.
func (r *run) compare(models map[string]*model, due func(*model) int64) error {
	for i, o := range r.outputs() {
		d, m := r.destinations[i], models[o.From]
		got, err := d.Read()
		if err != nil {
			return fmt.Errorf("read the output of %s: %w", o.From, err)
		}
		before, repeats := due(m), r.mayHaveRepeats(o, d)
		if d.mirror != nil {
			if isWhole, err := r.checkMirror(o, d.mirror.look()); err != nil {
				return fmt.Errorf("the output of %s %w", o.From, err)
			} else if !isWhole {
				continue
			}
		}
		if d.Delay > 0 && sinceStart() < r.calmFrom+d.Delay || d.Delay > 0 && sinceStart() < (phases+2)*phaseTime {
			before = noTime
		}
		if m.isTable && before > closed {
			err = compareRows(got, m.rowsAt(endOfTime), repeats)
		} else if !m.isTable {
			err = compareEvents(got, r.models[o.From].events, dueEvents(m, before), repeats)
		}
		if err != nil {
			return fmt.Errorf("the output of %s %w", o.From, err)
		}
	}
	return nil
}

// mayHaveRepeats reports whether the manual lets an output repeat records.
func (r *run) mayHaveRepeats(o Output, d *Destination) bool {
	switch {
	case d.AtLeastOnce:
		return true
	case r.releases.hasEvent("failover") && o.Name != Memory.Name: // all others can tell that the flow goes back
		return r.hasAllowedRepeats
	}
	// A directory loses the files that a lagging bucket would repeat.
	return r.hasLostLag && d.directory == nil || r.hasGoneBack && d.mirror == nil
}

func dueEvents(m *model, before int64) []Event {
	return slices.DeleteFunc(slices.Clone(m.events), func(e Event) bool { return e.At >= before })
}

func countOf(all []Event) map[Event]int {
	counts := map[Event]int{}
	for _, e := range all {
		counts[Event{Key: e.Key, V: e.V}]++
	}
	return counts
}

// compareEvents checks that a stream has the results that are due, and none but the right ones.
func compareEvents(got, right, due []Event, repeats bool) error {
	has, may, must := countOf(got), countOf(right), countOf(due)
	var errs []error
	wrong := slices.DeleteFunc(slices.Clone(got), func(e Event) bool {
		e.At = 0
		return has[e] <= may[e] || repeats && may[e] > 0
	})
	if len(wrong) > 0 {
		errs = append(errs, fmt.Errorf("has %d wrong or repeated records of %d, such as %d of key %d",
			len(wrong), len(got), wrong[0].V, wrong[0].Key))
	}
	missing := slices.DeleteFunc(sorted(due), func(e Event) bool {
		e.At = 0
		return has[e] >= must[e]
	})
	if len(missing) > 0 {
		errs = append(errs, fmt.Errorf("lacks %d of %d records that are due, such as %d of key %d at %v",
			len(missing), len(due), missing[0].V, missing[0].Key, time.Duration(missing[0].At-epoch)))
	}
	return errors.Join(errs...)
}

// compareRows checks that the updates of a table add up to its rows. If updates are repeated, they may differ from the
// first time, and each row need only have come.
func compareRows(updates []Event, want rows, repeats bool) error {
	sums := map[Event]int64{}
	for _, e := range updates {
		if !repeats || e.At > 0 {
			sums[Event{Key: e.Key, V: e.V}] += e.At
		}
	}
	for key, v := range want {
		sums[Event{Key: key, V: v}]--
	}
	maps.DeleteFunc(sums, func(_ Event, n int64) bool { return n == 0 || repeats && n > 0 })
	if len(sums) > 0 {
		return fmt.Errorf("has other rows than %v; too many by %v", want, sums)
	}
	return nil
}

// checkCounters checks that no step has had a late record, or an update of a row that it did not know.
func (r *run) checkCounters() error {
	for key, n := range r.process.Stats().Counters {
		isFault := key.Name == "late" && r.inputs[stepOf(key.Step)] == nil || key.Name == "unknown rows"
		if n > 0 && isFault {
			return fmt.Errorf("step %s has counted %d as %q", key.Step, n, key.Name)
		}
	}
	return nil
}

// stepOf returns the line of the script to which a step of the flow belongs.
func stepOf(name string) string {
	return strings.FieldsFunc(name, func(r rune) bool { return r == '-' || r == '/' })[0]
}

// checkCalm waits until the flow has nothing more to do, and checks it then.
func (r *run) checkCalm() error {
	calm := r.calmFrom
	for _, d := range r.destinations {
		if d.Delay > 0 {
			calm = max(r.calmFrom+d.Delay, (phases+2)*phaseTime+d.Delay)
		}
	}
	if err := r.waitUntil(calm); err != nil {
		return err
	}
	if r.hasEvent("fail") && !r.service.mustFail.Swap(false) {
		r.hit("fail")
	}
	return cmp.Or(r.checkOutputs(true), r.checkState(), r.checkServed(), r.checkRequests(), r.checkAcknowledged(),
		r.gatherWatchers())
}

// checkState checks the number of entries in the state of the steps that the watermark has left behind.
func (r *run) checkState() error {
	entries := map[[2]string]int64{}
	for _, t := range r.process.Stats().Tasks {
		for _, s := range t.States {
			entries[[2]string{s.Step, s.Name}] += s.Entries
			if s.Evicted > 0 {
				r.hit("evicted")
			}
		}
	}
	for name, n := range entries {
		if strings.HasSuffix(name[0], "-once") { // the IDs of a queue leave by the clock
			continue
		}
		if m := r.models[stepOf(name[0])]; m != nil && r.watermark(m) > closed && n > int64(m.keeps) {
			return fmt.Errorf("step %s has %d entries in its state %q, want at most %d", name[0], n, name[1], m.keeps)
		}
	}
	return nil
}

func (r *run) checkServed() error {
	for i, o := range r.outputs() {
		m := r.models[o.From]
		if !o.Has("Serve") || m.atEnd || m.waits && r.watermark(m) < closed {
			continue
		}
		got, want := rows{}, m.rowsAt(endOfTime)
		for key := range int64(servedKeys) {
			row, err := r.process.ReadRow(context.Background(), servedName(i), fmt.Sprint(key))
			if err == nil && row.JSON != nil {
				var e Event
				err = json.Unmarshal(row.JSON, &e)
				got[key] = e.V
			}
			if err != nil {
				return err
			}
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("%s serves the rows %v, want %v", o.From, got, want)
		}
	}
	return nil
}

// hasSmallPacks reports whether the thresholds split a checkpoint into many packs. These neither count as requests nor
// take time.
func (s *Script) hasSmallPacks() bool {
	return s.Thresholds["remote.pack-bytes"] > 0 || s.Thresholds["remote.spread-bytes"] > 0 && s.Settings.Has("hosts")
}

// checkRequests checks the requests to the bucket: four for a checkpoint, two for a commit, some for a start, and none
// from an idle flow.
func (r *run) checkRequests() error {
	if !hasBucket(r.Settings) {
		return nil
	}
	const forStart = 30
	n := int64(r.bucket.Requests(blobtest.Put, blobtest.List, blobtest.Delete)) - r.bucketRefused.Load()
	n -= r.packs.Load() + 2*r.logEntries.Load()
	if most := 4*r.checkpoints.Load() + forStart*int64(r.starts+r.failovers); n > most {
		return fmt.Errorf("the bucket has had %d requests, want at most %d", n, most)
	}
	// Advancing event time is never idle, and state is written again when its epochs run out.
	if r.hasSource("Advance") || r.Thresholds["state.last-epoch"] > 0 {
		return nil
	}
	before := r.bucket.Requests(blobtest.Put)
	if err := r.waitUntil(sinceStart() + 4*interval); err != nil {
		return err
	}
	if n := r.bucket.Requests(blobtest.Put) - before; n > r.idleRecords(4*interval) {
		return fmt.Errorf("the flow is idle, and has written to the bucket %d times", n)
	}
	return nil
}

// idleRecords returns how many records an idle flow may put into the bucket in some time. It saves an unchanged
// checkpoint each hour, or as often as a threshold says. If that begins a new log in the bucket, it needs a record.
func (r *run) idleRecords(d time.Duration) int {
	if period := time.Duration(r.Thresholds["lead.max-skip-time"]); period > 0 && r.logsInBucket() {
		return 1 + int(d/max(period, interval))
	}
	return 0
}
