// Package virtual runs tests on virtual time, in bubbles of testing/synctest.
//
//	virtual.Test(t, func(t *testing.T) { time.Sleep(time.Hour) })
//
// The race detector sometimes crashes in a bubble with "ThreadSanitizer: CHECK failed", although there is no race
// (https://go.dev/issue/78156, seen with Go 1.26). So [Test] skips its test under the race detector, and
// [TestOrLive] runs it in real time. Use TestOrLive for tests that are quick and do not depend on durations.
//
// Bubbles are independent of each other, so tests may call t.Parallel before they enter one. [Main] lets more of them
// run at a time.
package virtual

import (
	"flag"
	"runtime/debug"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// Test runs f in a bubble. It skips the test under the race detector.
func Test(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	SkipUnderRace(t)
	bubble(t, f)
}

// SkipUnderRace skips a test that needs virtual time if the race detector is on.
func SkipUnderRace(t *testing.T) {
	t.Helper()
	if Race {
		t.Skip("the race detector crashes in virtual time: https://go.dev/issue/78156")
	}
}

// bubble runs f in a bubble and lets two seconds pass at its end. A message to an actor that has ended starts a
// goroutine in protoactor, which lives for a second.
func bubble(t *testing.T, f func(t *testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * time.Second) })
		f(t)
	})
}

// TestOrLive runs f in a bubble or, under the race detector, in real time. So f must be quick and must not depend on
// durations.
func TestOrLive(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	if Race {
		f(t)
		return
	}
	bubble(t, f)
}

// Main is the TestMain of a package whose tests often wait, for the disk or for real time. It runs n parallel tests at
// a time, unless the flag -parallel is set: its default, the number of CPUs, would leave those idle. It also collects
// garbage less often, because jobs in tests allocate much and keep little.
func Main(m *testing.M, n int) {
	_ = flag.Set("test.parallel", strconv.Itoa(n)) // m.Run parses the command line later
	if !Race {                                     // the detector multiplies the heap
		debug.SetGCPercent(300)
	}
	m.Run()
}
