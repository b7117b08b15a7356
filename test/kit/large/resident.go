package large

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// Peak returns the highest resident memory of a process in bytes, or 0 if the system does not provide it.
func Peak(pid int) int64 { return readResident(pid).peak }

// WatchPeak samples a process until ctx ends or stop is called. Stop returns the [Peak], in which mapped files, such as
// the executable, count for at most maxMapped bytes.
//
// The kernel may reclaim such pages at any time, so their size at the end says nothing about their share of the peak.
func WatchPeak(ctx context.Context, pid int, maxMapped int64) (stop func() int64) {
	ctx, cancel := context.WithCancel(ctx)
	tracker := peakTracker{maxMapped: maxMapped}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			tracker.add(readResident(pid))
			time.Sleep(20 * time.Millisecond)
		}
	}()
	return func() int64 {
		cancel()
		<-done
		tracker.add(readResident(pid))
		return tracker.peak
	}
}

// A peakTracker computes the result of [WatchPeak] from samples.
type peakTracker struct {
	maxMapped, peak int64
	last            resident
}

func (t *peakTracker) add(r resident) {
	total, mapped := r.total, r.mapped
	if r.peak > t.last.peak { // it was reached between the two samples
		total, mapped = r.peak, max(r.mapped, t.last.mapped)
	}
	t.peak = max(t.peak, total-max(0, mapped-t.maxMapped))
	t.last = r
}

// A resident is a sample of a process's resident memory, in bytes.
type resident struct {
	total  int64
	mapped int64 // the part of total that is in files
	peak   int64 // the highest total so far
}

// readResident returns zeros if the process has ended, or the system has no /proc.
func readResident(pid int) resident {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	size := func(field string) int64 {
		_, rest, _ := strings.Cut(string(status), "\n"+field+":")
		digits, _, _ := strings.Cut(rest, "kB")
		n, _ := strconv.ParseInt(strings.TrimSpace(digits), 10, 64)
		return n << 10
	}
	return resident{total: size("VmRSS"), mapped: size("RssFile"), peak: size("VmHWM")}
}
