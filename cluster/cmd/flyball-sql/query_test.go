//go:build linux

package main

import (
	"crypto/rand"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/flyball-stream/flyball/test/kit/broker"
)

// jobQueues make a queue with a name. They return the options of a job's source, and of a sink that writes to it.
var jobQueues = map[string]func(t *testing.T, name string) (source, sink string){
	"mqtt": func(t *testing.T, name string) (source, sink string) {
		address := broker.Shared(t, broker.Mosquitto)
		host, port, _ := strings.Cut(address, ":")
		must(t, exec.Command(broker.Program(t, broker.Mosquitto, "mosquitto_sub"), // it makes the job's session
			"-h", host, "-p", port, "-V", "5", "-i", name, "-c", "-x", "3600", "-q", "1", "-t", name, "-E").Run())
		sink = fmt.Sprintf("url = 'mqtt://%s', topic = '%s'", address, name)
		return sink + ", client_id = '" + name + "'", sink
	},
	"redis": func(t *testing.T, name string) (source, sink string) {
		sink = fmt.Sprintf("url = 'redis://%s', stream = '%s'", broker.Shared(t, broker.Redis), name)
		return sink + ", group = 'job'", sink
	},
	"rabbitmq": func(t *testing.T, name string) (source, sink string) {
		url := "amqp://" + broker.Shared(t, broker.RabbitMQ)
		conn, err := amqp.Dial(url)
		must(t, err)
		defer conn.Close()
		channel, err := conn.Channel()
		must(t, err)
		_, err = channel.QueueDeclare(name, true, false, false, false, nil)
		must(t, err)
		return fmt.Sprintf("url = '%s', queue = '%s'", url, name), fmt.Sprintf("url = '%s', routing_key = '%s'", url, name)
	},
	"nats": func(t *testing.T, name string) (source, sink string) {
		url := "nats://" + broker.Shared(t, broker.NATS)
		conn, err := natsgo.Connect(url)
		must(t, err)
		defer conn.Close()
		js, err := jetstream.New(conn)
		must(t, err)
		s, err := js.CreateStream(t.Context(), jetstream.StreamConfig{
			Name: name, Subjects: []string{name}, Retention: jetstream.WorkQueuePolicy,
		})
		must(t, err)
		_, err = s.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "job"})
		must(t, err)
		return fmt.Sprintf("url = '%s', stream = '%s', consumer = 'job'", url, name),
			fmt.Sprintf("url = '%s', subject = '%s'", url, name)
	},
}

// A job gets all messages that were sent before and during a plan and a query.
func TestQueryLeavesMessagesToJob(t *testing.T) {
	t.Parallel()
	for connector, makeQueue := range jobQueues {
		t.Run(connector, func(t *testing.T) {
			t.Parallel()
			u := newUser(t)
			source, sink := makeQueue(t, "query"+rand.Text()[:16])
			u.write("job.sql", fmt.Sprintf(`CREATE TABLE q (n int) WITH (connector = '%s', %s, at_least_once = true);
				CREATE TABLE seen WITH (connector = 'file', path = 'out/seen.csv') AS TABLE q`, connector, source))
			var sent []string
			send := func() {
				sent = append(sent, fmt.Sprint(100+len(sent)))
				u.write("send.sql", fmt.Sprintf("CREATE TABLE q WITH (connector = '%s', %s) AS SELECT %s AS n",
					connector, sink, sent[len(sent)-1]))
				u.run(0, "run send.sql")
			}
			send()
			u.run(0, "plan job.sql")

			const query = "run job.sql -interval 100ms -c 'TABLE q'"
			if connector == "rabbitmq" || connector == "nats" {
				u.run(1, query, "job.sql:1:1: a query cannot read q", "tap")
			} else {
				p := u.start(query)
				p.await(func() string { // a new session of MQTT gets only later messages
					if strings.Contains(p.said(), "n=1") {
						return ""
					}
					send()
					return "the query has printed no row"
				})
				p.stop()
			}
			send()
			u.start("run job.sql -state state -interval 100ms").awaitRows("seen", sent...)
		})
	}
}
