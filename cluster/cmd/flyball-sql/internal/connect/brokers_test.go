//go:build linux

package connect

import (
	"crypto/rand"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"

	servers "github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

func newJetStream(p *place) (js jetstream.JetStream, options string) {
	url := "nats://" + servers.Shared(p, servers.NATS)
	conn, err := natsgo.Connect(url)
	p.must(err)
	p.Cleanup(conn.Close)
	js, err = jetstream.New(conn)
	p.must(err)
	return js, fmt.Sprintf(`'nats', url = '%s'`, url)
}

// A queueCase makes a queue with a name. It returns the options of its source and of its sink.
type queueCase func(p *place, name string) (source, sink string)

var queueCases = map[string]queueCase{
	"nats": func(p *place, name string) (source, sink string) {
		js, options := newJetStream(p)
		s, err := js.CreateStream(p.Context(), jetstream.StreamConfig{
			Name: name, Subjects: []string{name}, Retention: jetstream.WorkQueuePolicy,
		})
		p.must(err)
		_, err = s.CreateConsumer(p.Context(), jetstream.ConsumerConfig{Durable: "c"})
		p.must(err)
		return fmt.Sprintf(`%s, stream = '%s', consumer = 'c'`, options, name),
			fmt.Sprintf(`%s, subject = '%s'`, options, name)
	},
	"rabbitmq": func(p *place, name string) (source, sink string) {
		url := "amqp://" + servers.Shared(p, servers.RabbitMQ)
		conn, err := amqp.Dial(url)
		p.must(err)
		defer conn.Close()
		channel, err := conn.Channel()
		p.must(err)
		_, err = channel.QueueDeclare(name, true, false, false, false, nil)
		p.must(err)
		options := fmt.Sprintf(`'rabbitmq', url = '%s'`, url)
		return fmt.Sprintf(`%s, queue = '%s'`, options, name), fmt.Sprintf(`%s, routing_key = '%s'`, options, name)
	},
	"mqtt": func(p *place, name string) (source, sink string) {
		address := servers.Shared(p, servers.Mosquitto)
		host, port, _ := strings.Cut(address, ":")
		subscribe := exec.Command(servers.Program(p, servers.Mosquitto, "mosquitto_sub"),
			"-h", host, "-p", port, "-V", "5", "-i", name, "-c", "-x", "3600", "-q", "1", "-t", name, "-E")
		p.must(subscribe.Run()) // the session keeps messages until the source subscribes
		options := fmt.Sprintf(`'mqtt', url = 'mqtt://%s', topic = '%s'`, address, name)
		return fmt.Sprintf(`%s, client_id = '%s'`, options, name), options
	},
	"redis": func(p *place, name string) (source, sink string) {
		options := fmt.Sprintf(`'redis', url = 'redis://%s', stream = '%s'`, servers.Shared(p, servers.Redis), name)
		return options, options
	},
}

// TestQueues writes each row of a file twice, under different message IDs, and reads it once by its column n.
func TestQueues(t *testing.T) {
	t.Parallel()
	for connector, makeQueue := range queueCases {
		t.Run(connector, func(t *testing.T) {
			t.Parallel()
			p, name := newPlace(t), "sql"+rand.Text()[:16]
			source, sink := makeQueue(p, name)
			p.add("in.csv", "n,city\n1,Lund\n2,Åre\n1,Lund\n2,Åre\n3,Lund\n")
			p.must(p.run(`CREATE TABLE f (n int, city text) WITH (connector = 'file', path = '$DIR/in.csv');
				CREATE TABLE q WITH (connector = ` + sink + `) AS TABLE f`))

			script := func(options string) string {
				return `CREATE TABLE q (n int, city text, origin text NOT NULL) WITH (connector = ` + source +
					`, topic_column = 'origin'` + options + `); SELECT origin, city, count(*) FROM q GROUP BY 1, 2`
			}
			p.refuses(p.build(script("")), "deduplicate = '1 h'", "at_least_once = true")
			p.must(p.start(script(`, deduplicate = '1 h', id_columns = 'n'`)))
			p.await(p.printed, "origin="+name+" city=Lund count=2", "origin="+name+" city=Åre count=1")
		})
	}
}

func TestJetStream(t *testing.T) {
	t.Parallel()
	p, name := newPlace(t), "sql"+rand.Text()
	js, options := newJetStream(p)
	stream, err := js.CreateStream(p.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{name + ".>"}})
	p.must(err)
	bucket, err := js.CreateKeyValue(p.Context(), jetstream.KeyValueConfig{Bucket: name})
	p.must(err)
	publish := func(subject, body string) {
		_, err := js.Publish(p.Context(), name+"."+subject, []byte(body))
		p.must(err)
	}
	put := func(sensor, body string) {
		_, err := bucket.PutString(p.Context(), name+".in."+sensor, body)
		p.must(err)
	}
	put("a", `{"room":"lab"}`)
	put("b", `{"room":"hall"}`)
	publish("in.a", `{"value":1}`)
	publish("in.b", `{"value":95}`)
	publish("in.a", `{`)

	script := fmt.Sprintf(`CREATE TABLE readings (sensor text, value int) WITH (connector = %[1]s, stream = '%[2]s',
			subject = '%[2]s.in.*', topic_column = 'sensor', on_error = 'drop');
		CREATE TABLE rooms (sensor text PRIMARY KEY, room text) WITH (connector = %[1]s, bucket = '%[2]s');
		CREATE TABLE alerts WITH (connector = %[1]s, subject = '%[2]s.alerts')
			AS SELECT value FROM readings WHERE value > 90;
		SELECT room, sum(value) FROM readings JOIN rooms USING (sensor) GROUP BY 1`, options, name)
	p.must(p.start(script))
	p.await(p.printed, "room=hall sum=95", "room=lab sum=1")
	p.must(p.stop())

	publish("in.a", `{"value":2}`)
	p.must(bucket.Delete(p.Context(), name+".in.b"))
	put("a", `{"room":"office"}`)
	p.must(p.start(script))
	p.await(p.printed, "room=office sum=3")
	p.must(wait.Until(nil, func() (bool, any) {
		m, err := stream.GetLastMsgForSubject(p.Context(), name+".alerts")
		return err == nil && strings.ReplaceAll(string(m.Data), " ", "") == `{"value":95}`, err
	}))
	p.must(p.stop())

	// The rows of a bucket are there for all readings, whenever they were stored.
	p = newPlace(t)
	p.add("in.csv", "sensor,at\n"+name+".in.a,2020-01-01\n")
	p.must(p.start(fmt.Sprintf(`CREATE TABLE r (sensor text, at timestamptz)
			WITH (connector = 'file', path = '$DIR/in.csv');
		CREATE TABLE rooms (sensor text PRIMARY KEY, room text) WITH (connector = %s, bucket = '%s');
		SELECT room FROM r LEFT JOIN as_of(rooms, r.at) x USING (sensor)`, options, name)))
	p.await(p.printed, "room=office")

	p.refuses(p.build(`CREATE TABLE t (n int PRIMARY KEY) WITH (connector = `+options+`, bucket = 'b'); TABLE t`),
		"PRIMARY KEY of one column of the type text")
}
