package queue_test

import (
	"context"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

// runUntilEmpty runs a flow until a broker has no more messages.
func runUntilEmpty(b *broker, build func(*dataflow.Graph)) {
	f := define(dataflow.AtLeastOnce, build)
	g, err := f.Build(f.Params())
	if err != nil {
		panic(err)
	}
	job, err := actors.New(g, actors.Config{CheckpointInterval: 10 * time.Millisecond})
	if err != nil {
		panic(err)
	}
	defer job.Close()
	go func() {
		for b.unacknowledged() > 0 {
			time.Sleep(time.Millisecond)
		}
		job.Drain()
	}()
	if err := job.Run(context.Background()); err != nil {
		fmt.Println(err)
	}
}

func ExampleReadJSON() {
	type Order struct{ Item string }
	orders := &broker{} // stands in for a driver's queue, such as p.Rabbit.Queue("orders")
	orders.add("order-7", `{"Item":"tea"}`)
	orders.add("order-7", `{"Item":"tea"}`)
	orders.add("order-8", `{"Item":"milk"}`)

	runUntilEmpty(orders, func(g *dataflow.Graph) {
		messages := queue.ReadJSON(g, "orders", orders, queue.Deduplicate[Order](time.Hour))
		lines := dataflow.Map(messages, "describe", func(m queue.Message[Order]) string {
			return m.ID + " " + m.Body.Item
		})
		file.WriteLines(lines, "out", "-")
	})
	// Output:
	// order-7 tea
	// order-8 milk
}

func ExampleRead() {
	type Reading struct {
		Sensor  string
		Celsius float64
	}
	readings := &broker{}
	readings.add("", "boiler,71.5")

	runUntilEmpty(readings, func(g *dataflow.Graph) {
		messages := queue.Read(g, "readings", readings, format.CSV[Reading]())
		bodies := dataflow.Map(messages, "bodies", func(m queue.Message[Reading]) Reading { return m.Body })
		file.WriteJSON(bodies, "out", "-")
	})
	// Output:
	// {"Sensor":"boiler","Celsius":71.5}
}

func ExampleWriteJSON() {
	type Alert struct{ Sensor, State string }
	target := &broker{} // stands in for a driver's target, such as p.MQTT.Topic("alerts")

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		alerts := dataflowtest.FromSlice(g, "alerts", []Alert{{"boiler", "hot"}})
		queue.WriteJSON(alerts, "publish", target, queue.Route(func(a Alert) string { return "alerts/" + a.Sensor }))
	})
	for _, m := range target.sent() {
		fmt.Println(m.Topic, string(m.Body))
	}
	// Output:
	// alerts/boiler {"Sensor":"boiler","State":"hot"}
}

func ExampleWrite() {
	target := &broker{}
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		queue.Write(dataflowtest.FromSlice(g, "commands", []string{"ON"}), "publish", target, format.Text())
	})
	fmt.Println(string(target.sent()[0].Body))
	// Output:
	// ON
}
