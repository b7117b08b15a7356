package simulate

import "time"

// arrivalTick is the time between simulated arrivals.
const arrivalTick = 5 * time.Millisecond

// source is the input of a source task.
type source struct {
	load      Load
	share     float64 // the task's share of the stage's load
	remainder float64 // fraction of a record that has not arrived yet
	waiting   queue[arrival]
	backlog   int64
	ended     bool

	tokens  float64 // number of records that may be read
	filled  time.Duration
	retry   bool // an event for more tokens is scheduled
	barrier uint64
}

// arrival is a number of records that arrived together.
type arrival struct {
	at      time.Duration
	records int64
}

// addArrivals adds the records that arrive in one tick.
func (s *source) addArrivals(now time.Duration) {
	s.remainder += s.load.at(now) * s.share * arrivalTick.Seconds()
	n := int64(s.remainder)
	if n == 0 {
		return
	}
	s.remainder -= float64(n)
	s.backlog += n
	s.waiting.push(arrival{now, n})
}

// read reads up to n records. It returns their number and the arrival time of the
// oldest. The source must have records.
func (s *source) read(n int64, now time.Duration) (records int64, born time.Duration) {
	if s.load.Saturated {
		return n, now
	}

	born = s.waiting.all()[0].at
	for n > 0 && s.waiting.len() > 0 {
		a := &s.waiting.all()[0]
		k := min(n, a.records)
		a.records -= k
		n -= k
		records += k
		if a.records == 0 {
			s.waiting.pop()
		}
	}

	s.backlog -= records
	return records, born
}

// useTokens uses tokens for n records. Tokens accumulate at the given rate, up to the
// number for one period. If there are too few, it returns the time for the next
// attempt.
func (s *source) useTokens(n int64, rate float64, now, period time.Duration) (again time.Duration, ok bool) {
	if rate <= 0 {
		return 0, true
	}
	most := max(rate*period.Seconds(), float64(n))
	s.tokens = min(most, s.tokens+rate*(now-s.filled).Seconds())
	s.filled = now
	if s.tokens >= float64(n) {
		s.tokens -= float64(n)
		return 0, true
	}
	wait := (float64(n) - s.tokens) / rate
	return now + time.Duration(min(wait, 1)*float64(time.Second)) + 1, false
}
