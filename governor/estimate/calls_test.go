package estimate

import (
	"math/rand/v2"
	"testing"
	"time"
)

// A slowStep simulates a step that gets batches as large as its model allows. A call takes some time, and each of its
// records takes more.
type slowStep struct {
	call, record time.Duration
	jitter       float64 // greatest relative deviation of a call's time
	channels     int

	calls  Calls
	intake Intake
	random *rand.Rand
}

func newSlowStep(call, record time.Duration, channels int) *slowStep {
	return &slowStep{
		call: call, record: record, channels: channels, random: rand.New(rand.NewPCG(1, 1)),
	}
}

// run makes some calls. It returns the mean number of records in a call, and the most records in flight.
func (s *slowStep) run(calls int) (inCall, inFlight int) {
	for range calls {
		batches, maxRecords := s.intake.Window(&s.calls, s.channels, 32, MaxCall)
		n := s.calls.Size()
		inCall, inFlight = inCall+n, max(inFlight, s.channels*batches*maxRecords)

		took := s.call + time.Duration(n)*s.record
		took = time.Duration(float64(took) * (1 + s.jitter*(2*s.random.Float64()-1)))
		s.calls.Observe(n, took)
		s.intake.Observe(n, took, 0)
	}
	return inCall / calls, inFlight
}

var slowCalls = []time.Duration{
	time.Millisecond, 10 * time.Millisecond, 40 * time.Millisecond, 60 * time.Millisecond, time.Second,
}

// TestSlowCallsGetManyRecords limits the records of steps whose calls take long whatever they carry. The step gets full
// batches, because they do not make a barrier wait longer.
func TestSlowCallsGetManyRecords(t *testing.T) {
	for _, channels := range []int{1, 2, 5, 16, 64} {
		for _, call := range slowCalls {
			s := newSlowStep(call, 0, channels)
			s.run(9)
			if n, _ := s.run(1000); n < MaxCall*95/100 {
				t.Errorf("calls of %v, %d channels: %d records in a call, want %d",
					call, channels, n, MaxCall)
			}

			s = newSlowStep(call, 0, channels)
			s.jitter = 0.5
			if n, _ := s.run(2000); n < MaxCall/2 {
				t.Errorf("calls of %v ± 50 %%, %d channels: %d records in a call, want at least %d",
					call, channels, n, MaxCall/2)
			}
		}
	}
}

// TestSlowRecordsStayFew limits the records of steps that take long for each record. A barrier waits for the records in
// flight.
func TestSlowRecordsStayFew(t *testing.T) {
	for _, channels := range []int{1, 2, 5, 10} {
		for _, record := range []time.Duration{time.Millisecond, 20 * time.Millisecond, 100 * time.Millisecond} {
			s := newSlowStep(0, record, channels)
			_, n := s.run(1000)
			if least := s.calls.MinSize(); least != 0 {
				t.Errorf("%v for a record, %d channels: MinSize is %d, want 0", record, channels, least)
			}
			if took := time.Duration(n) * record; took > 2*FlightTime {
				t.Errorf("%v for a record, %d channels: the records in flight take %v, want at most %v",
					record, channels, took, 2*FlightTime)
			}
		}
	}
}

// TestRecordsBecomeSlow changes a step from slow calls to slow records. One large call is enough to learn that.
func TestRecordsBecomeSlow(t *testing.T) {
	for _, call := range slowCalls {
		s := newSlowStep(call, 0, 2)
		s.run(1000)
		s.call, s.record = 0, 50*time.Millisecond
		s.run(1)

		n, _ := s.run(1)
		if took, most := time.Duration(n)*s.record, max(CallTime, 2*call); took > most {
			t.Errorf("after calls of %v: the second call with slow records takes %v, want at most %v", call, took, most)
		}
	}
}

// TestSlowFirstCall lets a step with slow records connect in its first call. That does not count as the time of a call.
func TestSlowFirstCall(t *testing.T) {
	s := newSlowStep(3*time.Second, 50*time.Millisecond, 2)
	s.run(1)
	s.call = 0
	if _, n := s.run(1000); time.Duration(n)*s.record > 2*FlightTime {
		t.Errorf("the records in flight take %v, want at most %v", time.Duration(n)*s.record, 2*FlightTime)
	}
}

// TestStall lets one call take a hundred times as long. Calls are full again after a few more.
func TestStall(t *testing.T) {
	for _, call := range slowCalls {
		s := newSlowStep(call, 0, 1)
		s.run(50)
		s.calls.Observe(MaxCall, 100*call+time.Second)
		s.run(12)
		if n, _ := s.run(100); n < MaxCall*9/10 {
			t.Errorf("calls of %v: %d records in a call after a stall", call, n)
		}
	}
}

// TestCostIsLearnt compares the model with the costs of a step whose calls vary by a fifth.
func TestCostIsLearnt(t *testing.T) {
	s := newSlowStep(200*time.Millisecond, 5*time.Millisecond, 1)
	s.jitter = 0.2
	s.run(100)
	fixed, each := s.calls.Cost()
	if fixed < s.call*2/3 || fixed > s.call*3/2 || each < s.record*2/3 || each > s.record*3/2 {
		t.Errorf("got %v and %v a record, want %v and %v", fixed, each, s.call, s.record)
	}
}

// TestFastStepAsksForMore gives a step single records, as a sender may that follows the size that the step asks for.
func TestFastStepAsksForMore(t *testing.T) {
	var c Calls
	for range 6 {
		c.Observe(1, 5*time.Microsecond)
	}
	if c.Size() != MaxCall {
		t.Errorf("the step asks for %d records, want %d", c.Size(), MaxCall)
	}
}

// TestCostChanges changes the costs of a step from any to any others. Soon it is as fast as if it had begun with these,
// and its calls are no longer.
func TestCostChanges(t *testing.T) {
	const ms = time.Millisecond
	var costs [][2]time.Duration
	for _, call := range []time.Duration{0, ms, 10 * ms, 30 * ms, 100 * ms, 300 * ms, 1000 * ms} {
		for _, record := range []time.Duration{0, ms / 10, 2 * ms, 10 * ms, 100 * ms} {
			costs = append(costs, [2]time.Duration{call, record})
		}
	}
	callOf := func(s *slowStep) (rate, seconds float64) {
		n, _ := s.run(64)
		seconds = (s.call + time.Duration(n)*s.record).Seconds()
		return float64(n) / seconds, seconds
	}
	for _, to := range costs[1:] {
		fresh := newSlowStep(to[0], to[1], 1)
		fresh.run(30)
		wantRate, wantSeconds := callOf(fresh)
		for _, from := range costs {
			s := newSlowStep(from[0], from[1], 1)
			s.run(100)
			s.call, s.record = to[0], to[1]
			s.run(45)
			if rate, seconds := callOf(s); rate < 0.7*wantRate || seconds > 2*max(wantSeconds, CallTime.Seconds()) {
				t.Errorf("from %v to %v: %.0f records a second in calls of %.3f s, want %.0f and %.3f s",
					from, to, rate, seconds, wantRate, wantSeconds)
			}
		}
	}
}

// TestJitterLeavesNoBacklog gives a step whose calls vary by half the records that have arrived, for hours. Full calls
// would take twice as many, so only a false slope lets records wait.
func TestJitterLeavesNoBacklog(t *testing.T) {
	const rate, call, record = 3000, 0.08, 30e-6
	var c Calls
	random, waiting := rand.New(rand.NewPCG(1, 2)), 1.0
	for i := range 300_000 {
		n := max(1, min(c.Size(), int(waiting)))
		took := call*(0.5+random.Float64()) + record*float64(n)
		waiting += rate*took - float64(n)
		c.Observe(n, FromSeconds(took))
		if i > 300 && waiting > 5*call*rate {
			fixed, each := c.Cost()
			t.Fatalf("%.0f records wait after %d calls; the model has %v and %v a record", waiting, i, fixed, each)
		}
	}
}
