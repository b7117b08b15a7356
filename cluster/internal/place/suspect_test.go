package place

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A tenant is a job in the model of a process.
type tenant struct {
	name     string
	interval time.Duration // between checkpoints
	// kills returns the age at which a start of the job ends the process. It is nil for an innocent job.
	kills   func() time.Duration
	reason  string
	isNamed bool
	// inCheckpoint lets the age count from the start of its first checkpoint, which then does not complete.
	inCheckpoint bool

	checkpoint uint64
	failedAt   time.Duration // 0 while it runs
}

// A house is the model of a node that is started again after each death, and obeys [Suspects].
type house struct {
	tenants []*tenant
	// outside returns the age of the process at which it is killed, given the time of the first checkpoint.
	outside func(firstStart time.Duration) time.Duration
	now     time.Duration
	deaths  []Death
	longest time.Duration // hold
}

// live runs a process, and reports whether it has died.
func (h *house) live() bool {
	const never = 24 * time.Hour
	h.now += 3 * time.Second
	jobs := map[string]*controlv1.Job{}
	for _, x := range h.tenants {
		jobs[x.name] = &controlv1.Job{Job: &nodev1.Job{Figures: &nodev1.Figures{Checkpoints: x.checkpoint}}}
	}
	suspects := Suspects(h.deaths, jobs, "", time.Unix(0, int64(h.now)))
	holdOf := func(x *tenant) time.Duration { return suspects[Submission{Job: x.name}].Hold }

	end, first, killer := never, never, &tenant{}
	for _, x := range h.tenants {
		if x.failedAt == 0 && suspects[Submission{Job: x.name}].Guilty {
			x.failedAt = h.now
		}
		if x.failedAt != 0 {
			continue
		}
		first, h.longest = min(first, holdOf(x)+suspects[Submission{Job: x.name}].Probation()), max(h.longest, holdOf(x))
		if x.kills != nil {
			at := holdOf(x) + x.kills()
			if x.inCheckpoint {
				at += suspects[Submission{Job: x.name}].Probation()
			}
			if at < end {
				end, killer = at, x
			}
		}
	}
	if h.outside != nil {
		end = h.outside(first)
	}
	if end >= never {
		return false
	}

	d := Death{Node: "a", Started: int64(h.now), At: time.Unix(0, int64(h.now+end)), Reason: killer.reason}
	for _, x := range h.tenants {
		if age := end - holdOf(x); x.failedAt == 0 && age >= 0 {
			d.Visits = append(d.Visits, Visit{
				Submission: Submission{Job: x.name}, Epoch: uint64(h.now), Checkpoints: x.checkpoint, Held: holdOf(x),
				Age: age.Truncate(time.Second), Named: x == killer && x.isNamed,
			})
			if age -= suspects[Submission{Job: x.name}].Probation(); age > 0 && !x.inCheckpoint {
				x.checkpoint += 1 + uint64(age/x.interval) // an epoch begins with one
			}
		}
	}
	h.now, h.deaths = h.now+end, MergeDeaths(h.deaths, []Death{d})
	return true
}

// after returns the ages in turn.
func after(seconds ...float64) func() time.Duration {
	i := -1
	return func() time.Duration {
		i++
		return time.Duration(seconds[i%len(seconds)] * float64(time.Second))
	}
}

func TestKillersAreFound(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		killers func() []*tenant
		deaths  int // at most, beside two other jobs
	}{
		"panic":                   {one(tenant{reason: "panic", isNamed: true}, 0.5), 3},
		"panic after checkpoints": {one(tenant{reason: "panic", isNamed: true}, 600), 3},
		"exit":                    {one(tenant{}, 0.5), 7},
		"exit in the build":       {one(tenant{}, 0), 7},
		"exit in a checkpoint":    {one(tenant{inCheckpoint: true}, 0.1), 8},
		"exit after a checkpoint": {one(tenant{}, 0.2, 0.2, 0.2, 0.2, 0.2, 1.5), 14},
		"memory":                  {one(tenant{reason: "out of memory"}, 6), 5},
		"memory in a restore":     {one(tenant{reason: "out of memory", interval: time.Hour}, 100), 5},
		"two panics": {func() []*tenant {
			panics := tenant{reason: "panic", isNamed: true}
			return slices.Concat(one(panics, 9)(), one(panics, 7)())
		}, 12},
		"two exits": {func() []*tenant { return slices.Concat(one(tenant{}, 0.5)(), one(tenant{}, 0.7)()) }, 14},
	} {
		for _, others := range []int{0, 2, 40} {
			for _, prefix := range []string{"a", "z"} { // names decide who starts first
				h, killers := &house{}, c.killers()
				for i, x := range killers {
					x.name = fmt.Sprint(prefix, i)
				}
				for i := range others {
					interval := []time.Duration{s, time.Hour}[i%2]
					h.tenants = append(h.tenants, &tenant{name: fmt.Sprint("m", i), interval: interval})
				}
				h.tenants = append(h.tenants, killers...)
				most := c.deaths + others/4
				for len(h.deaths) <= most && h.live() {
				}
				for _, x := range h.tenants {
					if (x.failedAt != 0) != (x.kills != nil) {
						t.Errorf("%s, %d others: job %s has failed at %v, after %d deaths", name, others, x.name,
							x.failedAt, len(h.deaths))
					}
				}
				if h.longest > 80*s && !strings.Contains(name, "restore") {
					t.Errorf("%s, %d others: a job was held for %v", name, others, h.longest)
				}
			}
		}
	}
}

// one returns a maker of one job that kills at some ages in turn. It has a checkpoint each second, by default.
func one(x tenant, seconds ...float64) func() []*tenant {
	return func() []*tenant {
		x := x
		x.kills, x.interval = after(seconds...), max(x.interval, time.Second)
		return []*tenant{&x}
	}
}

func TestKillsFromOutsideConvictNobody(t *testing.T) {
	const s = time.Second
	random := rand.New(rand.NewPCG(1, 2))
	upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
	for name, outside := range map[string]func(time.Duration) time.Duration{
		"at once":            func(time.Duration) time.Duration { return s / 2 },
		"each 5 s":           func(time.Duration) time.Duration { return 5 * s },
		"each 12 s":          func(time.Duration) time.Duration { return 12 * s },
		"within 3 s":         func(time.Duration) time.Duration { return upTo(3 * s) },
		"within 10 s":        func(time.Duration) time.Duration { return upTo(10 * s) },
		"within 40 s":        func(time.Duration) time.Duration { return upTo(40 * s) },
		"when ready":         func(start time.Duration) time.Duration { return start + upTo(s/2) + 1 },
		"after a checkpoint": func(start time.Duration) time.Duration { return start + s + upTo(s) },
	} {
		for _, intervals := range [][]time.Duration{{s}, {time.Hour}, {s, time.Hour, time.Hour}} {
			if name == "after a checkpoint" && intervals[0] != s {
				continue
			}
			h := &house{outside: outside}
			for i, interval := range intervals {
				h.tenants = append(h.tenants, &tenant{name: fmt.Sprint(i), interval: interval})
			}
			for range 150 {
				h.live()
			}
			for _, x := range h.tenants {
				if x.failedAt != 0 {
					t.Errorf("%s, intervals %v: job %s has failed at %v", name, intervals, x.name, x.failedAt)
				}
			}
			if name == "after a checkpoint" && len(intervals) == 1 && h.longest > 0 {
				t.Errorf("%s: the job was held for %v", name, h.longest)
			}
		}
	}
}

func TestWhatDeathsCountFor(t *testing.T) {
	r := &nodev1.Job{Name: "j"}
	j, now := SubmissionOf(r), time.Unix(1e6, 0)
	die := func(reason string, held time.Duration) (all []Death) {
		for _, node := range []string{"a", "b", "c"} {
			all = append(all, Death{
				Node: node, At: now, Build: "new", Reason: reason,
				Visits: []Visit{{Submission: j, Epoch: 1, Held: held}},
			})
		}
		return MergeDeaths(all, all)
	}
	for name, c := range map[string]struct {
		deaths           []Death
		build            string
		later            time.Duration
		isHeld, isGuilty bool
	}{
		"all nodes killed at once":  {die("", 0), "new", 0, false, false},
		"all nodes crashed at once": {die("panic", 0), "new", 0, true, false},
		"long ago":                  {die("panic", 0), "new", 2 * time.Hour, false, false},
		"after a hold":              {die("panic", minHold), "new", 1000 * time.Hour, false, true},
		"under another program":     {die("panic", minHold), "old", 0, false, false},
	} {
		s := Suspects(c.deaths, nil, c.build, now.Add(c.later))[j]
		if len(c.deaths) != 3 || s.Hold > 0 != c.isHeld || s.Guilty != c.isGuilty {
			t.Errorf("%s: %+v", name, s)
		}
	}
}
