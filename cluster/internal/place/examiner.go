package place

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
)

const (
	// proofTime is how long a job on trial works on records before it takes the checkpoint that ends the trial.
	proofTime = 3 * time.Second
	// quietTime is how long an update waits for a first record. With proofTime it fits into the default time of a drain.
	quietTime = 10 * time.Second
	// maxQuiet ends a trial without records, because sources release the logs of their services only at checkpoints.
	maxQuiet = time.Hour
	// hangTime is how long a task may work without taking or emitting a record.
	hangTime = 30 * time.Second
)

// An Examiner watches a job on trial for its leader.
type Examiner struct {
	// Timeout is the time for a job to restore its state and commit records, or the next part of a fill.
	Timeout time.Duration

	attempt   int
	completed int64 // checkpoints
	fill      fillProgress
	load      loadProgress
	began     time.Time // of the first observation
	well      time.Time // when the job last had nothing to prove
	// Since when, without a break, the attempt has had records, has had none, and has had a task that is stuck.
	busy, idle, stuck time.Time
}

// A Finding is the conclusion of an [Examiner].
type Finding int

// The findings.
const (
	Undecided Finding = iota
	Provable          // the program passes if the job commits a checkpoint now
	Quiet             // no record comes
	Expired           // none has come for so long that the trial ends
	Failing           // the program has failed
)

// Observe returns the finding for the stats of the job at some time, and a reason for the last two. IsOpen says that
// all tasks have opened, and isFilling that the attempt is a fill. The rows of a fill count once it is complete,
// and no records count while results are held back.
func (x *Examiner) Observe(s *stats.Job, isOpen, isFilling bool, now time.Time) (f Finding, why string) {
	if x.began.IsZero() {
		x.began, x.well = now, now
	}
	if s.Attempt != x.attempt {
		x.busy, x.idle, x.stuck = time.Time{}, time.Time{}, time.Time{}
		x.fill.earlier, x.load.earlier = rowsSent(s), x.load.latest
	}
	total, runs := s.Total(), isOpen && s.Phase == stats.Running
	hasRecords, stuck := total.Read+total.Written > 0, slices.IndexFunc(s.Tasks, isStuck)
	publishes := runs && !isFilling && len(s.Holds) == 0
	busy := lasted(&x.busy, publishes && hasRecords, now)
	idle := lasted(&x.idle, publishes && !hasRecords && stuck < 0 && len(s.Waits) == 0, now)
	if x.fill.advance(s) || x.load.advance(s, total.Read+total.Written) || idle > 0 || isFilling && s.Checkpoints.Completed > x.completed {
		x.well = now
	}
	x.attempt, x.completed = s.Attempt, s.Checkpoints.Completed

	limit := x.Timeout
	if isFilling {
		limit += s.Checkpoints.Interval
	}
	switch {
	case lasted(&x.stuck, runs && stuck >= 0, now) >= hangTime:
		return Failing, fmt.Sprintf("one of the steps %q has not returned for %v", s.Tasks[stuck].Steps, hangTime)
	case now.Sub(x.well) >= limit+proofTime:
		return Failing, fmt.Sprintf("no records were committed within %v (-timeout): %s", x.Timeout,
			cmp.Or(s.Trouble, s.Failure, "the job is "+string(s.Phase)))
	case busy >= proofTime:
		return Provable, ""
	case idle >= quietTime && now.Sub(x.began) >= maxQuiet:
		return Expired, fmt.Sprintf("no record has come for %v", maxQuiet)
	case idle >= quietTime:
		return Quiet, ""
	}
	return Undecided, ""
}

// A fillProgress follows a fill. An attempt that only sends the rows of a failed one again does not get on.
type fillProgress struct {
	earlier int64 // rows that were sent before this attempt
	most    int64 // rows of one attempt
	fills   int   // that are complete
}

// advance reports whether a fill has got on since the last call.
func (p *fillProgress) advance(s *stats.Job) bool {
	before := *p
	p.most, p.fills = max(p.most, rowsSent(s)-p.earlier), s.Fills
	return *p != before
}

// A loadProgress follows a load and the publication of its results, by the records that are read and written.
type loadProgress struct {
	earlier, latest int64 // before this attempt, and with it
	most            int64 // in one attempt
}

// advance reports whether a load has got on since the last call.
func (p *loadProgress) advance(s *stats.Job, records int64) bool {
	p.latest = records
	isLoading := s.Filling || len(s.Holds) > 0 && s.BadRows() == ""
	if !isLoading || records-p.earlier <= p.most {
		return false
	}
	p.most = records - p.earlier
	return true
}

func rowsSent(s *stats.Job) (rows int64) {
	for k, n := range s.Counters {
		if k.Name == stats.RowsSent {
			rows += n
		}
	}
	return rows
}

// lasted returns how long a condition has held without a break, and keeps its start in since.
func lasted(since *time.Time, holds bool, now time.Time) time.Duration {
	if !holds {
		*since = time.Time{}
		return 0
	}
	if since.IsZero() {
		*since = now
	}
	return now.Sub(*since)
}

// isStuck reports whether a task has been in its steps lately, and has neither taken nor emitted a record.
func isStuck(t stats.Task) bool {
	l := t.Lately
	return l.Working > 0.9 && l.Records+l.Written == 0 && !slices.ContainsFunc(l.Sent, func(n int64) bool { return n > 0 })
}
