package spatial

import (
	"errors"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// A Tile is one cell of the grid over a space. The flow has about as many tiles as key groups.
type Tile struct {
	Column, Row int
	// Min and Max are its corners. A tile at the border of the grid also has the points beyond it. Longitudes of a grid
	// that crosses the antimeridian continue above 180.
	Min, Max Point
}

// tileAt returns the tile of a canonical point.
func (g *grid) tileAt(p Point) Tile {
	corner := func(column, row int) Point {
		return Point{g.min.X + float64(column)/g.scale.X, g.min.Y + float64(row)/g.scale.Y}
	}
	column, row := g.column(p.X), g.row(p.Y)
	return Tile{column, row, corner(column, row), corner(column+1, row+1)}
}

// Aggregate computes one result for each tile and window of event time, such as the counts of a heat map. It is
// [dataflow.Aggregate] with tiles as keys. To aggregate by area, use the results of [Within] as any other stream.
//
// Aggregate adds the steps name/points and name.
func Aggregate[T, A, R any](
	points Points[T], name string, spec window.Spec, a agg.Aggregate[T, A, R], opts ...dataflow.Option,
) dataflow.Stream[dataflow.Pane[Tile, R]] {
	v, g := verb{points.graph, name, opts}, points.grid
	v.checkGrids(g, g)
	if spec.Processing {
		v.check(errors.New("spatial steps have no windows of processing time; use windows of event time"))
	}

	var keyed dataflow.Keyed[Tile, T]
	hash := func(t Tile) uint64 { return g.hash(int32(t.Row*g.columns + t.Column)) }
	step := &plan.Step{Name: name + "/points", Verb: plan.Spatial, Kind: "key by tile"}
	step.New = spreader(step, hash, func(p *located[T], put func(Tile, T)) { put(g.tileAt(p.Point), p.Record) })
	v.builder().Add(process.Step{Step: step, From: []any{points.stream}, To: []any{&keyed}, Hash: hash})

	windows := dataflow.Window(keyed, spec)
	panes := dataflow.Aggregate(windows, name, a, append([]dataflow.Option{g.overTiles}, opts...)...)
	setLate(points.rest(), func(name string) dataflow.Stream[T] { return dataflow.Late(windows, name) })
	return panes
}

// spreader returns the constructor of an operator that emits the keyed records that f puts for each record.
func spreader[T any, K comparable, U any](
	s *plan.Step, hash func(K) uint64, f func(v *T, put func(K, U)),
) func() operator.Operator {
	return func() operator.Operator {
		to := newKeyedOutlet[K, U](s, 0, hash)
		return operator.Func(func(_ int, b operator.Batch, out operator.Outbox) (err error) {
			in, i := b.(*operator.Records[T]), 0
			put := func(key K, u U) {
				if err == nil {
					err = to.put(key, &u, in.Times[i], out)
				}
			}
			for ; i < len(in.Values); i++ {
				f(&in.Values[i], put)
				if err != nil {
					return err
				}
			}
			in.Release()
			return to.flush(out)
		})
	}
}

// overTiles is the option for a step of package window whose keys are the tiles of the grid.
func (g *grid) overTiles(s *plan.Step) {
	newWindows := s.New
	s.Grid, s.New = g.describe(), func() operator.Operator { return &tiledWindows{newWindows().(windows), g} }
}

// windows is an operator of windows of event time.
type windows interface {
	operator.Operator
	operator.Opener
	operator.Stateful
	operator.Watermarker
	Derives() bool
}

// tiledWindows adds an empty table to the state of windows. Its meaning refuses a restore with another grid.
type tiledWindows struct {
	windows
	grid *grid
}

func (w *tiledWindows) openGrid(b *state.Backend) error {
	// The table must be dropped together with the tables of the windows, so it joins their group.
	first := b.Schemas()[0].State
	t, err := state.Open(b, state.Spec[int32, bool]{
		Name: "grid", Hash: w.grid.hash, Meaning: w.grid.meaning(), Group: groupOfTable[first],
	})
	if err == nil {
		t.Table().Presenter().Hidden = true
	}
	return err
}

// groupOfTable has the [state.Spec.Group] of the first table of an aggregation and of a join.
var groupOfTable = map[string]string{"windows": "windows", "left": "records"}

func (w *tiledWindows) OpenState(b *state.Backend) error {
	if err := w.windows.OpenState(b); err != nil {
		return err
	}
	return w.openGrid(b)
}

func (w *tiledWindows) Open(rt *operator.Runtime) error {
	if err := w.windows.Open(rt); err != nil {
		return err
	}
	return w.openGrid(rt.State)
}
