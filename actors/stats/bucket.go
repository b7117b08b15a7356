package stats

import (
	"fmt"
	"time"
)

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
	return fmt.Sprintf("output waits for the bucket %s (%v so far): %s", b.Address, b.Waiting.Round(time.Second),
		b.Failure)
}
