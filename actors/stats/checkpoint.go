package stats

import (
	"fmt"
	"time"
)

// CheckpointRun is the timeline of one checkpoint, from its trigger to its end.
type CheckpointRun struct {
	ID        uint64
	Started   time.Time
	Savepoint bool
	Durable   bool
	// Err is why it has failed or, if it is durable, why the attempt has ended before all sinks had committed.
	Err error
	// The phases follow each other. Align lasts until the barriers have reached the task that finishes last, Persist
	// until the checkpoint is durable or has failed, and Commit until all sinks have committed.
	Align, Persist, Commit time.Duration
	// Slowest is the slowest part of the longest phase or, if the checkpoint has failed, a part that it lacks.
	Slowest        PartTime
	Phase          string           // of Slowest: "align", "persist" or "commit"
	Bytes, Entries int64            // written
	Sizes          map[string]int64 // bytes that a restore reads, by step
}

// Durations is a histogram. Count i has the durations up to [DurationBound](i) that no earlier count has, and count
// [DurationBounds] has all longer ones.
type Durations struct {
	Counts []int64 // without zeros at the end; never changed
	Sum    time.Duration
}

// DurationBounds is the number of bounds of [Durations]. The last one exceeds the default timeout of a checkpoint.
const DurationBounds = 17

// DurationBound returns the upper bound of a count of [Durations].
func DurationBound(i int) time.Duration { return 10 * time.Millisecond << i }

// With returns the histogram with one more duration.
func (h Durations) With(d time.Duration) Durations {
	i := 0
	for i < DurationBounds && d > DurationBound(i) {
		i++
	}
	counts := make([]int64, max(len(h.Counts), i+1))
	copy(counts, h.Counts)
	counts[i]++
	return Durations{counts, h.Sum + d}
}

// Bucket describes the bucket that has copies of a job's checkpoints. Its Address is "" if there is none.
type Bucket struct {
	Address    string
	Checkpoint uint64 // the latest one that it has
	Size       int64  // bytes of state, in all checkpoints that it keeps
	// Behind is the age of that checkpoint if later ones may be committed, and otherwise 0.
	Behind time.Duration
	// Waiting is for how long the checkpoint under way or the start of the job has waited for the bucket. Waited is for
	// how long the latest complete checkpoint has.
	Waiting, Waited time.Duration
	Failure         string // why the request under way does not succeed; "" if all is well

	Requests, Failed     int64
	Uploaded, Downloaded int64 // bytes
}

// Trouble describes a bucket that keeps the job waiting. It returns "" if the bucket works or has only just failed.
func (b *Bucket) Trouble() string {
	if b.Failure == "" || b.Waiting < MinReportedWait {
		return ""
	}
	return fmt.Sprintf("output waits for %v (%v so far): %s", b.Store(), b.Waiting.Round(time.Second), b.Failure)
}

// Store returns the words for the bucket in messages.
func (b *Bucket) Store() Store { return StoreAt(b.Address) }
