package draw

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A service has the input of a run, as a broker would. It outlives the processes.
type service struct {
	awayUntil atomic.Int64 // since the start of the run
	slowRead  time.Duration
	// refusesReturns says that sources which hear of checkpoints need consent to go back.
	refusesReturns bool
	mustFail       atomic.Bool  // the next read fails
	failedAt       atomic.Int64 // since the start of the run
}

var errInjected = errors.New("the connection is lost")

func sinceStart() time.Duration { return time.Duration(time.Now().UnixNano() - epoch) }

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// A source reads an input.
type source struct {
	*input
	service *service
}

func (s source) Grows() bool      { return true }
func (s source) Replayable() bool { return true }
func (s source) Polls() bool      { return true }
func (s source) Endless() bool    { return !s.Has("files") }

func (s source) Splits(context.Context) (all []operator.Split, _ error) {
	for i, x := range s.splits {
		if x.appears <= sinceStart() && (len(x.records) > 0 || s.Endless()) {
			all = append(all, operator.Split{ID: strconv.Itoa(i)})
		}
	}
	return all, nil
}

func (s source) Open(_ context.Context, x operator.Split, offset []byte) (dataflow.Reader[Event], error) {
	i, first := s.position(x.ID, offset, false)
	r := &reader{source: s, records: s.splits[i].records, split: i, first: first, next: first}
	if err := s.ledger.open(r); err != nil {
		return nil, err
	}
	if s.Has("Acknowledge") {
		return acknowledgingReader{r}, nil
	}
	return r, nil
}

type reader struct {
	source
	records     []record
	split       int
	first, next int  // offsets
	hasRead     bool // the latest batch has records
}

func (r *reader) Offset() []byte { return []byte(strconv.Itoa(r.next)) }

func (r *reader) Close() error {
	r.ledger.close(r)
	return nil
}

func (r *reader) Origin() operator.Origin {
	raw, _ := json.Marshal(r.records[r.next].Event)
	return operator.Origin{Raw: raw}
}

func (r *reader) Read(ctx context.Context, in *operator.Intake[Event]) error {
	r.hasRead = false
	for !r.hasRecord() {
		if r.next == len(r.records) && !r.Endless() {
			return io.EOF
		}
		wait := r.untilRecord()
		if in.Polling() {
			wait = min(wait, operator.PollInterval)
		}
		if err := sleep(ctx, wait); err != nil {
			return err
		}
		if in.Polling() && !r.hasRecord() && sinceStart() >= r.awayUntil() {
			in.ReachEnd(time.Now())
			return nil
		}
	}
	if r.service.mustFail.Swap(false) {
		r.service.failedAt.Store(int64(sinceStart()))
		return errInjected
	}
	most := len(r.records)
	if r.Has("slow") {
		most = 3
		if err := sleep(ctx, r.service.slowRead); err != nil {
			return err
		}
	}
	for ; r.hasRecord() && !in.Full() && in.Len() < most; r.next++ {
		in.Append(r.records[r.next].Event, operator.MinTimestamp)
		r.hasRead = true
	}
	return nil
}

func (r *reader) hasRecord() bool { return r.untilRecord() <= 0 }

// untilRecord returns the time until the next record can be read.
func (r *reader) untilRecord() time.Duration {
	if r.next == len(r.records) {
		return time.Hour
	}
	if r.fed != nil {
		return min(r.records[r.next].arrives-time.Duration(r.fed.Load())*Portion, 2*Portion)
	}
	return max(r.records[r.next].arrives, r.awayUntil()) - sinceStart()
}

// awayUntil returns the end of the latest outage. That would make the records of a source that may be idle late, so it
// spares those.
func (s source) awayUntil() time.Duration {
	if s.mayBeIdle() {
		return 0
	}
	return time.Duration(s.service.awayUntil.Load())
}

// read adds the source to a flow, and its streams to nodes.
func (s source) read(at *site, nodes map[string]node) {
	var late dataflow.Stream[Event]
	var letters dataflow.Stream[dataflow.DeadLetter]
	name, _ := at.names()
	var all dataflow.Stream[Event]
	if s.Has("Queue") {
		all = s.readQueue(at, &letters)
	} else {
		all = dataflow.Read(at.g, name, s.connector(), readOptions(s.Line, at, timeOf, &late, &letters)...)
	}
	if s.Has("Retime") {
		all = dataflow.Retime(all, at.part("times"), timeOf, s.Seconds("disorder"))
	}
	isRecord := func(e Event) bool { return e.Key != beatKey }
	nodes[s.Name] = node{stream: dataflow.Filter(all, at.part("records"), isRecord)}
	if s.Has("To") {
		late = dataflow.Map(letters, at.part("letters"), func(l dataflow.DeadLetter) (e Event) {
			_ = json.Unmarshal(l.Raw, &e) // a zero record fails the comparison
			return e
		})
	}
	nodes[s.aside()] = node{stream: late}
}

// connector returns the source with the optional interfaces that its words call for.
func (s source) connector() (c dataflow.Source[Event]) {
	c = s
	if s.Has("Committed") {
		c = committingSource{s}
	}
	if s.service.refusesReturns && (s.Has("Committed") || s.Has("Acknowledge")) {
		c = refusingSource{c}
	}
	return c
}

// readOptions returns the options of a source whose records have the type T.
func readOptions[T any](
	l Line, at *site, timeOf func(T) time.Time, late *dataflow.Stream[T], letters *dataflow.Stream[dataflow.DeadLetter],
) (opts []dataflow.ReadOption[T]) {
	_, other := at.names()
	if !l.Has("Retime") {
		opts = append(opts, dataflow.EventTime(timeOf, l.Seconds("disorder")))
	}
	for word, option := range map[string]dataflow.ReadOption[T]{
		"Idle":            dataflow.Idle[T](idleTime),
		"Advance":         dataflow.Advance[T](maxDelay),
		"MaxBehind":       dataflow.MaxBehind(l.Seconds("disorder"), late),
		"MaxAhead":        dataflow.MaxAhead[T](2 * farAhead),
		"Drop":            dataflow.OnError[T](dataflow.Drop),
		"To":              dataflow.OnError[T](dataflow.To(letters)),
		"MaxDrift":        dataflow.MaxDrift[T](l.Seconds("MaxDrift")),
		"ReadParallelism": dataflow.ReadParallelism[T](l.Int("ReadParallelism")),
		"ReadAlias":       dataflow.ReadAlias[T](other),
	} {
		if l.Has(word) {
			opts = append(opts, option)
		}
	}
	return opts
}
