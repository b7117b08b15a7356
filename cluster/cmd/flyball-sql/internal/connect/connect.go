// Package connect has the connectors of flyball-sql. They turn the options of a table into a source or sink of the
// packages below dataflow. None reads a secret or does I/O while the graph is built; [Infer] does both before.
package connect

import (
	"io"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

type (
	row    = connector.Row
	update = dataflow.Update[row, row]
)

// All returns the connectors for one graph, by their names.
func All(stdout io.Writer) map[string]connector.Connector {
	return map[string]connector.Connector{
		"discard": discard{}, "file": files{}, "http": webhooks{}, "kafka": topics{}, "objects": buckets{},
		"postgres": &databases{}, "print": &printer{out: stdout}, "serve": server{},
		"mqtt": mqttTopics{}, "nats": jetStreams{}, "rabbitmq": rabbitQueues{}, "redis": redisStreams{},
		"mysql":  driver{name: "mysql", example: "USER@tcp(HOST:PORT)/DATABASE"},
		"sqlite": driver{name: "sqlite", example: "results.db"},
	}
}

// appendOnly is part of a connector that cannot replace rows.
type appendOnly struct{}

func (appendOnly) Upsert(_ dataflow.Table[row, row], t *connector.Table, _ ...dataflow.Option) error {
	return t.Options.Fail("connector", "'%s' cannot replace the row of a key; remove the key, and if the rows update, "+
		"set changes = 'weights' or 'debezium'", t.Options.Text("connector"))
}

// writeOnly is part of a connector without sources.
type writeOnly struct{}

func (writeOnly) Read(_ *dataflow.Graph, t *connector.Table) (connector.Source, error) {
	return connector.Source{}, refuseRead(t.Options)
}

func (writeOnly) share(t *connector.Table) ([]string, error) { return nil, refuseRead(t.Options) }

func refuseRead(o *connector.Options) error {
	return o.Fail("connector", "a table of '%s' cannot be read; read a view with its query", o.Text("connector"))
}

func readOptions(t *connector.Table) []dataflow.ReadOption[row] {
	return connector.ReadOptions(t, func(r row) row { return r })
}

// sinkOptions returns the options of a sink's step and its policy, as the type O that the sink takes.
func sinkOptions[O any](t *connector.Table, opts []dataflow.Option) (all []O) {
	if t.Drops {
		all = append(all, any(dataflow.OnRefused(dataflow.Drop)).(O))
	}
	for _, o := range opts {
		all = append(all, any(o).(O))
	}
	return all
}

// writesEarly returns a boolean option with which a sink shows rows before their commit. If it is true, the script is
// only at least once.
func writesEarly(g *dataflow.Graph, t *connector.Table, option string) bool {
	if !t.Options.Bool(option, false) {
		return false
	}
	connector.AllowDuplicates(g)
	if len(t.Key) > 0 || t.Changes != "" {
		g.Warn(t.Step, "with "+option+", a change that is written just before a failure is never retracted, so "+
			"readers may keep a wrong row; remove the option if they need exact results")
	}
	return true
}

// checkReorder refuses an option that reads the parts of a file at the same time, if their order decides the rows.
func checkReorder(t *connector.Table, option string) {
	if len(t.Key) > 0 && t.EventTime == nil {
		t.Options.Fail(option, "the rows of a key would lose their order; remove the option, or add event_time")
	}
}

// literal returns an option that one might take for a secret, but that is not read from a place.
func literal(o *connector.Options, name string) string {
	text := o.Text(name)
	if isPlace(text) {
		o.Fail(name, "only secrets are read from 'env:NAME' or '@FILE'; write the value itself")
	}
	return text
}

// isPlace reports whether a text has the form of a secret's place.
func isPlace(text string) bool {
	return strings.HasPrefix(text, "env:") || strings.HasPrefix(text, "@")
}

func listOf(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }
