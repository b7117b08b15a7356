package watch

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Table is a served table of a run. It outlives the processes. A flow passes its options to [dataflow.Serve], and
// writes the same rows to its history.
type Table struct {
	*History
	lag lag
}

// NewTable returns an empty table.
func NewTable(seed uint64, t Traits) *Table {
	return &Table{History: newHistory(t), lag: lag{r: rand.New(rand.NewPCG(seed, 13))}}
}

// Options returns the options of the step that serves the table.
func (t *Table) Options() []dataflow.Option {
	return []dataflow.Option{dataflow.Listable(), func(s *plan.Step) { s.Served = slowText{s.Served, &t.lag} }}
}

// A lag delays the encoding of some pages and commits. In virtual time they would otherwise never overtake each other.
type lag struct {
	mu     sync.Mutex
	r      *rand.Rand
	isOver bool
	until  time.Time // no delay begins before the latest one has ended, so they do not add up within a commit
}

// One of lagShare rows takes up to maxLag. That is less than the time for which a job that ends waits for its feeds.
const (
	lagShare = 3
	maxLag   = 600 * time.Millisecond
)

func (l *lag) draw() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isOver || !time.Now().After(l.until) || l.r.IntN(lagShare) > 0 {
		return 0
	}
	d := time.Duration(l.r.Int64N(int64(maxLag)))
	l.until = time.Now().Add(d)
	return d
}

// end lets no further delay begin.
func (l *lag) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isOver = true
}

// A slowText lags where only watchers come.
type slowText struct {
	operator.RowText
	lag *lag
}

func (t slowText) FormatKey(key []byte) (string, error) {
	time.Sleep(t.lag.draw())
	return t.RowText.FormatKey(key)
}
