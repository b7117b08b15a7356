package tune

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

// A shop is a job that counts its backlog, which the tuner cannot see.
type shop struct {
	*Tuner
	input   float64                     // records a second
	speed   func(tasks float64) float64 // the most records a second
	edit    func(*Sample)               // may be nil
	at      time.Duration
	backlog float64
	cuts    []time.Duration // when the tuner has removed tasks after a period in which the backlog grew
}

func newShop(tasks, input float64, speed func(float64) float64) *shop {
	start := Settings{Parallelism: tasks}
	t := New(Config{Start: start, Ranges: Ranges(start, 32), Seed: 1}, Memory{Mode: On})
	return &shop{Tuner: t, input: input, speed: speed}
}

func linear(tasks float64) float64 { return 1000 * tasks }

func (s *shop) tasks() float64 { return s.Settings()[Parallelism] }

func (s *shop) run(d time.Duration) {
	for range d / period {
		tasks := s.tasks()
		arrived, most := s.input*period.Seconds(), s.speed(tasks)*period.Seconds()
		read := min(s.backlog+arrived, most)
		s.at, s.backlog = s.at+period, s.backlog+arrived-read
		sample := Sample{
			At: time.Time{}.Add(s.at), Period: period, Records: read, Tasks: int(tasks) + 1, Behind: s.backlog > 0,
			Latency: 10 * time.Millisecond, Load: read / most, Work: seconds(tasks * read / most * period.Seconds()),
		}
		if s.edit != nil {
			s.edit(&sample)
		}
		s.Step(sample)
		if s.tasks() < tasks && read < arrived {
			s.cuts = append(s.cuts, s.at)
		}
	}
}

func (s *shop) checkNoCuts(t *testing.T) {
	t.Helper()
	if len(s.cuts) > 0 {
		t.Fatalf("fewer tasks for a growing backlog at %v; steps %v, taken back %v", s.cuts, s.memory.Steps,
			s.rejections)
	}
}

func TestGrowingBacklogKeepsTasks(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	// inTrial edits the samples of the job's first seconds with two tasks.
	inTrial := func(left time.Duration, edit func(*Sample)) func(*Sample) {
		return func(s *Sample) {
			if s.Tasks == 3 && left > 0 {
				left -= s.Period
				edit(s)
			}
		}
	}
	for name, c := range map[string]struct {
		speed func(float64) float64
		edit  func(*Sample)
		want  float64
	}{
		"at the limit": {linear, nil, 32},
		"small gains":  {func(n float64) float64 { return 1000 * math.Pow(n, 0.3) }, nil, 32},
		"no gain":      {func(float64) float64 { return 1000 }, nil, 8}, // 4 at once, and twice that each hour
		"late gain":    {func(n float64) float64 { return linear(max(1, n/2)) }, nil, 32},
		"noise":        {func(n float64) float64 { return linear(n) * 2 * random.Float64() }, nil, 32},
		"slow start":   {linear, inTrial(time.Second, func(s *Sample) { s.Records /= 3 }), 32},
		"stall":        {linear, inTrial(time.Second, func(s *Sample) { s.Disturbed = true }), 32},
		"no records":   {linear, inTrial(time.Minute, func(s *Sample) { s.Records = 0 }), 32},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(1, 100_000, c.speed)
			s.edit = c.edit
			s.run(80 * time.Minute)
			s.checkNoCuts(t)
			if s.tasks() != c.want {
				t.Errorf("%v tasks after the steps %v, want %v", s.tasks(), s.memory.Steps, c.want)
			}
		})
	}
}

// The input rises at each moment of the comparisons with more and with fewer tasks.
func TestRiseInComparisonKeepsTasks(t *testing.T) {
	for _, tasks := range []float64{4, 7, 12} {
		for _, limit := range []float64{4200, math.Inf(1)} {
			for at := period; at < time.Minute; at += 3 * period {
				s := newShop(tasks, 3800, func(n float64) float64 { return min(limit, linear(n)) })
				s.run(at)
				s.input = 50_000
				s.run(time.Minute)
				s.checkNoCuts(t)
			}
		}
	}
}

// One task is too slow, but the queues that it fills make it look almost as fast as two.
func TestNoReturnToTooFewTasks(t *testing.T) {
	for _, input := range []float64{1500, 2000, 2100} {
		s := newShop(1, input, linear)
		s.edit = func(x *Sample) {
			if x.Tasks == 2 {
				x.Records *= 1.8
			}
		}
		for s.run(3 * time.Second); s.at < time.Hour; s.run(period) {
			if s.tasks() == 1 {
				t.Fatalf("input %v: one task at %v, after the steps %v", input, s.at, s.memory.Steps)
			}
		}
	}
}

func TestHarmfulTasksAreRemoved(t *testing.T) {
	for _, input := range []float64{900, 5000} {
		s := newShop(1, input, func(n float64) float64 { return 1000 / n })
		s.run(time.Hour)
		if len(s.memory.Steps) > 0 || s.counts.Rejected == 0 {
			t.Errorf("input %v: steps %v, taken back %v", input, s.memory.Steps, s.rejections)
		}
	}
}

func TestSurplusEndsWithBacklog(t *testing.T) {
	s := newShop(1, 300, func(float64) float64 { return 1000 })
	s.backlog = 100_000
	s.run(5 * time.Minute)
	if s.Accepted()[Parallelism] != 1 {
		t.Errorf("steps %v, want a return to one task", s.memory.Steps)
	}
}

// With uneven tasks, the mean load of four suggests that two would do. The job has just been behind with two.
func TestNoReturnAfterCatchingUp(t *testing.T) {
	s := newShop(2, 2000, func(n float64) float64 { return 950 * min(n, 4) })
	s.backlog = 50_000
	s.edit = func(x *Sample) { x.Load /= 2 }
	for s.run(3 * time.Second); s.at < 9*time.Minute; s.run(period) {
		if s.tasks() <= 2 {
			t.Fatalf("%v tasks at %v, after the steps %v", s.tasks(), s.at, s.memory.Steps)
		}
	}
	if s.Accepted()[Parallelism] != 3 {
		t.Errorf("steps %v, want 3 tasks", s.memory.Steps)
	}
}
