package draw

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// mirrors is the sink of flows that change. It appends, unless it has the word NeedsRows.
var mirrors = Sink{
	Name:    "mirror",
	Options: [][]string{{"NeedsRows", "NeedsRows", "NeedsRows", "Fill", "appends"}},
	Open:    func(_ *testing.T, w Words, _ *Gate) *Destination { return new(mirror).destination(w) },
}

func (m *mirror) destination(w Words) *Destination {
	option := func(s *plan.Step) { s.NeedsRows = w.Has("NeedsRows") }
	if w.Has("Fill") {
		option = dataflow.Fill()
	}
	return &Destination{
		Write: func(s events, name string) { dataflow.Write(s, name, m, option) },
		Read:  func() ([]Event, error) { return m.look().rows, nil }, mirror: m,
	}
}

// standIn returns a destination in memory that begins with the output of d, which has just committed a checkpoint.
// IsInterim says that it was a commit between checkpoints, at which files stay open.
func (d *Destination) standIn(w Words, checkpoint uint64, isInterim bool) *Destination {
	if d.clone != nil {
		return d.clone()
	}
	if d.mirror != nil {
		m := &mirror{committed: checkpoint, lastFill: d.mirror.lastFill, isStandIn: true, mirrored: d.mirror.look()}
		return m.destination(w)
	}
	rows, _ := d.Read() // the next comparison reports the error
	other := standInMirror(rows).destination(w)
	other.mirror, other.AtLeastOnce = nil, d.AtLeastOnce
	if d.Delay > 0 || isInterim && d.directory != nil { // open output never reaches the stand-in, so none is ever due
		other.Delay = farAhead
	}
	return other
}

// standInMirror returns a mirror that replaces another kind of sink, and begins with its rows. It ignores all tokens
// until Recover, because they belong to that sink. The checkpoint's number cannot identify them: a flow may find the
// tokens of open output under a higher one; see [operator.CommitCost].
func standInMirror(rows []Event) *mirror {
	return &mirror{committed: math.MaxUint64, isStandIn: true, mirrored: mirrored{rows: slices.Clone(rows)}}
}

// A mirror has the weighted rows of a table since the beginning of its latest fill. So they add up to the table only
// if that fill has brought each row once, and if the updates go on from there.
type mirror struct {
	mu        sync.Mutex
	committed uint64
	lastFill  uint64
	isStandIn bool
	mirrored
}

type mirrored struct {
	rows      []Event
	fills     int // with a committed checkpoint
	untimed   int // records that were written without an event time
	isFilling bool
}

func (m *mirror) look() mirrored {
	m.mu.Lock()
	defer m.mu.Unlock()
	seen := m.mirrored
	seen.rows = slices.Clone(seen.rows)
	return seen
}

func (*mirror) Delivery() operator.Delivery          { return operator.Transactional }
func (*mirror) Commit(context.Context, []byte) error { panic("the sink commits all tokens at once") }

// Recover lets a stand-in follow the numbers of its flow. These go back if a bucket lacks unchanged checkpoints.
func (m *mirror) Recover(_ context.Context, r operator.Recovery) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isStandIn {
		m.committed = r.Restored
	}
	return nil
}

func (m *mirror) Open(context.Context, operator.Place) (dataflow.Writer[Event], error) {
	return &mirrorWriter{mirror: m}, nil
}

func (m *mirror) CommitAll(_ context.Context, checkpoint uint64, outputs []operator.Output) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	fill := outputs[0].Fill
	m.isFilling = fill.ID != 0 && !fill.IsLast
	if checkpoint <= m.committed {
		return nil
	}
	m.committed = checkpoint
	if fill.ID != 0 && !fill.IsFirst && fill.ID != m.lastFill {
		m.lastFill, m.rows, m.fills = fill.ID, nil, m.fills+1
	}
	for _, token := range outputs[0].Tokens {
		var rows []Event
		d := json.NewDecoder(bytes.NewReader(token))
		d.DisallowUnknownFields() // or the token of another sink would become rows of zeros
		if err := d.Decode(&rows); err != nil {
			return operator.Permanent(fmt.Errorf("the token %.200q is not a mirror's: %w", token, err))
		}
		m.rows = append(m.rows, rows...)
	}
	return nil
}

// A mirrorWriter is slow for its first rows without event times, so that a fill spans checkpoints and events.
type mirrorWriter struct {
	*mirror
	open   mirrorToken
	pauses int
}

type mirrorToken []Event

func (t mirrorToken) Persist(context.Context) ([]byte, error) { return json.Marshal(t) }

func (*mirrorWriter) Close() error { return nil }

func (w *mirrorWriter) Write(ctx context.Context, b *operator.Records[Event]) error {
	w.open = append(w.open, b.Values...)
	if !slices.Contains(b.Times, operator.MinTimestamp) {
		return nil
	}
	w.mu.Lock()
	w.untimed++
	w.mu.Unlock()
	if w.pauses++; w.pauses > 3 {
		return nil
	}
	return sleep(ctx, 600*time.Millisecond)
}

func (w *mirrorWriter) Prepare(uint64) (p operator.Prepared, err error) {
	if len(w.open) > 0 {
		p, w.open = w.open, nil
	}
	return p, nil
}
