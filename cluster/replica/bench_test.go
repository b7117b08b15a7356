package replica

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// BenchmarkVerification copies 128 MiB of state to a new replica over loopback, in turns with and without verifying
// it. It reports the ratio of the CPU times of sender and receiver together.
func BenchmarkVerification(b *testing.B) {
	defer scrubPeriod.Set(time.Hour)()
	n, o := receive(b, b.TempDir()), openOwner(b, b.TempDir())
	o.mustCheckpoint(64<<10, groupsUpTo(2048)...)
	if err := o.Close(); err != nil {
		b.Fatal(err)
	}
	o = openOwner(b, o.dir)

	cpuOf := func(send func(snapshot.Replica) error) float64 {
		s := NewSender(Config{Job: testJob, Store: o.ID(), Epoch: 1, Open: n.dial})
		before := meter.CPUTime()
		err := send(s)
		used := meter.CPUTime() - before
		o.RemoveReplica(s)
		if err := errors.Join(err, s.Close(), n.Remove(testJob, o.ID())); err != nil {
			b.Fatal(err)
		}
		return used.Seconds()
	}
	unverified := func(to snapshot.Replica) error { return snapshot.ReplicateDir(o.dir, to) }

	var ratios []float64
	for b.Loop() {
		ratios = append(ratios, cpuOf(o.AddReplica)/cpuOf(unverified))
	}
	slices.Sort(ratios)
	for i, unit := range []string{"ratio-p25", "ratio-p50", "ratio-p75"} {
		b.ReportMetric(ratios[(i+1)*len(ratios)/4], unit)
	}
}
