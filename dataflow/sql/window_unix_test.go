//go:build unix

package sql_test

import (
	"fmt"
	"syscall"
	"testing"
	"time"
)

// BenchmarkAppendToRunningSum reports the CPU time of the whole process for a commit or a checkpoint
// that appends one row.
func BenchmarkAppendToRunningSum(b *testing.B) {
	used := func() int64 {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return u.Utime.Nano() + u.Stime.Nano()
	}
	for _, c := range []struct {
		kind string
		size int
	}{{"commit", 2000}, {"commit", 200000}, {"checkpoint", 2000}, {"checkpoint", 200000}} {
		b.Run(fmt.Sprint(c.kind, "/", c.size), func(b *testing.B) {
			w := newWorld(b)
			if c.kind == "commit" {
				w.cfg.CommitGap, w.cfg.CheckpointInterval = time.Millisecond, time.Minute
			}
			loadedSeries(w, "SELECT id, sum(n) OVER (PARTITION BY p ORDER BY k) x FROM series", c.size)
			id, start := 2*c.size, used()
			for ; b.Loop(); id++ {
				w.add("series", fmt.Sprintf("%d|0|%[1]d|NULL|1|1.5", id))
				w.must(w.catchUp(0))
			}
			b.ReportMetric(float64(used()-start)/float64(b.N), "cpu-ns/op")
		})
	}
}
