package tune

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

// idleBench returns a bench whose cost is the same with all settings.
func idleBench() *bench {
	b := newBench(Goals{}, Memory{Mode: On})
	b.edit = func(s *Sample) { s.Latency = 50 * time.Millisecond }
	return b
}

func (b *bench) hasJudged() bool { return b.counts.Accepted+b.counts.Rejected > 0 }

// The machine becomes faster just as a trial begins: for good, for one window, or more and more.
func TestCoincidenceIsNoGain(t *testing.T) {
	for name, speed := range map[string]func(since time.Duration) float64{
		"jump": func(time.Duration) float64 { return 2 },
		"spell": func(since time.Duration) float64 {
			if since < 4*time.Second {
				return 2
			}
			return 1
		},
		"drift": func(since time.Duration) float64 { return 1 + since.Seconds()/40 },
	} {
		b := idleBench()
		b.until(t, "trial", b.isTrial)
		began := b.at
		b.edit = func(s *Sample) {
			s.Latency, s.Work = 50*time.Millisecond, seconds(s.Work.Seconds()/speed(s.At.Sub(began)))
		}
		b.until(t, "verdict", b.hasJudged)
		if len(b.memory.Steps) > 0 {
			t.Errorf("%s: steps %v", name, b.memory.Steps)
		}
	}
}

func TestGainIsMeasuredTwice(t *testing.T) {
	b := newBench(Goals{}, Memory{Mode: On})
	b.best = 0.1
	b.until(t, "step", func() bool { return len(b.memory.Steps) > 0 })
	var turns string
	for _, p := range b.trace {
		turns += map[bool]string{false: "A", true: "B"}[p.Trial]
	}
	if turns != "ABAB" {
		t.Errorf("the step follows the windows %s, want ABAB", turns)
	}
}

func TestMeanDoesNotGainFromTail(t *testing.T) {
	b := idleBench()
	b.edit = func(s *Sample) {
		s.Latency, s.P99 = 50*time.Millisecond, 100*time.Millisecond
		if b.isTrial() {
			s.Latency, s.P99 = 25*time.Millisecond, 300*time.Millisecond
		}
	}
	b.until(t, "verdict", b.hasJudged)
	if r := b.rejections; len(r) != 1 || r[0].Why != "the p99 latency rises from 100ms to 300ms" {
		t.Errorf("taken back: %v; steps: %v", r, b.memory.Steps)
	}
}

// A job costs least with a short linger time, but every five minutes its service is slow and needs larger batches.
func TestNoCircles(t *testing.T) {
	start := Settings{Linger: 0.02}
	tuner := New(Config{Start: start, Ranges: [Knobs]Range{Linger: {0.01, 0.25}}, Seed: 1}, Memory{Mode: On})
	const period = time.Second / 2
	for at := period; at < 8*time.Hour; at += period {
		linger, rate := tuner.Settings()[Linger], 1000.0
		if at%(5*time.Minute) > 4*time.Minute && linger < 0.02 {
			rate = 400
		}
		tuner.Step(Sample{
			At: time.Time{}.Add(at), Period: period, Records: rate * period.Seconds(), Tasks: 1,
			Latency: seconds(linger), Work: period / 10, Behind: rate < 1000,
		})
	}
	// Holds of 20, 40, 80, 160 and 240 minutes allow five circles.
	steps := tuner.memory.Steps
	scaleUps := slices.DeleteFunc(slices.Clone(steps), func(s Step) bool { return s.Reason != ByBacklog })
	if len(scaleUps) < 2 || len(scaleUps) > 5 || len(steps) == maxSteps {
		t.Errorf("%d scale-ups in 96 slow spells: %v", len(scaleUps), steps)
	}
}

func TestReliefsBoundLinger(t *testing.T) {
	q := newQueue(120)
	start := Settings{Linger: 0.005, Parallelism: 1}
	q.Tuner = New(Config{Start: start, Ranges: Ranges(start, 64), Seed: 1}, Memory{Mode: On})
	q.rate = 50_000
	q.run(time.Minute)
	if s := q.Accepted(); s[Parallelism] != 64 || s[Linger] > 0.02 {
		t.Errorf("after the steps %v", q.memory.Steps)
	}
}

// The service is at its limit for an hour, so that more tasks do not help. Then they do.
func TestReliefIsTriedAgain(t *testing.T) {
	start := Settings{Parallelism: 1}
	tuner := New(Config{Start: start, Ranges: Ranges(start, 16), Seed: 1}, Memory{Mode: On})
	for at := period; at < 90*time.Minute; at += period {
		tasks, rate := tuner.Settings()[Parallelism], 1000.0
		if at > time.Hour {
			rate *= max(1, tasks/2) // twice the tasks are still no gain
		} else if tasks > 2*maxSurplus || tuner.Counts().Trials > 40 {
			t.Fatalf("at %v: %+v, steps %v", at, tuner.Counts(), tuner.memory.Steps)
		}
		tuner.Step(Sample{
			At: time.Time{}.Add(at), Period: period, Records: rate * period.Seconds(), Tasks: int(tasks), Load: 1,
			Work: period, Behind: true,
		})
	}
	if s := tuner.Status(); tuner.Accepted()[Parallelism] != 16 || !strings.HasSuffix(s.Doing, "may have, 16") {
		t.Errorf("%s; steps %v", s.Doing, s.Steps)
	}
}

func TestRetiredKnobsAreIgnored(t *testing.T) {
	const stored = `{"mode":"on","accepted":{"credits":3,"linger":0.02,"batch":1,"records":64},
		"learnt":{"30":{"credits":1,"linger":0.02,"batch":0.2,"records":16}},
		"steps":[{"reason":"trial of one knob","from":{"credits":64,"linger":0.02},"to":{"credits":3,"linger":0.02}}]}`
	var m Memory
	if err := json.Unmarshal([]byte(stored), &m); err != nil {
		t.Fatal(err)
	}
	b := newBench(Goals{}, m)
	if err := b.Undo(b.at); !errors.Is(err, ErrNoStep) || b.Accepted()[Linger] != 0.02 {
		t.Errorf("undo returns %v, and %v are accepted", err, b.Accepted())
	}
	b.until(t, "pause", func() bool {
		if s := b.Settings(); s[Records] != 512 || s[Credits] != 64 {
			t.Fatalf("settings %v", s)
		}
		return b.pauses()
	})
	if s := b.memory.Steps; s[0].To[Credits] != 3 || s[1].Reason != ByMemory {
		t.Errorf("steps %v, want the stored one and then the learnt settings", s)
	}
}
