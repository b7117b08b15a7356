//go:build linux

package connect

import (
	"crypto/rand"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"

	servers "github.com/flyball-stream/flyball/test/kit/broker"
)

func TestMessageOptionsAreChecked(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	for _, connector := range []string{
		`'kafka', brokers = '127.0.0.1:1'`, `'nats', url = 'nats://127.0.0.1:1'`,
		`'mqtt', url = 'mqtt://127.0.0.1:1', at_least_once`,
	} {
		for options, want := range map[string]string{
			`time_column = 'a'`:                           "timestamptz or timestamp",
			`headers_column = 'n'`:                        "jsonb, json or text",
			`message_id_column = 'n'`:                     "of the type text",
			`topic_column = 'a', message_id_column = 'a'`: "give each its own column",
			`format = 'raw'`:                              "exactly one column",
		} {
			p.refuses(p.build(fmt.Sprintf(`CREATE TABLE t (a text, n int) WITH (connector = %s, %s); TABLE t`,
				connector, options)), want)
		}
	}
}

// TestBareValuesInQueues writes bare numbers, and reads them with all their parts.
func TestBareValuesInQueues(t *testing.T) {
	t.Parallel()
	for connector, makeQueue := range queueCases {
		t.Run(connector, func(t *testing.T) {
			t.Parallel()
			p, name := newPlace(t), "sql"+rand.Text()[:16]
			source, sink := makeQueue(p, name)
			p.add("in.csv", "v\n21.5\nwarm\n1\n")
			p.must(p.run(`CREATE TABLE f (v text) WITH (connector = 'file', path = '$DIR/in.csv');
				CREATE TABLE q WITH (connector = ` + sink + `, format = 'raw') AS TABLE f`))
			p.must(p.start(`CREATE TABLE q (origin text, at timestamptz, h jsonb NOT NULL, id text NOT NULL, v numeric)
				WITH (connector = ` + source + `, format = 'raw', topic_column = 'origin', time_column = 'at',
					headers_column = 'h', message_id_column = 'id', event_time = 'at', on_error = 'drop',
					deduplicate = '1 h', id_columns = 'id');
				SELECT origin, jsonb_typeof(h) AS h, sum(v) FROM q WHERE at > '2020-01-01' GROUP BY 1, 2`))
			p.await(p.printed, "origin="+name+" h=object sum=22.5")
		})
	}
}

// TestRetainedWithoutID reads a message of another publisher, which has no ID, and one that a sink has retained.
func TestRetainedWithoutID(t *testing.T) {
	t.Parallel()
	p, name, address := newPlace(t), "sql"+rand.Text(), servers.Shared(t, servers.Mosquitto)
	host, port, _ := strings.Cut(address, ":")
	p.must(exec.Command(servers.Program(p, servers.Mosquitto, "mosquitto_pub"),
		"-h", host, "-p", port, "-q", "1", "-r", "-t", name+"/a", "-m", "1").Run())
	options := fmt.Sprintf(`connector = 'mqtt', url = 'mqtt://%s', format = 'raw', topic = '%s`, address, name)
	p.add("in.csv", "v\ntrue\n")
	p.must(p.run(`CREATE TABLE f (v boolean) WITH (connector = 'file', path = '$DIR/in.csv');
		CREATE TABLE q WITH (` + options + `/b', retain = true) AS TABLE f`))

	script := func(more string) string {
		return `CREATE TABLE q (id text NOT NULL, v text) WITH (` + options + `/+', message_id_column = 'id',
			at_least_once` + more + `); SELECT v FROM q`
	}
	p.refuses(p.run(script("")), `column "id" has no value`)
	p = newPlace(t)
	p.must(p.start(script(`, on_error = 'drop'`)))
	p.await(p.printed, "v=true")
}

// TestClearedRetainedMessage has readings without a time of their own, and an empty message between them.
func TestClearedRetainedMessage(t *testing.T) {
	t.Parallel()
	p, name, address := newPlace(t), "sql"+rand.Text(), servers.Shared(t, servers.Mosquitto)
	host, port, _ := strings.Cut(address, ":")
	publish := func(args ...string) {
		args = append([]string{"-h", host, "-p", port, "-q", "1", "-r", "-t", name}, args...)
		p.must(exec.Command(servers.Program(p, servers.Mosquitto, "mosquitto_pub"), args...).Run())
	}
	publish("-m", "on")
	tokyo := time.Now().UTC().Add(9 * time.Hour)
	p.must(p.start(fmt.Sprintf(`SET timezone = 'Asia/Tokyo';
		CREATE TABLE q (at timestamp, v text) WITH (connector = 'mqtt', url = 'mqtt://%s', topic = '%s',
			format = 'raw', time_column = 'at', at_least_once);
		SELECT v, at BETWEEN '%s' AND '%s' AS recent FROM q`,
		address, name, tokyo.Format(time.DateTime), tokyo.Add(time.Hour).Format(time.DateTime))))
	p.await(p.printed, "v=on recent=true")
	publish("-n")
	publish("-m", "off")
	p.await(p.printed, "v=off recent=true", "v=on recent=true")
}

func TestPartsOfStreams(t *testing.T) {
	t.Parallel()
	p, name := newPlace(t), "sql"+rand.Text()
	js, options := newJetStream(p)
	_, err := js.CreateStream(p.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{name}})
	p.must(err)
	for _, m := range []*natsgo.Msg{
		{Subject: name, Data: []byte("[1, 2]\n")},
		{Subject: name, Header: natsgo.Header{"Nats-Msg-Id": {"x"}, "Unit": {"a", "b"}}},
	} {
		_, err := js.PublishMsg(p.Context(), m)
		p.must(err)
	}
	script := func(column, format string) string {
		return fmt.Sprintf(`CREATE TABLE t (id text, h jsonb, v %s) WITH (connector = %s, stream = '%s', follow = false,
				message_id_column = 'id', headers_column = 'h', format = '%s');
			SELECT id, coalesce(h->>'Unit', h::text) IN ('a,b', '{}') AS h, coalesce(v::text ~ '1.*2', v IS NULL) AS v,
				v IS NULL AS empty FROM t`, column, options, name, format)
	}
	p.refuses(p.run(script("jsonb", "json")), "set format = 'raw'")
	for _, column := range []string{"jsonb", "int[]"} {
		p = newPlace(t)
		p.must(p.run(script(column, "raw")))
		p.equal(p.printed(), "id=1 h=true v=true empty=false", "id=x h=true v=true empty=true")
	}
}

func TestPartsAndTombstonesOfTopics(t *testing.T) {
	t.Parallel()
	k := newKafka(newPlace(t))
	topic := k.topic()
	at := time.Now().Truncate(time.Millisecond)
	for _, r := range []*kgo.Record{
		{Key: []byte("a"), Value: []byte("21.5\n")},
		{Key: []byte("b"), Value: []byte("3"), Headers: []kgo.RecordHeader{{Key: "unit", Value: []byte("C\xff")}}},
		{Key: []byte("a")},
		{},
	} {
		r.Topic, r.Timestamp = topic, at
		k.must(k.client.ProduceSync(k.Context(), r).FirstErr())
	}
	const a, b = "k=a v=21.5 id=0-0 ok=true unit=false", "k=b v=3 id=0-1 ok=true unit=true"
	for key, want := range map[string][]string{"": {a, b}, "PRIMARY KEY": {b}} {
		p := newPlace(t)
		p.must(p.run(fmt.Sprintf(`CREATE TABLE t (k text %s, v numeric, id text, at timestamptz, origin text, h json)
			WITH (connector = %s, follow = false, format = 'raw', key_column = 'k', message_id_column = 'id',
				time_column = 'at', topic_column = 'origin', headers_column = 'h');
			SELECT k, v, id, at = '%s' AND origin = '%s' AS ok, coalesce(h->>'unit', '') = 'C%c' AS unit FROM t`,
			key, k.options(topic), at.Format(time.RFC3339Nano), topic, '\uFFFD')))
		p.equal(p.printed(), want...)
	}
}
