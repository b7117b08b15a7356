package operator

import (
	"math/rand/v2"
	"time"
)

// Arrived says when the records arrived at the source's service that the reader has taken since the last call, or since
// the start of Read. The flow then reports the latency since that time, which includes the wait in the service.
//
// A batch keeps the arrival of one of its records, drawn at random. So a reader may call Arrived after each record,
// after each group of them, or once with the arrival of a random one. A time up to 1970, such as the zero time, means
// that the arrival is unknown.
func (in *intake) Arrived(at time.Time) {
	n := in.records.Len()
	if n > in.dated && rand.IntN(n) >= in.dated {
		in.fetch.Arrival = max(0, TimestampOf(at))
	}
	in.dated = n
}
