package spatial

import (
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A remark is what a reader counts about a valid record.
type remark uint8

const (
	usual       remark = iota
	beyondTiles        // its point is outside the box of the space
	guessed            // see Space.guesses
)

// remarkOn returns the remark on a canonical point.
func (g *grid) remarkOn(p Point) remark {
	if g.isOutside(p) {
		return beyondTiles
	}
	return usual
}

// inspect returns the remark on a shape, or the reason why it is not valid.
func (g *grid) inspect(shape *Shape) (remark, error) {
	if err := g.Check(*shape); err != nil || !g.guesses(shape) {
		return usual, err
	}
	return guessed, nil
}

// addReader adds the step that turns the records of a stream into values of type U that have a place in a space. Read
// returns an error for a record that is not valid. F is the function of the flow's author.
func addReader[T, U any](
	v verb, kind string, from dataflow.Stream[T], space Space, f any, read func(*grid, T) (U, remark, error),
) (input[T], dataflow.Stream[U]) {
	g, rest, valid := v.newGrid(space, f, codec.Check[T]), &remainder[T]{}, new(dataflow.Stream[U])
	v.addReader(kind, from, []any{valid, &rest.invalid}, func(step *plan.Step) readerPorts {
		return &typedPorts[T, U]{g, read, outlet[U](step, 0), outlet[dataflow.Failure[T]](step, 1)}
	})
	return input[T]{v.graph, g, rest}, *valid
}

// addReader is the part of the function addReader that does not depend on types.
func (v verb) addReader(kind string, from any, to []any, newPorts func(*plan.Step) readerPorts) {
	step := &plan.Step{Verb: plan.Spatial, Kind: kind, Spare: 1}
	consumed := v.add("", process.Step{Step: step, From: []any{from}, To: to})
	step.New = func() operator.Operator { return &reader{ports: newPorts(step), keepsInvalid: consumed(1)} }
}

// A reader is the operator that places records in a space.
type reader struct {
	ports            readerPorts
	keepsInvalid     bool
	rt               *operator.Runtime
	outside, refused counter
	guessed          counter
	warner           warner
}

// readerPorts is the part of a reader that knows the types of the records.
type readerPorts interface {
	// readAll puts each record of a batch to the port of valid or of invalid ones.
	readAll(r *reader, b operator.Batch, out operator.Outbox) error
	flush(out operator.Outbox) error
}

func (r *reader) Open(rt *operator.Runtime) error {
	r.rt = rt
	return nil
}

func (r *reader) Process(_ int, b operator.Batch, out operator.Outbox) error {
	if err := r.ports.readAll(r, b, out); err != nil {
		return err
	}
	b.Release()

	r.outside.flushLeftOut(r.rt, "outside", "a space that covers these points, or a look at the order of coordinates")
	r.guessed.flush(r.rt, "ambiguous")
	r.refused.flushLeftOut(r.rt, "invalid", "a look at the stream of spatial.Invalid, which has these records")
	return r.ports.flush(out)
}

// invalidError returns the error for an invalid record of a reader that keeps none.
func invalidError(record any, reason error) error {
	return operator.Permanent(operator.Errorf(
		"record %s: %w (to continue past such records, consume spatial.Invalid)", operator.Quote(record), reason))
}

// typedPorts is the readerPorts for records of type T and values of type U.
type typedPorts[T, U any] struct {
	grid    *grid
	read    func(*grid, T) (U, remark, error)
	valid   operator.Outlet[U]
	invalid operator.Outlet[dataflow.Failure[T]]
}

func (p *typedPorts[T, U]) readAll(r *reader, b operator.Batch, out operator.Outbox) (err error) {
	in, i := b.(*operator.Records[T]), 0
	defer operator.Guard(&err, &i, in.Values)
	for ; i < len(in.Values); i++ {
		u, note, err := p.read(p.grid, in.Values[i])
		switch {
		case err != nil && !r.keepsInvalid:
			err = invalidError(in.Values[i], err)
		case err != nil:
			r.refused++
			err = p.invalid.Put(dataflow.Failure[T]{Record: in.Values[i], Err: err.Error()}, in.Times[i], out)
		case note == guessed:
			r.guessed++
			r.warner.warn(r.rt, guessedWarning, in.Values[i])
			err = p.valid.Put(u, in.Times[i], out)
		case note == beyondTiles:
			r.outside++
			fallthrough
		default:
			err = p.valid.Put(u, in.Times[i], out)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *typedPorts[T, U]) flush(out operator.Outbox) error {
	if err := p.valid.Flush(out); err != nil {
		return err
	}
	return p.invalid.Flush(out)
}
