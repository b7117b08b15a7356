//go:build linux

package connect

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/test/kit/port"
)

func TestConnectionOf(t *testing.T) {
	o := &connector.Options{}
	for name, value := range map[string]string{
		"brokers": "a:1, b:2", "password": "iam:aws", "mechanism": "PLAIN", "tls": "on", "tls_ca": "a", "token_ca": "b",
		"extensions": "logicalCluster=c,identityPoolId=d", "rack": "e", "repeat_from": "5000000000", "scopes": "f g",
	} {
		o.List = append(o.List, connector.Option{Name: name, Value: value})
	}
	want := kafka.Cluster{
		Brokers: []string{"a:1", "b:2"}, Password: "iam:aws", Mechanism: "plain", TLS: true, CA: "a", TokenCA: "b",
		Extensions: []string{"logicalCluster=c", "identityPoolId=d"}, Rack: "e", RepeatFrom: 5e9,
		Scopes: []string{"f", "g"},
	}
	if got := connectionOf[kafka.Cluster](o); !reflect.DeepEqual(got, want) || o.CheckSecrets() != nil {
		t.Errorf("got %#v and %v, want %#v", got, o.Err(), want)
	}
}

// TestTopicOptions reads topics by a pattern with a token of OAuth, and writes with and without transactions.
func TestTopicOptions(t *testing.T) {
	t.Parallel()
	k := newKafka(newPlace(t))
	issuer := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		encode := base64.RawURLEncoding.EncodeToString
		claims := fmt.Appendf(nil, `{"sub":"sql","exp":%d}`, time.Now().Add(time.Hour).Unix())
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":"%s.%s."}`, encode([]byte(`{"alg":"none"}`)), encode(claims))
	}))
	t.Cleanup(issuer.Close)
	k.add("ca", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: issuer.Certificate().Raw})))
	k.add("password", "p")
	first, second, open := k.topic(), k.topic(), netip.MustParseAddrPort(listOf(k.brokers)[0])
	_, err := kadm.NewClient(k.client).CreateACLs(k.Context(), kadm.NewACLs().Allow("User:sql").Topics(first, second).
		Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral))
	k.must(err)
	plain, exact := k.topic(), k.topic()
	k.produce(first, ``, `{"n":1}`)
	k.produce(second, ``, `{"n":2}`)

	script := fmt.Sprintf(`CREATE TABLE t (n int) WITH (connector = 'kafka', brokers = '%s', topic = '^%s|%s',
			mechanism = 'oauthbearer', token_url = '%s', token_ca = '$DIR/ca', user = 'u', password = '@$DIR/password',
			extensions = 'logicalCluster=a', rack = 'r', uncommitted, follow = false);
		CREATE TABLE plain WITH (connector = %s, partition_by = 'n', at_least_once) AS TABLE t;
		CREATE TABLE exact WITH (connector = %s, partition_by = 'n', heal = 1000000, commit_at_checkpoints) AS TABLE t`,
		netip.AddrPortFrom(open.Addr(), open.Port()+2), first, second, issuer.URL, k.options(plain), k.options(exact))
	g, err := k.flow(script).Build(&struct{}{})
	k.must(err)
	k.equal(g.Guarantee, "at-least-once")
	k.must(k.run(script))
	for _, topic := range []string{plain, exact} {
		client, sum := k.connect(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted())), 0
		for sum < 3 {
			for _, r := range client.PollFetches(k.Context()).Records() {
				sum += map[string]int{`{"n":1}`: 1, `{"n":2}`: 2}[string(r.Value)]
				k.equal(fmt.Sprint("transactional: ", r.Attrs.IsTransactional()),
					fmt.Sprint("transactional: ", topic == exact))
			}
		}
	}
}

func TestMaxMessageBytes(t *testing.T) {
	t.Parallel()
	k := newKafka(newPlace(t))
	sink := `CREATE TABLE t WITH (connector = ` + k.options(k.topic()) + `, max_message_bytes = 20000) AS SELECT `
	k.must(k.run(sink + `repeat('x', 10000) AS s`))
	k.refuses(k.run(sink+`repeat('x', 30000) AS s`), "20000")
}

// TestProtobuf reads the records of Confluent's serializer, with a tombstone.
func TestProtobuf(t *testing.T) {
	t.Parallel()
	k := newKafka(newPlace(t))
	topic := k.topic()
	k.python("CONFLUENT_PYTHON", "protobuf", k.brokers, k.registry.URL(), topic)
	k.must(k.run(`CREATE TABLE t (order_id bigint PRIMARY KEY, big numeric, ratio float8, raw bytea, parts bytea[],
			at timestamptz, span interval, state text, note text, total jsonb)
		WITH (connector = ` + k.options(topic) + k.avro() + `, format = 'protobuf', follow = false); TABLE t`))
	k.equal(k.printed(),
		`order_id=0 big=0 ratio=0 raw=\x parts={} at=NULL span=NULL state=NEW note=NULL total=NULL`,
		`order_id=1 big=18446744073709551615 ratio=-Infinity raw=\x00ff parts='{"\\x61"}' `+
			`at='1970-01-02 00:00:00.5+00' span=-00:01:30.5 state=PAID note=Zürich `+
			`total='{"nanos": 0, "units": "12", "currency_code": "SEK"}'`)
}

// TestObjectOptions writes directories by day, and follows them by their dates, past a damaged object.
func TestObjectOptions(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	options, client := newBucket(p), storeClient(p)
	bucket := filepath.Base(options)
	p.add("in.csv", "n,at\n1,2026-03-01 10:00\n2,2026-03-02 10:00\n")
	p.must(p.run(`CREATE TABLE t (n int, at timestamp)
			WITH (connector = 'file', path = '$DIR/in.csv', event_time = 'at');
		CREATE TABLE days WITH (connector = ` + options + `/', format = 'parquet', partition_time = '1 day',
			time_names = 'dt', mark_success) AS TABLE t;
		CREATE TABLE undated WITH (connector = ` + options + `/other/', format = 'parquet') AS TABLE t`))
	_, err := client.StatObject(p.Context(), bucket, "dt=2026-03-02/_SUCCESS", minio.StatObjectOptions{})
	p.must(err)
	_, err = client.PutObject(p.Context(), bucket, "dt=2026-03-01/a", strings.NewReader("x"), 1,
		minio.PutObjectOptions{})
	p.must(err)

	source := `CREATE TABLE t (n int) WITH (connector = ` + options + `/', format = 'parquet', follow, poll = '100 ms',
		by_date = 'dt=2006-01-02/', lateness = '1 h', row_groups, skip_unreadable = %v); TABLE t`
	p.must(p.start(fmt.Sprintf(source, true)))
	p.await(p.printed, "n=1", "n=2")
	p.must(p.stop())
	p.refuses(p.run(fmt.Sprintf(source, false)), "dt=2026-03-01/a")
}

func TestFileOptions(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.add("in.json", strings.Repeat(`{"n":1}`+"\n", 1000))
	const source = `CREATE TABLE t (n int) WITH (connector = 'file', path = '$DIR/%s', %s);`
	p.refuses(p.run(fmt.Sprintf(source, "in.json", `compression = 'gzip'`)+`TABLE t`), "gzip")
	p.must(p.run(fmt.Sprintf(source, "in.json", `splits = 1000, compression = 'none', local`) +
		`CREATE TABLE u WITH (connector = 'file', path = '$DIR/out/u.parquet', local) AS TABLE t`))
	p.add("out/damaged.parquet", "x")
	p.must(p.run(fmt.Sprintf(source, "out/*.parquet", `skip_unreadable, all_files, row_groups`) +
		`SELECT sum(n) FROM t`))
	p.equal(p.printed(), "sum=1000")
}

// TestHTTPOptions takes a webhook of Stripe. The receiver answers each of its rows with the status in it.
func TestHTTPOptions(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var status int
		fmt.Sscanf(string(body), `{"status":%d}`, &status)
		fmt.Fprintln(p, status, r.Header.Get("X-Tenant"), r.Header.Get("Content-Type"))
		w.WriteHeader(status)
	}))
	t.Cleanup(receiver.Close)
	address := port.Reserve(t)
	p.add("secret", "s")
	p.must(p.start(fmt.Sprintf(`
		CREATE TABLE t (status int) WITH (connector = 'http', address = '%s', sender = 'stripe',
			secret = '@$DIR/secret', status = 204, max_age = '2 h', remember = '0');
		CREATE TABLE u WITH (connector = 'http', url = '%s', header."X-Tenant" = 'a', batch_lines = 1, concurrency = 1,
			rate_limit = 100, accept_on = '409', refuse_on = '404, 410', dead_letters = '$DIR/dead') AS TABLE t`,
		address, receiver.URL)))

	for _, status := range []int{409, 410, 200} {
		body, at := fmt.Sprintf(`{"id":"same","status":%d}`, status), time.Now().Add(-time.Hour).Unix()
		mac := hmac.New(sha256.New, []byte("s"))
		fmt.Fprintf(mac, "%d.%s", at, body)
		p.await(func() string {
			q, _ := http.NewRequest("POST", "http://"+address, strings.NewReader(body))
			q.Header.Set("Stripe-Signature", fmt.Sprintf("t=%d,v1=%x", at, mac.Sum(nil)))
			answer, err := http.DefaultClient.Do(q)
			if err != nil {
				return err.Error()
			}
			defer answer.Body.Close()
			return answer.Status
		}, "204 No Content")
	}
	p.await(p.printed, "200 a application/x-ndjson", "409 a application/x-ndjson", "410 a application/x-ndjson")
	p.await(func() string {
		letters, _ := filepath.Glob(p.expand("$DIR/dead/*.json"))
		return fmt.Sprint(len(letters))
	}, "1")
}
