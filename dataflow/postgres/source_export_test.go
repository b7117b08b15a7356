//go:build linux

package postgres

import (
	"context"
	"crypto/rand"
	"reflect"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// SmallSteps makes ranges short and reviews frequent.
func SmallSteps(rangeRows int) dataflow.ReadOption[Event] {
	return feedOption("SmallSteps", func(s *source, _ *plan.SourceSpec) error {
		s.rangeRows, s.reviewPeriod = rangeRows, 100*time.Millisecond
		return nil
	})
}

// ConstantReviews makes a review due whenever the latest one has ended.
func ConstantReviews() dataflow.ReadOption[Event] {
	return feedOption("ConstantReviews", func(s *source, _ *plan.SourceSpec) error {
		s.reviewPeriod = 0
		return nil
	})
}

// NoReviews puts off the periodic reviews beyond the end of any test.
func NoReviews() dataflow.ReadOption[Event] {
	return feedOption("NoReviews", func(s *source, _ *plan.SourceSpec) error {
		s.reviewPeriod = 24 * time.Hour
		return nil
	})
}

// SmallSweeps takes a checkpoint after the sweep of some rows.
func SmallSweeps(rows int64) dataflow.ReadOption[Event] {
	return feedOption("SmallSweeps", func(s *source, _ *plan.SourceSpec) error {
		s.sweepRows = rows
		return nil
	})
}

// KeySource returns the source of a table with the column id, whose records are the keys. The test kit compares
// records, and events are pointers.
func KeySource(db Database, table string) dataflow.Source[int] {
	s, t := newSource(db, func() []*plan.Step { return nil }), &followed{step: "keys", name: table}
	if err := t.setType(reflect.TypeFor[keyChange]()); err != nil {
		panic(err)
	}
	s.tables = append(s.tables, t)
	return keySource{s}
}

type (
	keyChange = Change[int, struct{ ID int }]
	keySource struct{ *source }
	keyReader struct{ *reader }
)

// Start gives each source a slot of its own, because the kit reads from the start beside an open reader.
func (s keySource) Start(ctx context.Context, site operator.Site) error {
	site.Step += rand.Text()
	return s.source.Start(ctx, site)
}

func (s keySource) Open(ctx context.Context, split operator.Split, offset []byte) (dataflow.Reader[int], error) {
	r, err := s.source.Open(ctx, split, offset)
	if err != nil {
		return nil, err
	}
	return keyReader{r.(*reader)}, nil
}

func (r keyReader) Read(ctx context.Context, in *operator.Intake[int]) error {
	events := operator.NewIntake(operator.EventClock[Event]{}, nil)
	events.Begin(&operator.Fetch{Batch: operator.NewPool[Event]().Get(), Most: in.Room()})
	err := r.reader.Read(ctx, events)
	for _, e := range events.Values() {
		in.Append((*keyChange)(e.change).Key, operator.MinTimestamp)
	}
	return err
}

// IsCounted reports whether the rows of a feed's first table must not be repeated.
func IsCounted(f *Feed) bool { return f.source.tables[0].isCounted() }
