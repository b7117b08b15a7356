package governor

import "time"

const (
	// rowsPerInput is the number of rows that a commit may write for each record of its input at no charge.
	rowsPerInput = 10
	// Further rows come out of a token bucket with this size and this rate per second.
	burstRows, rowsPerSecond = 10_000, 200
	// debtPause limits the pause for a debt, the rest of which is forgiven.
	debtPause = 10 * time.Second
	// Amplified commits in a row take at most 1/commitsInPause of the time, unless that needs more than longestPause.
	commitsInPause, longestPause = 8, 5 * time.Minute
)

// A WriteBudget limits the load on a database of results that change far more than their input, such as each
// customer's share of a total. After a commit that exceeds the budget, the next one waits, so that changes cancel.
//
// Times are monotonic. The zero value has a full bucket.
type WriteBudget struct {
	used   float64       // rows that the bucket lacks
	at     time.Duration // of the latest commit
	inARow int           // commits that have exceeded the budget since a small one has found the bucket full
	debt   time.Duration // of the latest commit
}

// Spend records a commit that has begun at some time, and reports whether it exceeds the budget.
func (b *WriteBudget) Spend(began time.Duration, read, written int64) (isExceeded bool) {
	b.used, b.at, b.debt = max(0, b.used-rowsPerSecond*(began-b.at).Seconds()), began, 0
	if b.used == 0 && written <= burstRows {
		b.inARow = 0
	}
	excess := float64(written - rowsPerInput*read)
	if excess <= 0 {
		return false
	}
	b.used = min(b.used+excess, burstRows+rowsPerSecond*debtPause.Seconds())
	if b.used <= burstRows {
		return false
	}
	b.inARow++
	b.debt = time.Duration((b.used - burstRows) / rowsPerSecond * float64(time.Second))
	return true
}

// Pause returns the least time from the start of a commit that has exceeded the budget to that of the next, given its
// duration.
func (b *WriteBudget) Pause(took time.Duration) time.Duration {
	if b.inARow < 2 { // a single large change does not delay the others for long
		return b.debt
	}
	return max(b.debt, min(commitsInPause*took, longestPause))
}
