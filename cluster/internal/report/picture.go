package report

import (
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
)

// Picture records a run and draws it as SVG: records read and written per second, the latency inside the flow, the
// credits in use, and checkpoints and failures as vertical bands.
//
//	p := report.Picture{Title: "flow late", Began: time.Now()}
//	p.Add(job.Stats(), time.Now()) // several times a second
//	err := p.Write(file)
//
// Set the exported fields before the first call of Add. A Picture is not safe for concurrent use.
//
// # Latency inside the flow
//
// Latency is estimated, because records carry no time of arrival. Channels are queues: if a step has sent as many bytes
// in the last second as are in flight behind it, the record that leaves the channel now was in it for a second. At a
// steady rate this is Little's law (Operations Research 9, 1961). While nothing moves, the records in flight grow
// older. Latencies add up along the path of steps where the sum is greatest.
//
// The bytes in flight are known only for the whole job, so they are divided over steps in proportion to the credits in
// use. Records that wait for a batch to fill, or as state for a window to end, are not counted.
//
// # Memory
//
// A picture of a week needs little more memory than one of minutes, because samples within one pixel are merged. Rates
// are then averages and latencies maxima, so that every observed peak stays visible.
type Picture struct {
	Title string        // heading above the panels
	Goal  time.Duration // latency goal; 0 for none
	Began time.Time     // start of the run

	end      time.Duration // time of the latest stats, since the start
	samples  []sample
	backlogs []backlog // by the index of each vertex's first task

	checkpoints    []span
	lastCheckpoint uint64
	failures       []span
	failureCount   int64
}

// A sample describes a run at one moment.
type sample struct {
	at            time.Duration // since the start
	read, written float64       // records since the start
	latency       float64       // seconds
	used, granted float64       // credits, in batches

	readRate, writtenRate float64 // records per second since the sample before; set by addRates
}

// A span is the time that a checkpoint or a failure took.
type span struct {
	from, to time.Duration // since the start
	text     string
}

// Add records the job's stats at the time now. Times must not go back from one call to the next.
func (p *Picture) Add(job stats.Job, now time.Time) {
	at := now.Sub(p.Began)
	p.end = max(p.end, at)
	p.addCheckpoint(job.Checkpoints.Last)
	p.addFailure(&job, at)
	if len(job.Tasks) == 0 {
		return // the job has not started
	}

	total := job.Total()
	used := float64(total.Credits - total.CreditsHeld)
	batch := float64(job.InFlight) / max(1, used)
	latency := p.latency(job.Tasks, batch, at-p.latest().at)
	p.samples = appendSample(p.samples, sample{
		at: at, read: float64(total.Read), written: float64(total.Written), latency: latency.Seconds(),
		used: used, granted: float64(total.Credits),
	}, p.pixel())
}

func (p *Picture) addCheckpoint(last stats.Checkpoint) {
	if last.ID == p.lastCheckpoint {
		return
	}
	p.lastCheckpoint = last.ID
	done := last.At.Sub(p.Began)
	p.checkpoints = appendSpan(p.checkpoints, span{from: max(0, done-last.Duration), to: done}, p.pixel())
}

// addFailure adds a span if the job has restarted or a checkpoint has failed since the previous stats.
func (p *Picture) addFailure(job *stats.Job, at time.Duration) {
	count := int64(job.Attempt-job.Fills) + job.Checkpoints.Failed
	if count > p.failureCount && p.failureCount > 0 { // the first attempt is no failure
		p.failures = appendSpan(p.failures, span{at, at, shorten(job.Trouble)}, p.pixel())
	}
	p.failureCount = count
}

// maxFailureText is how many characters of a failure's text a picture shows.
const maxFailureText = 300

// shorten cuts the text of a failure, which may contain a stack trace or records.
func shorten(text string) string {
	if characters := []rune(text); len(characters) > maxFailureText {
		return string(characters[:maxFailureText]) + "…"
	}
	return text
}

// pixel returns the time that one pixel shows.
func (p *Picture) pixel() time.Duration { return p.end / panelWidth }

// latest returns the latest sample. Before the first one, it returns the zero sample, which describes the start.
func (p *Picture) latest() sample {
	if len(p.samples) == 0 {
		return sample{}
	}
	return p.samples[len(p.samples)-1]
}

// appendSpan appends next to all. It merges next with the last span if they are at most a pixel apart.
func appendSpan(all []span, next span, pixel time.Duration) []span {
	if last := len(all) - 1; last >= 0 && next.from-all[last].to <= pixel {
		next.from = all[last].from
		all = all[:last]
	}
	return append(all, next)
}

// minRateTime is the least time between two samples that are not merged. Over a shorter time, such as between the last
// tick of a clock and the end of a run, a single batch would look like a peak in the rate.
const minRateTime = 20 * time.Millisecond

// appendSample appends next to all. It replaces the last sample if the one before it is at most a pixel away from next.
func appendSample(all []sample, next sample, pixel time.Duration) []sample {
	last := len(all) - 1
	if last < 0 {
		return append(all, next)
	}

	var start time.Duration // of the interval that the last sample ends
	if last > 0 {
		start = all[last-1].at
	}
	if next.at-start <= max(pixel, minRateTime) {
		next.latency = max(next.latency, all[last].latency)
		all = all[:last]
	}
	return append(all, next)
}

// A backlog describes the bytes that a vertex has sent and its receivers have not processed.
type backlog struct {
	sent     float64       // bytes sent since the start
	inFlight float64       // bytes of these that are not processed
	age      time.Duration // age of the oldest byte in flight
}

// latency returns the greatest sum of backlog ages along a path from a source to the end of the flow. Batch is the
// average size of a batch in flight, and passed the time since the previous sample.
func (p *Picture) latency(tasks []stats.Task, batch float64, passed time.Duration) (longest time.Duration) {
	p.backlogs = append(p.backlogs, make([]backlog, max(0, len(tasks)-len(p.backlogs)))...)
	paths := make([]time.Duration, len(tasks)) // latency to the end of the flow, by a vertex's first task

	// Receivers come after their senders, so their paths are known first in this order. The subtasks of a vertex add up
	// until its first task is reached.
	var current backlog
	for i := len(tasks) - 1; i >= 0; i-- {
		t := &tasks[i]
		current.sent += float64(t.BytesOut)
		current.inFlight += batch * float64(t.Credits-t.CreditsHeld)
		if t.Subtask > 0 {
			continue
		}

		for _, receivers := range t.Outputs {
			if len(receivers) > 0 && receivers[0] < len(tasks) {
				first := receivers[0] - tasks[receivers[0]].Subtask
				paths[i] = max(paths[i], paths[first])
			}
		}
		current.age = p.backlogs[i].ageAfter(passed, current)
		paths[i] += current.age
		longest = max(longest, paths[i])
		p.backlogs[i] = current
		current = backlog{}
	}
	return longest
}

// ageAfter returns the age of the oldest byte in flight when the backlog has become next after the time passed. Bytes
// are taken to be sent at a steady rate between samples.
func (b backlog) ageAfter(passed time.Duration, next backlog) time.Duration {
	sent := next.sent - b.sent
	switch {
	case next.inFlight <= 0:
		return 0
	case sent >= next.inFlight: // all bytes in flight were sent since the previous sample
		return time.Duration(float64(passed) * next.inFlight / sent)
	case b.inFlight <= 0:
		return passed
	}

	// The rest was in flight at the previous sample already, and is its youngest part.
	rest := min(1, (next.inFlight-sent)/b.inFlight)
	return passed + time.Duration(float64(b.age)*rest)
}
