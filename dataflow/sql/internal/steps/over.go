package steps

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/windows"
)

// An Over describes the step of window functions by event time. Its input begins with the values of the order, of which
// the first is the event time, and goes on with the inputs of the aggregates. Its rows have the rest, the results, and
// a [Problem].
type Over struct {
	Query      string
	Order      []rel.Sort
	Frame      rel.Frame
	Aggregates *Aggregates
}

// Add adds the step.
func (d *Over) Add(in Keyed, name string, opts ...dataflow.Option) Stream {
	return dataflow.Process(in, name, func() *over {
		return &over{
			Over: d, accumulator: d.Aggregates.newAccumulator(), order: make([]row.Value, len(d.Order)),
			frames: dataflow.NewValue[frame]("frames", query(d.Query)), waiting: newSorted("waiting"),
			members: dataflow.NewMapState[int64, member]("members"),
		}
	}, opts...)
}

type over struct {
	*Over
	accumulator
	waiting sorted // for the watermark
	frames  dataflow.Value[frame]
	members dataflow.MapState[int64, member] // by number; of a frame without a bound, only the first
	order   []row.Value
	rows    row.Builder
}

// A frame has the rows with the numbers from First to before Next.
type frame struct {
	First, Next int64
	Peers       int64 // groups of rows that the order does not tell apart, so far
	Accs        []aggregate.Acc
}

type member struct {
	Time   int64
	Inputs row.Row
}

// Process implements [dataflow.Processor].
func (o *over) Process(c *context, in Change) error {
	if c.Time().Before(c.Watermark()) {
		c.Count("late", 1)
		return nil
	}
	in.Row.Decode(o.order)
	b := appendOrder(o.buf[:0], o.Order, o.order)
	o.buf = append(b, in.Row...)
	o.waiting.add(c, text(o.buf), placed{1, len(b)})
	c.SetTimer(c.Time().Add(1))
	return nil
}

// OnTimer emits the rows before a time.
func (o *over) OnTimer(c *context, at time.Time) error {
	f, now := must(o.frames.Get(c)), at.Add(-1).UnixMicro()
	if f.Accs == nil {
		f.Accs = make([]aggregate.Acc, len(o.calls))
	}
	expires := !o.Frame.IsRows && o.Frame.Before != rel.NoLimit
	for expires && f.First < f.Next && get(c, o.members, f.First).Time < now-o.Frame.Before {
		o.leave(c, &f)
	}
	var peers []row.Row
	previous, isLast := "", true
	for key, p := range o.waiting.All(c) {
		rest := row.Row(key[p.Cut:]).Decode(o.order)
		if isLast = o.order[0].N <= now; !isLast {
			break
		}
		if key[:p.Cut] != previous && peers != nil {
			o.emit(c, &f, peers, now)
			peers = peers[:0]
		}
		for previous = key[:p.Cut]; p.Weight > 0; p.Weight-- {
			peers = append(peers, rest)
		}
		check(o.waiting.Delete(c, key))
	}
	if peers != nil {
		o.emit(c, &f, peers, now)
		if expires && isLast && !c.AtEnd() {
			c.SetTimer(at.Add(windows.Duration(o.Frame.Before + 1)))
		}
	}
	if f.First == f.Next {
		return o.frames.Clear(c)
	}
	return o.frames.Set(c, f)
}

func (o *over) enter(c *context, f *frame, r row.Row, now int64) {
	rest := o.accumulate(c, f.Accs, r, 1)
	if o.Frame.Before != rel.NoLimit || f.Next == 0 {
		check(o.members.Put(c, f.Next, member{now, r[:len(r)-len(rest)]}))
	}
	if f.Next++; o.Frame.IsRows && f.Next-f.First-1 > o.Frame.Before {
		o.leave(c, f)
	}
}

func (o *over) leave(c *context, f *frame) {
	o.accumulate(c, f.Accs, get(c, o.members, f.First).Inputs, -1)
	check(o.members.Delete(c, f.First))
	f.First++
}

// emit adds rows that the order does not tell apart to a frame, and emits them.
func (o *over) emit(c *context, f *frame, peers []row.Row, now int64) {
	rank, last := f.Next+1, peers[len(peers)-1]
	f.Peers++
	if !o.Frame.IsRows {
		for _, r := range peers {
			o.enter(c, f, r, now)
		}
	}
	for n, r := range peers {
		if o.Frame.IsRows {
			o.enter(c, f, r, now)
			last = r
		}
		b := o.appendResults(append(o.rows.Begin(), r.Decode(o.values)...), func(i int) row.Value {
			switch call := &o.calls[i]; call.Name {
			case "row_number":
				return row.IntOf(rank + int64(n))
			case "rank":
				return row.IntOf(rank)
			case "dense_rank":
				return row.IntOf(f.Peers)
			case "first_value":
				return get(c, o.members, f.First).Inputs.At(call.args[0])
			case "last_value":
				return last.At(call.args[0])
			default:
				return o.result(c, call, f.Accs[i])
			}
		})
		c.EmitAt(Change{o.rows.End(b), 1}, time.UnixMicro(now))
	}
}
