package memory

import (
	"math"
	"math/rand/v2"
	"testing"
)

const mib = 1 << 20

// TestGCBudget tries machines and settings of the user.
func TestGCBudget(t *testing.T) {
	none := math.Inf(1)
	tests := []struct {
		user    gcSettings
		machine Machine
		percent int64
		garbage Garbage
	}{
		{gcSettings{}, Machine{}, 0, Garbage{}},
		{gcSettings{}, Machine{Total: 400 * mib}, 400, Garbage{Factor: 5, Share: 100 * mib}},
		{gcSettings{}, Machine{Total: 4000 * mib, GroupLimit: 400 * mib}, 400,
			Garbage{Factor: 5, Share: 300 * mib}},
		{gcSettings{}, Machine{Total: 4000 * mib, ForJobs: 200 * mib}, 400,
			Garbage{Factor: 5, Share: 200 * mib}},
		{gcSettings{percent: 50}, Machine{Total: 400 * mib}, 0, Garbage{Factor: 1.5}},
		{gcSettings{percent: 900}, Machine{Total: 400 * mib}, 0, Garbage{Factor: 10}},
		{gcSettings{percent: -1}, Machine{Total: 400 * mib}, 0, Garbage{Factor: none, Share: 100 * mib}},
		{gcSettings{limit: 200 * mib}, Machine{Total: 400 * mib}, 400, Garbage{Factor: none, Share: 200 * mib}},
		{gcSettings{-1, 1 << 30}, Machine{}, 0, Garbage{Factor: none, Share: 1 << 30}},
		{gcSettings{100, 12345}, Machine{}, 0, Garbage{Factor: none, Share: 12345}},
		{gcSettings{limit: math.MaxInt64}, Machine{Total: 400 * mib}, 0, Garbage{}},
	}
	for _, test := range tests {
		b := newGCPolicy(test.user, test.machine)
		b.garbage.Of = ""
		if b.percent != test.percent || b.garbage != test.garbage {
			t.Errorf("%+v on %+v: got %+v, want %d percent and %+v", test.user, test.machine, b, test.percent,
				test.garbage)
		}
	}
}

// TestMemoryStaysInBudget draws machines, jobs and heaps. The heap grows until the GC runs. The process must not
// have more memory than the jobs' bounds, their goals and the machine allow, unless its live memory needs more.
func TestMemoryStaysInBudget(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	upTo := func(n int64) int64 { return int64(float64(n) * math.Pow(rng.Float64(), 3)) } // often small
	for range 100_000 {
		m := Machine{Total: 256*mib + upTo(64<<30)}
		if rng.IntN(2) == 0 {
			m.GroupLimit = m.Total/16 + upTo(m.Total*15/16)
		}
		b := newGCPolicy(gcSettings{}, m)
		f := memoryStats{live: upTo(m.Total), room: rng.Int64N(2) * (1 + upTo(m.Total))}
		f.State = upTo(f.live)
		f.Bound = Bound{Total: 100*mib + upTo(1<<30), Store: 40 * mib, Garbage: b.garbage}
		if rng.IntN(2) == 0 {
			f.Bound.Goal = f.Bound.Total
		}
		checkPeak(t, m, f, b.settings(f))
		if t.Failed() {
			return
		}
	}
}

// checkPeak compares the greatest memory of a process with what its jobs and its machine allow.
func checkPeak(t *testing.T, m Machine, f memoryStats, got gcSettings) {
	t.Helper()
	goal, outside := f.Bound.Goal, f.Bound.Store+OutsideHeap
	allowed := f.Bound.Total + 2*f.State
	share := m.Total / 4
	if m.GroupLimit > 0 {
		share = m.GroupLimit * 3 / 4
	}
	allowed = max(allowed, min(f.Bound.Total+5*f.State, share))
	allowed = max(allowed, 2*f.live+minSpare+outside) // Go's default
	if f.room > 0 {
		allowed = min(allowed, max(f.room, f.live*3/2+minSpare)+outside)
	}
	for _, most := range []int64{goal, m.GroupLimit * 9 / 10} {
		if most > 0 {
			allowed = min(allowed, max(most, f.live*9/8+minSpare+outside))
		}
	}

	peak := min(f.live+f.live*got.percent/100, got.limit) + outside
	const rounding = 16
	if peak > allowed+rounding || got.limit < f.live+f.live/8 || got.percent != gcPercent {
		t.Errorf("%+v, %+v: got %+v, whose peak is %d MiB; want at most %d MiB", m, f, got, peak/mib, allowed/mib)
	}
}

// TestMemoryLimitOfUser has a limit of the user, which only a lower memory goal changes.
func TestMemoryLimitOfUser(t *testing.T) {
	b := newGCPolicy(gcSettings{limit: 500 * mib}, Machine{Total: 8000 * mib})
	for goal, changes := range map[int64]bool{0: false, 400 * mib: true, 600 * mib: false} {
		f := memoryStats{Use: Use{Bound: Bound{Total: 400 * mib, Goal: goal}}}
		if got := b.settings(f).limit; got != 0 != changes || got > goal {
			t.Errorf("a goal of %d MiB: got the limit %d MiB", goal/mib, got/mib)
		}
	}
}

// TestRoomForOthers fills a machine of 800 MiB with other programs. An eighth of it stays free.
func TestRoomForOthers(t *testing.T) {
	m := Machine{Total: 800 * mib}
	for available, want := range map[int64]int64{0: 0, 50 * mib: 1, 100 * mib: 50 * mib, 600 * mib: 550 * mib} {
		if got := m.roomFor(50*mib, available); got != want {
			t.Errorf("%d MiB available: got %d, want %d", available/mib, got, want)
		}
	}
	if got := (Machine{}).roomFor(50*mib, 100*mib); got != 0 {
		t.Errorf("unknown machine: got %d, want 0", got)
	}
}
