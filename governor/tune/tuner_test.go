package tune

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"
)

const period = 100 * time.Millisecond

// A bench is a job whose cost is lowest with a linger time of 20 ms and micro-batches of 0.2 s.
type bench struct {
	*Tuner
	random *rand.Rand
	at     time.Time
	rate   float64
	best   float64       // linger time
	weight float64       // of the length of micro-batches; with 0 it has no effect
	edit   func(*Sample) // may be nil
}

func newBench(goals Goals, m Memory) *bench {
	start := Settings{Linger: 0.005, MicroBatch: 1, Records: 512, Credits: 64}
	ranges := [Knobs]Range{Linger: {0.001, 0.25}, MicroBatch: {0.05, 10}}
	t := New(Config{Start: start, Ranges: ranges, Goals: goals, Seed: 1}, m)
	return &bench{Tuner: t, random: rand.New(rand.NewPCG(1, 1)), rate: 1000, best: 0.02, weight: 0.1}
}

// excess returns the cost of settings divided by the lowest.
func (b *bench) excess(s Settings) float64 {
	return math.Exp(0.2*math.Pow(math.Log(s[Linger]/b.best), 2) + b.weight*math.Pow(math.Log(s[MicroBatch]/0.2), 2))
}

func (b *bench) step() {
	b.at = b.at.Add(period)
	s := Sample{
		At: b.at, Period: period, Records: b.rate * period.Seconds(), Work: period / 2, Tasks: 2,
		Latency: seconds(0.05 * b.excess(b.Settings()) * (1 + 0.05*b.random.NormFloat64())),
	}
	if b.edit != nil {
		b.edit(&s)
	}
	b.Step(s)
}

// until runs the bench until a condition holds, for at most an hour.
func (b *bench) until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for range time.Hour / period {
		b.step()
		if holds() {
			return
		}
	}
	t.Fatalf("no %s in an hour: %s, %v", what, b.doing(), b.memory.Steps)
}

func (b *bench) pauses() bool { return !b.agenda.pause.until.IsZero() }

func (b *bench) searches() bool { return b.experiment.purpose == "searching" && b.isTrial() }

func TestFindsOptimumAndDropsIdleKnob(t *testing.T) {
	b := newBench(Goals{}, Memory{Mode: On})
	b.weight = 0
	b.until(t, "pause", b.pauses)
	if e := b.excess(b.Accepted()); e > 1.05 {
		t.Errorf("%v cost %.2f times the lowest", b.Accepted(), e)
	}
	for _, k := range b.Status().Knobs {
		if dropped := strings.HasPrefix(k.Fixed, "dropped"); dropped != (k.Name == "batch") {
			t.Errorf("knob %s: %q", k.Name, k.Fixed)
		}
	}

	trials := b.counts.Trials
	for range 4 * time.Minute / period {
		b.step()
	}
	if b.counts.Trials != trials {
		t.Errorf("%d trials in the pause", b.counts.Trials-trials)
	}
	b.until(t, "search", b.searches)
	b.until(t, "pause", func() bool {
		if b.Settings()[MicroBatch] != b.Accepted()[MicroBatch] {
			t.Fatal("the search tries a knob that was dropped")
		}
		return b.pauses()
	})
}

func TestFollowsAndRemembers(t *testing.T) {
	b := newBench(Goals{}, Memory{Mode: On})
	isBest := func() bool { return b.excess(b.Accepted()) < 1.05 }
	b.until(t, "pause", b.pauses)
	b.rate, b.best = 2000, 0.008
	b.until(t, "new optimum", func() bool { return b.pauses() && isBest() })

	// The next start has only the memory.
	stored, err := json.Marshal(b.Memory())
	var m Memory
	if err != nil || json.Unmarshal(stored, &m) != nil || !reflect.DeepEqual(m, b.Memory()) {
		t.Fatalf("the memory does not come back from %s, error %v", stored, err)
	}
	b = newBench(Goals{}, m)
	if b.Settings() != m.Accepted {
		t.Errorf("starts with %v, want %v", b.Settings(), m.Accepted)
	}
	b.until(t, "first optimum", isBest)
	if b.counts.Accepted != 1 || len(b.rejections) > 0 {
		t.Errorf("%+v for a rate that it knows, want one trial", b.counts)
	}
}

func TestGuardsEndTrialsAtOnce(t *testing.T) {
	for why, edit := range map[string]func(*Sample){
		"p99 latency has reached 900ms": func(s *Sample) { s.P99 = 900 * time.Millisecond },
		"2.5 CPUs":                      func(s *Sample) { s.Processors = 2.5 },
		"recovery or memory":            func(s *Sample) { s.Conflict = true },
		"falls behind":                  func(s *Sample) { s.Behind, s.Period = true, time.Second },
		"restarted":                     func(s *Sample) { s.Disturbed = true },
	} {
		b := newBench(Goals{Latency: time.Second, Processors: 2}, Memory{Mode: On})
		b.until(t, "trial", b.isTrial)
		accepted := b.Accepted()
		b.edit = edit
		b.step()
		if b.Settings() != accepted {
			t.Errorf("%s: the trial of %v goes on", why, b.Settings())
		}
		if r := b.Status().Rejections; len(r) != 1 || !strings.Contains(r[0].String(), why) {
			t.Errorf("taken back: %v, want one trial with the reason %q", r, why)
		}
	}
}

func TestPairIsDiscardedIfTheRateMoves(t *testing.T) {
	b := newBench(Goals{}, Memory{Mode: On})
	b.until(t, "second trial of a pair", func() bool { return b.searches() && len(b.experiment.results) == 1 })
	position := b.search.position
	b.rate *= 1.2
	b.until(t, "end of the pair", func() bool { return len(b.experiment.results) == 0 })
	if b.counts.Discarded != 1 || b.search.position != position {
		t.Errorf("%+v, position %v, before %v", b.counts, b.search.position, position)
	}
}

// Settings that an earlier run has stored may not fit the flags of this one.
func TestMemoryKeepsToRanges(t *testing.T) {
	stored := Settings{Linger: 9, MicroBatch: 2, Interval: -1, Parallelism: 4}
	b := newBench(Goals{}, Memory{Mode: Advise, Accepted: stored})
	b.Fix(MicroBatch, 1, "set")
	if want := b.cfg.Start.With(Linger, 0.25); b.Settings() != want {
		t.Errorf("got %v, want %v", b.Settings(), want)
	}
	b.SetMode(Off)
	if b.Settings() != b.cfg.Start {
		t.Errorf("off: got %v, want %v", b.Settings(), b.cfg.Start)
	}
}

func TestSearchHasSpallsGains(t *testing.T) {
	s := search{iteration: 5}
	a, c := s.gains()
	if math.Abs(a/firstStep-0.6588) > 1e-3 || math.Abs(c/firstPerturbation-0.8345) > 1e-3 { // (5/10)^.602, 6^-.101
		t.Errorf("gains %v and %v in iteration 5", a, c)
	}
}

func TestDetector(t *testing.T) {
	random, d := rand.New(rand.NewPCG(1, 3)), New(Config{}, Memory{}).input
	for i := range 10_000 {
		if d.add(0.03 * random.NormFloat64()) {
			t.Fatalf("noise is a change at value %d", i)
		}
	}
	for i := 0; !d.add(-0.2 + 0.03*random.NormFloat64()); i++ {
		if i == 4 {
			t.Fatal("a fall by 20 % is not found in five values")
		}
	}
}
