//go:build system

package stack

import (
	"cmp"
	"errors"
	"time"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// changeJob lets the user stop a job and submit it again. It reports false if the user is at that already.
func (w *world) changeJob(j *job, change func()) bool {
	if j.isChanging.Swap(true) {
		return false
	}
	w.judge.suspect("")
	w.request(func() {
		defer j.isChanging.Store(false)
		change()
	})
	return true
}

// howToStop returns the way to stop a job that the word how names.
func howToStop(f words) nodev1.StopJobRequest_How {
	if f.text("how") == "cancel" {
		return nodev1.StopJobRequest_HOW_CANCEL
	}
	return nodev1.StopJobRequest_HOW_STOP
}

// tasksOf returns the parallelism that a fault names, or else that of the job.
func (j *job) tasksOf(f words) int { return cmp.Or(f.number("parallelism"), int(j.parallelism.Load())) }

// strikeResubmit stops a job, and has it go on with other tasks.
func (w *world) strikeResubmit(f words) bool {
	w.aim(f)
	j := w.jobOf(f)
	return w.changeJob(j, func() {
		w.stop(j, howToStop(f))
		time.Sleep(f.duration("down"))
		w.submit(j, j.tasksOf(f))
	})
}

// strikeDeploy lets a job go on with the next release of its flow, which needs a backfill. With the word crash,
// a node is killed in the middle of that.
func (w *world) strikeDeploy(f words) bool {
	j := w.jobOf(f)
	if int(j.release.Load()) == j.jobLines.flow.LastRelease() || !w.awaitOutput(j) {
		return false
	}
	isBegun := w.changeJob(j, func() {
		w.must("evaluate the next release", j.flow.Expect(int(j.release.Add(1))))
		if f.text("how") == "apply" {
			w.apply(j, j.tasksOf(f))
		} else {
			w.stop(j, howToStop(f))
			w.submit(j, j.tasksOf(f))
		}
	})
	if isBegun && f.has("crash") && w.catch(midFill, nil, trapTime, func() {}) != nil {
		w.restart(crash{}, 0, w.victims(f, nil)...)
	}
	return isBegun
}

// strikeDownload deletes all that the cluster has of a job, and has the job go on from its bucket.
func (w *world) strikeDownload(f words) bool {
	j := w.jobOf(f)
	if !j.has("bucket") || !w.awaitOutput(j) {
		return false
	}
	return w.changeJob(j, func() {
		if f.text("how") == "stop" {
			w.stop(j, howToStop(f))
		}
		w.forget(j)
		w.submit(j, j.tasksOf(f))
	})
}

// awaitOutput waits a little for a job to show its first output, and reports whether it has some.
func (w *world) awaitOutput(j *job) bool {
	w.feed(trapTime)
	return w.within(trapTime, func() error {
		if copied, _, _ := j.flow.Progress(); copied == 0 {
			return errors.New("it has none")
		}
		return nil
	}) == nil
}
