package sql_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// loadEvents is the number of events with which a loader's table is complete.
const loadEvents = 400

// A loader is a reader whose first events are a load.
type loader struct {
	*reader
	hasBegun bool
}

func (l *loader) TablesAt(offset []byte) operator.TableStatus {
	n, _ := strconv.Atoi(string(offset))
	return operator.TableStatus{IsLoading: n < loadEvents}
}

func (l *loader) Open(ctx context.Context, s operator.Split, offset []byte) (dataflow.Reader[record], error) {
	r, err := l.reader.Open(ctx, s, offset)
	return &loader{reader: r.(*reader)}, err
}

func (l *loader) Read(ctx context.Context, in *operator.Intake[record]) error {
	if !l.hasBegun {
		l.hasBegun = true
		return nil
	}
	return l.reader.Read(ctx, in)
}

// TestDrawnLoads kills, rescales and changes a flow whose steps have backlogs, and compares its results after the load.
func TestDrawnLoads(t *testing.T) {
	t.Parallel()
	for seed := *from; seed < *from+uint64(max(4, *seeds/4)); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			j := newJudge(t, drawnSchema)
			j.sourceOf = func(r *reader) dataflow.Source[record] { return &loader{reader: r} }
			d := &drawer{Rand: rand.New(rand.NewPCG(seed, 1)), tables: []string{"t1", "t2"}}
			script := secondPlanner + drawnSchema + sinkOf("used", "SELECT id FROM t1 JOIN t2 USING (id)") + j.clockScript()
			queries := map[string]string{}
			deploy := func() {
				var names []string
				for range 5 {
					name := "q" + strconv.Itoa(len(queries))
					d.queries = 1 + d.IntN(2)
					queries[name] = d.expand("updating", d.alias(), d.alias())
					j.exec("CREATE VIEW " + name + " AS " + forJudge.Replace(queries[name]))
					script, names = script+sinkOf(name, queries[name]), append(names, name)
				}
				d.tables = append(d.tables, names...)
				j.start(script)
			}
			deploy()
			for round := range 6 {
				if round == 3 {
					j.stop()
					j.must(j.wait())
					deploy()
				}
				d.feed(j.world)
				j.disturb(d.Rand, round, script)
			}
			if n := len(j.logs["t1"]); n >= loadEvents {
				t.Fatalf("the load has ended too early, after %d events", n)
			}
			for min(len(j.logs["t1"]), len(j.logs["t2"])) < loadEvents {
				d.feed(j.world)
			}
			if seed%2 == 0 { // otherwise the end of the input is likely to come before a barrier
				j.must(j.catchUp(0))
				d.feed(j.world)
			}
			j.must(j.end())

			j.replay(func(_ uint64, isLast bool, sinks map[string]bag) {
				if !isLast {
					return
				}
				j.setClock(sinks)
				for name, query := range queries {
					if d := surplus(sinks[name], j.answer(name, "TABLE "+name)); len(d) > 0 {
						t.Errorf("%s has too many of %v\n%s", name, d, query)
					}
				}
			})
		})
	}
}
