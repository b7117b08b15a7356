//go:build linux

package connect

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A broker is the tests' Kafka, with a registry in memory.
type broker struct {
	*place
	brokers  string
	client   *kgo.Client
	registry *srfake.Registry
}

func newKafka(p *place) *broker {
	k := &broker{place: p, brokers: p.env("KAFKA_BROKERS"), registry: srfake.New()}
	k.client = k.connect()
	p.Cleanup(k.registry.Close)
	return k
}

func (k *broker) connect(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(listOf(k.brokers)...), kgo.UnknownTopicRetries(-1),
		kgo.MetadataMinAge(50*time.Millisecond))...)
	k.must(err)
	k.Cleanup(client.Close)
	return client
}

func (k *broker) topic() string {
	name, admin := "sql-"+rand.Text(), kadm.NewClient(k.client)
	_, err := admin.CreateTopic(k.Context(), 1, -1, nil, name)
	k.must(err)
	k.Cleanup(func() { admin.DeleteTopic(context.Background(), name) })
	k.eventually(func() error {
		ends, err := admin.ListEndOffsets(k.Context(), name)
		return errors.Join(err, ends.Error())
	})
	return name
}

// eventually waits for a change of metadata to reach the broker.
func (k *broker) eventually(try func() error) {
	k.must(wait.Until(nil, func() (bool, any) {
		err := try()
		return err == nil, err
	}))
}

func (k *broker) options(topic string) string {
	return fmt.Sprintf(`'kafka', brokers = '%s', topic = '%s'`, k.brokers, topic)
}

func (k *broker) avro() string { return `, registry = '` + k.registry.URL() + `'` }

// produce writes pairs of a key and a value. An empty value is a tombstone.
func (k *broker) produce(topic string, pairs ...string) {
	for pair := range slices.Chunk(pairs, 2) {
		r := &kgo.Record{Topic: topic, Key: []byte(pair[0]), Value: append([]byte(nil), pair[1]...)}
		k.must(k.client.ProduceSync(k.Context(), r).FirstErr())
	}
}

// compacted returns a function that returns the latest committed record of each key.
func (k *broker) compacted(topic string) func() string {
	client := k.connect(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	latest := map[string]string{}
	return func() string {
		ctx, cancel := context.WithTimeout(k.Context(), 50*time.Millisecond)
		defer cancel()
		for _, r := range client.PollFetches(ctx).Records() {
			latest[string(r.Key)] = fmt.Sprintf("%s %s", r.Key, r.Value)
			if r.Value == nil {
				delete(latest, string(r.Key))
			}
		}
		return strings.Join(slices.Sorted(maps.Values(latest)), "\n")
	}
}

func TestKeyedTopics(t *testing.T) {
	t.Parallel()
	k := newKafka(newPlace(t))
	in, out, avro, events := k.topic(), k.topic(), k.topic(), k.topic()
	script := func(sum, more string) string {
		return fmt.Sprintf(`CREATE TABLE t (id int PRIMARY KEY, city text, n int) WITH (connector = %s);
			CREATE TABLE sums WITH (connector = %s, key = 'city' %s) AS SELECT city, sum(%s) FROM t GROUP BY 1;
			CREATE TABLE copy WITH (connector = %s, key = 'id, city') AS TABLE t;
			CREATE TABLE back (id int, city text, PRIMARY KEY (city, id)) WITH (connector = %[5]s);
			CREATE TABLE events WITH (connector = %s, key = 'id', changes = 'debezium')
				AS SELECT id FROM t WHERE id < 2;
			TABLE back`, k.options(in), k.options(out), more, sum, k.options(avro)+k.avro(), k.options(events))
	}
	sums := k.compacted(out)
	k.produce(in, `1`, `{"id":1,"city":"a","n":1}`, `2`, `{"id":2,"city":"b","n":2}`, `3`, `{"id":3,"city":"b","n":3}`)
	k.must(k.start(script("n", "")))
	k.await(sums, `{"city":"a"} {"city":"a","sum":1}`, `{"city":"b"} {"city":"b","sum":5}`)
	k.must(k.stop())

	k.produce(in, `1`, ``, `{"ID": 2}`, ``)
	k.must(k.start(script("n", "")))
	k.await(sums, `{"city":"b"} {"city":"b","sum":3}`)
	k.await(k.printed, `id=3 city=b`)
	k.await(k.compacted(events), `{"id":1} {"before":{"id": 1},"after":null,"op":"d"}`)
	k.must(k.stop())

	renamed := strings.NewReplacer("'city'", "'town'", "city, sum", "city AS town, sum").Replace(script("n", ""))
	k.refuses(k.start(renamed), "no tombstones")
	k.refuses(k.start(script("-n", "")), "no tombstones", "others = 'keep'")
	k.must(k.start(script("-n", ", others = 'keep'")))
	k.await(sums, `{"city":"b"} {"city":"b","sum":-3}`)
}

// TestSecureTopic reads from a time on, with TLS and SASL, and then meets a bad record.
func TestSecureTopic(t *testing.T) {
	t.Parallel()
	k := newKafka(newPlace(t))
	topic, open := k.topic(), netip.MustParseAddrPort(listOf(k.brokers)[0])
	secure := netip.AddrPortFrom(open.Addr(), open.Port()+3).String()
	conn, err := tls.Dial("tcp", secure, &tls.Config{InsecureSkipVerify: true}) // to learn its certificate
	k.must(err)
	defer conn.Close()
	certificate := conn.ConnectionState().PeerCertificates[0]
	k.add("ca", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw})))
	k.add("password", "alice")
	_, err = kadm.NewClient(k.client).CreateACLs(k.Context(), kadm.NewACLs().Allow("User:alice").Topics(topic).
		Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral))
	k.must(err)
	k.topic() // once the broker knows it, it knows the ACL

	old := &kgo.Record{Topic: topic, Value: []byte(`{"n":1}`), Timestamp: time.Unix(1e9, 0)}
	k.must(k.client.ProduceSync(k.Context(), old).FirstErr())
	k.produce(topic, ``, `{"n":2}`)
	k.must(k.start(fmt.Sprintf(`CREATE TABLE t (n int) WITH (connector = 'kafka', brokers = '%s', topic = '%s',
		tls_ca = '$DIR/ca', user = 'alice', password = '@$DIR/password', mechanism = 'SCRAM-SHA-256',
		start = '2020-01-01'); TABLE t`, secure, topic)))
	k.await(k.printed, "n=2")
	k.produce(topic, ``, `{"n":2.5}`)
	k.refuses(k.job.Wait(), topic+"/0", "offset 2", `column "n"`, "type integer")
}

// TestDebezium reads the records of Debezium for the statements of table.sql, in three ways.
func TestDebezium(t *testing.T) {
	t.Parallel()
	k := newKafka(newPlace(t))
	linesOf := func(name string) []string {
		text, err := os.ReadFile("../../../../../dataflow/kafka/testdata/debezium/" + name)
		k.must(err)
		return slices.Collect(strings.Lines(string(text)))
	}
	for i, schema := range linesOf("schemas.jsonl") {
		k.registry.SeedSchema(fmt.Sprint("s", i), 1, i+1, sr.Schema{Schema: schema})
	}
	inJSON, inAvro := k.topic(), k.topic()
	for i, line := range linesOf("json.jsonl")[:6] { // the last is of another table
		var j struct{ Key, Value json.RawMessage }
		var a struct{ Key, Value []byte }
		k.must(errors.Join(json.Unmarshal([]byte(line), &j), json.Unmarshal([]byte(linesOf("avro.jsonl")[i]), &a)))
		k.add("events", string(j.Value)+"\n")
		k.produce(inJSON, string(j.Key), strings.TrimPrefix(string(j.Value), "null"))
		k.produce(inAvro, string(a.Key), string(a.Value))
	}
	for _, options := range []string{`'file', path = '$DIR/events'`, k.options(inJSON), k.options(inAvro) + k.avro()} {
		p := &place{T: t, dir: k.dir}
		p.must(p.run(`CREATE TABLE t (id bigint PRIMARY KEY, name text NOT NULL, ratio float8,
			price numeric, debt numeric,
			whole int, free numeric, prices numeric[], days date[], at3 timestamp, zoned timestamptz, until timestamp,
			last date, span interval, doc jsonb, picture bytea, bio text, scan bytea, counts int[])
			WITH (connector = ` + options + `, format = 'debezium', follow = false);
			SELECT concat_ws('|', id, name, ratio, price, debt, whole, free, prices, days, at3,
				zoned, until, last, span,
				doc, picture, length(bio), length(scan), cardinality(counts)) AS r FROM t`))
		p.equal(p.printed(), `r='1|Zürich|0.1|12.50|-12345678901234567890.1234|1200|3.14159|{1.50,NULL,-0.05}|`+
			`{1969-12-31,2026-03-04}|1969-12-31 23:59:59.123|2026-03-04 16:05:06.123456+00|9999-12-31 23:59:59|`+
			`0001-01-01|26:03:04.5|{"city": "Lund"}|\x00ff|5|1|1'`, `r=2|large|-0.01|2100|2100|600`)
	}
}
