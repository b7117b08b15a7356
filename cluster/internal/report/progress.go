package report

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/actors/stats"
)

// A Pace follows the stats of a running job and describes its progress. It reads no clock.
type Pace struct {
	began time.Time // start of the run
	last  time.Time // time of the latest stats
	read  int64     // records read until then
	rate  float64   // records read per second, smoothed
}

// NewPace returns the pace of a job that began at the given time.
func NewPace(began time.Time) *Pace { return &Pace{began: began, last: began} }

// smoothing is the time constant of the exponential average behind the rate.
const smoothing = time.Second

// Observe takes the job's stats at the time now and returns its progress in short parts, the most important one first.
// Parts that do not apply are empty.
func (p *Pace) Observe(s stats.Job, now time.Time) []string {
	total := s.Total()
	p.updateRate(total.Read, now)

	phase, state := Moving(s.Moving), ""
	if s.Phase != stats.Running {
		phase = string(s.Phase)
	}
	switch b := &s.Checkpoints.Bucket; {
	case b.Trouble() != "":
		phase = "waiting for " + b.Store().Name
	case s.Phase == stats.Waiting && b.Downloaded > 0:
		phase = "downloaded " + Bytes(b.Downloaded)
	case phase == "" && s.Fills == 0 && rowsSent(s) > 0:
		phase = "backfilling, " + ShortCount(rowsSent(s), "row")
	case phase == "" && s.BadRows() != "":
		phase = "bad rows hold results back"
	case phase == "" && len(s.Holds) > 0:
		phase = "loading"
	}
	if total.Entries > 0 {
		state = "state " + Number(total.Entries) + " in " + StateSize(total.StateBytes, total.DiskBytes)
	}
	return []string{
		phase, Duration(now.Sub(p.began)), ShortCount(total.Read, "record"), Number(int64(p.rate)) + "/s",
		Watermark(total.Watermark), strings.Join(leftOut(s), ", "), latestCheckpoint(s.Checkpoints, now), state,
		"in flight " + Bytes(s.InFlight),
	}
}

// rowsSent returns the number of stored rows that steps have emitted for fills.
func rowsSent(s stats.Job) (n int64) {
	for k, count := range s.Counters {
		if k.Name == stats.RowsSent {
			n += count
		}
	}
	return n
}

// StateSize formats the size of keyed state in memory and, if it has any there, on disk.
func StateSize(memory, disk int64) string {
	if disk == 0 {
		return Bytes(memory)
	}
	return Bytes(memory) + " and " + Bytes(disk) + " on disk"
}

func (p *Pace) updateRate(read int64, now time.Time) {
	if passed := now.Sub(p.last); passed > 0 {
		weight := 1 - math.Exp(-passed.Seconds()/smoothing.Seconds())
		if p.rate == 0 {
			weight = 1 // the first measurement has no average to join
		}
		p.rate += weight * (float64(max(0, read-p.read))/passed.Seconds() - p.rate)
	}
	p.last, p.read = now, read
}

// Rate returns how many records per second the job has been reading.
func (p *Pace) Rate() float64 { return p.rate }

// Line joins parts, such as those that [Pace.Observe] returns, into a line of at most width columns. It stops at the
// first part that does not fit.
func Line(parts []string, width int) (line string) {
	for _, part := range parts {
		longer := strings.TrimSpace(line + "  " + part)
		if utf8.RuneCountInString(longer) > width {
			break
		}
		line = longer
	}
	return line
}

// latestCheckpoint describes the latest checkpoint and counts the failed ones. It returns "" if there are neither.
func latestCheckpoint(c stats.Checkpoints, now time.Time) (text string) {
	if c.Last.ID != 0 {
		text = fmt.Sprintf("checkpoint %d, %s ago, took %s", c.Last.ID,
			Duration(now.Sub(c.Last.At)), Duration(c.Last.Duration))
	}
	if c.Failed > 0 {
		text = strings.TrimPrefix(fmt.Sprintf("%s, %d failed", text, c.Failed), ", ")
	}
	return text
}

// Summary returns the last line that a run prints. Outcome is a past participle, such as "ended" or "drained".
func Summary(s stats.Job, outcome string, took time.Duration) string {
	total, rate := s.Total(), 0.0
	if took > 0 {
		rate = float64(total.Read) / took.Seconds()
	}

	line := fmt.Sprintf("flow %s %s: read %s and wrote %s in %s (%s/s), %s",
		s.Flow, outcome, exactCount(total.Read, "record"), humanize.Comma(total.Written), Duration(took),
		Number(int64(rate)), Count(s.Checkpoints.Completed, "checkpoint"))
	if s.Checkpoints.Failed > 0 {
		line += fmt.Sprintf(" (%d failed)", s.Checkpoints.Failed)
	}
	line += ", " + Count(int64(s.Restarts()), "restart")
	if total.Entries > 0 {
		line += ", state of " + exactCount(total.Entries, "entry") + " in " +
			StateSize(total.StateBytes, total.DiskBytes)
	}
	if len(s.Holds) > 0 {
		line += ", " + s.Holds[0].String()
	}
	return strings.Join(slices.Concat([]string{line}, leftOut(s), otherCounters(s)), ", ")
}
