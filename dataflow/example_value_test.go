package dataflow_test

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
)

type meterReading struct {
	Meter string
	KWh   int
}

// consumption computes the energy that each meter has counted since its last reading. A
// meter that shows less than before has been replaced and started at 0.
type consumption struct{ last dataflow.Value[int] }

func newConsumption() *consumption {
	return &consumption{dataflow.NewValue[int]("last")}
}

func (m *consumption) Process(c *dataflow.Context[string, string], r meterReading) error {
	last, known, err := m.last.Lookup(c)
	if err != nil {
		return err
	}
	if known && r.KWh < last {
		c.Count("replaced", 1)
		c.Logger().Info("a meter was replaced", "meter", c.Key())
		return m.last.Clear(c)
	}
	if known {
		c.Emit(fmt.Sprintf("%s used %d kWh", c.Key(), r.KWh-last))
	}
	return m.last.Set(c, r.KWh)
}

func ExampleValue() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		readings := dataflowtest.FromSlice(g, "readings", []meterReading{
			{"m1", 100}, {"m2", 70}, {"m1", 130}, {"m1", 3}, {"m2", 75}, {"m1", 8},
		})
		byMeter := dataflow.KeyBy(readings, "by-meter", func(r meterReading) string { return r.Meter })
		file.WriteLines(dataflow.Process(byMeter, "consumption", newConsumption), "out", "-")
	})
	// Output:
	// m1 used 30 kWh
	// m2 used 5 kWh
}
