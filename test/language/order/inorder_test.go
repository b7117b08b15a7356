//go:build system

package order

import (
	"fmt"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
)

const sec = time.Second

var alarms = dataflow.NewOutput[int64]("alarms")

// tracer reports each call with its time and watermark. A left record sets a timer two seconds later.
type tracer struct{}

func (tracer) trace(c *dataflow.Context[string, string], what string) {
	c.Emit(fmt.Sprintf("%s %d/%d %t", what, c.Time().Unix(), c.Watermark().Unix(), c.AtEnd()))
}

func (p tracer) ProcessLeft(c *dataflow.Context[string, string], v string) error {
	p.trace(c, v)
	c.SetTimer(c.Time().Add(2 * sec))
	return nil
}

func (p tracer) ProcessRight(c *dataflow.Context[string, string], v string) error {
	p.trace(c, v)
	return nil
}

func (p tracer) OnTimer(c *dataflow.Context[string, string], at time.Time) error {
	p.trace(c, "timer")
	alarms.Emit(c, at.Unix())
	return nil
}

func initial(s string) string { return s[:1] }

func TestInOrderByScript(t *testing.T) {
	script := dataflowtest.NewScript2[string, string]().
		Right(3*sec, "a-r1").Left(3*sec, "a-l2", "a-l3").Left(1*sec, "a-l1").Right(6*sec, "a-r2").
		Watermark(6*sec).Left(6*sec, "a-l4").Left(2*sec, "a-late").Right(9*sec, "b-r").Left(9*sec, "b-l")
	dataflowtest.Operator2(t, script, func(l, r dataflow.Stream[string]) {
		out := dataflow.Connect(dataflow.KeyBy(l, "l", initial), "trace", dataflow.KeyBy(r, "r", initial),
			func() tracer { return tracer{} }, dataflow.InOrder())
		dataflowtest.Expect(out, "calls",
			"a-l1 1/1 false", "timer 3/3 false", "a-l2 3/3 false", "a-l3 3/3 false", "a-r1 3/3 false",
			"timer 5/5 false",
			"a-late 2/6 false", "timer 6/6 false", "a-l4 6/6 false", "a-r2 6/6 false", "timer 8/8 true",
			"b-l 9/9 false", "b-r 9/9 false", "timer 11/11 true")
		dataflowtest.Expect(dataflow.OutputOf(out, alarms), "alarms", 3, 5, 4, 8, 11)
	})
}
