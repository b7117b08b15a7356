package connect

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/brokers/mqtt"
	"github.com/flyball-stream/flyball/dataflow/brokers/rabbitmq"
	"github.com/flyball-stream/flyball/dataflow/brokers/redis"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

// rabbitQueues is the connector 'rabbitmq'.
type rabbitQueues struct{ appendOnly }

func rabbitServer(o *connector.Options) rabbitmq.Server {
	o.Required("url", "amqp://localhost")
	return connectionOf[rabbitmq.Server](o)
}

func (rabbitQueues) Read(g *dataflow.Graph, t *connector.Table) (connector.Source, error) {
	o := t.Options
	return readQueue(g, t, rabbitServer(o).Queue(cmp.Or(o.Text("queue"), t.Name)), false)
}

func (rabbitQueues) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	o := t.Options
	to := rabbitServer(o).Exchange(o.Text("exchange"), cmp.Or(o.Text("routing_key"), t.Name))
	return writeQueue(rows, t, to, opts)
}

// mqttTopics is the connector 'mqtt'.
type mqttTopics struct{ appendOnly }

func mqttServer(o *connector.Options) mqtt.Server {
	o.Required("url", "mqtt://localhost")
	return connectionOf[mqtt.Server](o)
}

func (mqttTopics) Read(g *dataflow.Graph, t *connector.Table) (connector.Source, error) {
	o := t.Options
	from := mqttServer(o).Topics(filtersOf(cmp.Or(o.Text("topic"), t.Name))...)
	return readQueue(g, t, from.Unsubscribe(filtersOf(o.Text("unsubscribe"))...), true)
}

// share gives a query its own session, which gets copies of the messages. A shared subscription would divide them
// among its sessions. EMQX also takes the prefix $queue/ for one.
func (mqttTopics) share(t *connector.Table) ([]string, error) {
	for _, filter := range filtersOf(cmp.Or(t.Options.Text("topic"), t.Name)) {
		if first, _, _ := strings.Cut(filter, "/"); first == "$share" || first == "$queue" {
			return nil, fmt.Errorf("it would take messages of the job's subscription with %s; declare the topic in the "+
				"query, with another name and without that prefix", first)
		}
	}
	return []string{"client_id"}, nil
}

func (mqttTopics) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	o := t.Options
	to := mqttServer(o).Topic(cmp.Or(o.Text("topic"), t.Name))
	if o.Bool("retain", false) {
		to = to.Retain()
	}
	return writeQueue(rows, t, to, opts)
}

// filtersOf splits a list only at commas, because topics of MQTT may have spaces.
func filtersOf(list string) (filters []string) {
	for filter := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		filters = append(filters, strings.TrimSpace(filter))
	}
	return filters
}

// redisStreams is the connector 'redis'.
type redisStreams struct{ appendOnly }

func redisStream(t *connector.Table) redis.Stream {
	o := t.Options
	o.Required("url", "redis://localhost")
	s := connectionOf[redis.Server](o).Stream(cmp.Or(o.Text("stream"), t.Name))
	if field := o.Text("field"); field != "" {
		s = s.Field(field)
	}
	return s
}

func (redisStreams) Read(g *dataflow.Graph, t *connector.Table) (connector.Source, error) {
	from := redisStream(t)
	if group := t.Options.Text("group"); group != "" {
		from = from.Group(group)
	}
	return readQueue(g, t, from, false)
}

// share gives a query its own consumer group.
func (redisStreams) share(*connector.Table) ([]string, error) { return []string{"group"}, nil }

func (redisStreams) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	to := redisStream(t)
	if n := t.Options.Count("max_len"); n > 0 {
		to = to.MaxLen(int64(n))
	}
	return writeQueue(rows, t, to, opts)
}
