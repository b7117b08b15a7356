package actors

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

type intUpdate = dataflow.Update[int, int]

// A mirror is a slow sink that keeps a map equal to a table, as one for a database would. At the end of a fill it
// deletes the rows that the fill has not written.
type mirror struct {
	mu        sync.Mutex
	rows      map[int]int
	committed uint64
	fill      uint64
	filled    map[int]bool
	fills     int // that have begun
	portions  int // checkpoints of fills with rows
	writes    int // of committed rows in fills
	fail      func() error
}

func newMirror() *mirror { return &mirror{rows: map[int]int{}} }

func (m *mirror) write(t dataflow.Table[int, int], name string, opts ...dataflow.Option) {
	dataflow.Write(t.Updates(), name, m, append(opts, func(s *plan.Step) { s.NeedsRows = true })...)
}

func (m *mirror) table() map[int]int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.rows)
}

func (m *mirror) Delivery() operator.Delivery                      { return operator.Transactional }
func (m *mirror) Recover(context.Context, operator.Recovery) error { return nil }
func (m *mirror) Commit(context.Context, []byte) error             { panic("not in a group") }
func (m *mirror) Open(context.Context, operator.Place) (dataflow.Writer[intUpdate], error) {
	return &mirrorWriter{mirror: m}, nil
}

func (m *mirror) Check(_ context.Context, t operator.Trial) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !t.IsFilled && (m.committed > t.Restored || m.committed < t.Previous) {
		return operator.Differs(fmt.Sprint("it has checkpoint ", m.committed))
	}
	return nil
}

func (m *mirror) CommitAll(_ context.Context, checkpoint uint64, outputs []operator.Output) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	o := outputs[0]
	if o.Fill.IsFirst || checkpoint <= m.committed {
		return nil
	}
	m.committed = checkpoint
	if o.Fill.ID != 0 && o.Fill.ID != m.fill {
		m.fill, m.filled = o.Fill.ID, map[int]bool{}
		m.fills++
	}
	if o.Fill.ID != 0 && len(o.Tokens) > 0 {
		m.portions++
	}
	for _, token := range o.Tokens {
		var updates []intUpdate
		if err := json.Unmarshal(token, &updates); err != nil {
			return err
		}
		for _, u := range updates {
			m.rows[u.Key] = u.After
			if u.Kind == dataflow.Deleted {
				delete(m.rows, u.Key)
			}
			if o.Fill.ID != 0 {
				m.filled[u.Key] = true
				m.writes++
			}
		}
	}
	if o.Fill.IsLast {
		maps.DeleteFunc(m.rows, func(key, _ int) bool { return !m.filled[key] })
		m.filled = nil
	}
	return nil
}

type mirrorWriter struct {
	*mirror
	open mirrorToken
}

type mirrorToken []intUpdate

func (t mirrorToken) Persist(context.Context) ([]byte, error) { return json.Marshal(t) }

func (w *mirrorWriter) Close() error { return nil }

func (w *mirrorWriter) Write(_ context.Context, b *operator.Records[intUpdate]) error {
	time.Sleep(20 * time.Millisecond)
	w.open = append(w.open, b.Values...)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.fail != nil {
		return w.fail()
	}
	return nil
}

func (w *mirrorWriter) Prepare(uint64) (p operator.Prepared, err error) {
	if len(w.open) > 0 {
		p, w.open = w.open, nil
	}
	return p, nil
}
