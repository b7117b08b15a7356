package dataflow

import (
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/agg"
	windowsteps "github.com/flyball-stream/flyball/dataflow/internal/steps/window"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// Combine aggregates records before they are sent to the subtasks of their keys: within
// each batch, the records with the same key and window become one accumulator of a. This
// saves work if many records share few keys. The steps that follow must aggregate
// accumulators:
//
//	top := agg.Max(price)
//	perHour := dataflow.Window(byShop, window.Tumbling(time.Hour))
//	highest := dataflow.Aggregate(dataflow.Combine(perHour, "pre-max", top), "max", agg.Partial(top))
//
// The results are the same as without Combine. The windows must be event-time windows and
// tumbling, sliding or global. A late accumulator can stand for more than one record.
// Combine keeps nothing from batch to batch, so it has no state and adds no delay.
func Combine[K comparable, T, A, R any](
	w Windowed[K, T], name string, a agg.Aggregate[T, A, R], opts ...Option,
) Windowed[K, A] {
	g := w.keyed.g
	g.failIf(name, checkCombine(w.spec, a))

	in := w.keyed.port
	in.partitioning = plan.Forward
	pool := operator.NewKeyedPool[K, A]()
	at := g.add(&plan.Step{
		Name: name, Verb: plan.Combine, Kind: fmt.Sprintf("combine %v %s", w.spec, a.Name),
		Outputs: []operator.Shape{pool}, ByEventTime: w.spec.ByEventTime(),
		New: func() operator.Operator { return windowsteps.NewCombine(w.spec, a, pool) },
	}, []port{in}, opts)
	g.plan.Steps[at].NeedsOrder = !a.Commutative

	k := Keyed[K, A]{port{g: g, step: at, partitioning: plan.Hash}, pool, w.keyed.hash}
	return Windowed[K, A]{k, w.spec, &latePort{}, operator.NewPool[A]()}
}

// checkCombine returns the reasons why windows cannot be aggregated in parts.
func checkCombine[T, A, R any](spec window.Spec, a agg.Aggregate[T, A, R]) error {
	errs := []error{a.Validate()}
	if a.Merge == nil {
		errs = append(errs, fmt.Errorf("aggregate %q has no Merge", a.Name))
	}
	if !spec.Fixed() {
		errs = append(errs, fmt.Errorf("the bounds of %v windows are not known before records reach "+
			"the aggregate; leave Combine out", spec))
	}
	return errors.Join(errs...)
}

// SplitHotKeys is an option of [Aggregate] that spreads the work of a hot key over all
// subtasks that send its records. Each sender finds its hot keys in a sample of its latest
// records, adds their records to accumulators, and sends those. Other keys travel as
// before. A key is hot from about 3 % of a sender's records on.
//
// The windows must be event-time windows and tumbling, sliding or global, and the
// aggregate must be Commutative and have Merge. Results, updates and late records are the
// same as without the option, except that sums of floats are rounded in another order. The
// state is the same too, so the option can be added and removed between runs.
//
// If the windows allow lateness, or a step reads [Late], an accumulator travels together
// with its records, because only the receiver knows whether they are late. The calls of Add
// are then spread, but the network carries as much as before.
//
// The senders are a step of their own, which has the aggregate's name followed by
// "-hot-keys". It counts the records in its accumulators under "pre-aggregated".
func SplitHotKeys() Option { return func(s *plan.Step) { s.HotKeys.Split = true } }

// hotKeysOf returns whether a step can split the hot keys of w with a, and whether its
// options ask for that.
func hotKeysOf[K comparable, T, A, R any](w Windowed[K, T], a agg.Aggregate[T, A, R], opts []Option) plan.HotKeys {
	var adjusted plan.Step
	for _, o := range opts {
		if o != nil {
			o(&adjusted)
		}
	}

	h := plan.HotKeys{Split: adjusted.HotKeys.Split}
	switch {
	case !w.spec.Fixed():
		h.Obstacle = fmt.Sprintf("the bounds of %v windows are not known before records reach the aggregate", w.spec)
	case a.Merge == nil:
		h.Obstacle = fmt.Sprintf("aggregate %q has no Merge", a.Name)
	case !a.Commutative:
		h.Obstacle = fmt.Sprintf("aggregate %q is not Commutative", a.Name)
	case w.keyed.partitioning == plan.Kept:
		h.Obstacle = "downstream of KeepKey, all records of a key come from one subtask"
	default:
		h.Possible = true
	}
	return h
}

// addSplitter adds the step that splits the hot keys of w for the aggregate with the given
// name, which must be the next step. It returns the inputs of the aggregate.
func addSplitter[K comparable, T, A, R any](w Windowed[K, T], name string, a agg.Aggregate[T, A, R]) []port {
	g, in := w.keyed.g, w.keyed.port
	in.partitioning = plan.Forward
	aggregate := len(g.plan.Steps) + 1

	partials := operator.NewKeyedPool[K, window.Partial[T, A]]()
	at := g.add(&plan.Step{
		Name: name + "-hot-keys", Verb: plan.Combine, Kind: "split hot keys", Parallelism: parallelismOf(in),
		Outputs: []operator.Shape{w.keyed.pool, partials},
		// Only a complete graph shows whether a step reads the late records.
		New: func() operator.Operator {
			return windowsteps.NewSplitter(w.spec, a, partials, g.consumed(aggregate, 1))
		},
	}, []port{in}, nil)

	return []port{
		{g: g, step: at, partitioning: plan.Hash},
		{g: g, step: at, port: windowsteps.PartialPort, partitioning: plan.Hash},
	}
}

// checkHotKeys returns an error if a step has the option SplitHotKeys but cannot split keys.
func checkHotKeys(s *plan.Step) error {
	if !s.HotKeys.Split || s.HotKeys.Possible {
		return nil
	}
	return fmt.Errorf("hot keys cannot be split: %s; leave SplitHotKeys out", s.HotKeys.Reason())
}
