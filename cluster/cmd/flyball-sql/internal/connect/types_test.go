//go:build linux

package connect

import (
	"crypto/rand"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// The first three rows are also in testdata/peers.py.
const (
	zone    = `SET timezone = 'America/St_Johns';`
	columns = `id int, b boolean, small smallint, big bigint, r real, d double precision, price numeric(30,4),
		n numeric, s text, bytes bytea, u uuid, day date, clock timestamp, at timestamptz, span interval, doc jsonb,
		tags text[], prices numeric(6,2)[]`
	rows = `
	INSERT INTO want VALUES (1, true, -32768, 9223372036854775807, 0.5, 0.1, -12345678901234567890.1230,
		0.100000000000000000000000000000000000000010, e' Zürich, "a"\r\n\\ 😀', '\x00ff',
		'0b9c6d1e-6f5a-4c0e-9d55-3a1f2b7c8e90', '1969-12-31', '2026-03-08 02:30:00.123456', '2026-11-01 04:00:00.5+00',
		'1 mon -2 days 00:00:03.5', '{"a": [1.50, null, "\n"]}', '{"a,b",NULL,"NULL",""}', '{1.50,NULL}');
	INSERT INTO want (id) VALUES (2);
	INSERT INTO want (id, b, price, s, bytes, clock, doc, tags) VALUES (3, false, 0, '', '', '0001-01-01', '"x"', '{}');
	INSERT INTO want (id, big, r, d, n, s, day, clock, at) VALUES
		(4, -9223372036854775808, 'NaN', '-Infinity', 'NaN', '\.', '0044-03-15 BC', '20000-01-01', '1800-01-01'),
		(5, 0, 3.4e38, 5e-324, 1e40, 'NULL', '9999-12-31', '0044-03-15 12:00 BC', '1969-12-31 23:59:59.999999+00')`
)

// TestTypes passes rows of all types between each format and other programs. PostgreSQL compares their texts.
func TestTypes(t *testing.T) {
	t.Parallel()
	p, db := newPlace(t), pgserver.Database(t)
	psql := func(s ...string) string {
		return pgserver.SQL(t, db, strings.Split(p.expand(zone+"\x00"+strings.Join(s, "\x00")), "\x00")...)
	}
	const raw = `(FORMAT csv, QUOTE e'\x01', DELIMITER e'\x02')`
	psql(`CREATE TABLE want (`+columns+`, PRIMARY KEY (id)); CREATE TABLE got (way text, LIKE want)`, rows,
		`\copy want TO '$DIR/psql.csv' CSV HEADER`, `\copy (SELECT to_json(want) FROM want) TO '$DIR/psql.json' `+raw)

	k := newKafka(p)
	avro, peer, bucket := k.topic(), k.topic(), newBucket(p)
	both := map[string]string{
		"csv": `'file', path = '$DIR/csv/', format = 'csv'`,
		"german": `'file', path = '$DIR/german/', format = 'csv',
			delimiter = ';', decimal = ',', null = 'NULL', header = false`,
		"parquet": `'file', path = '$DIR/parquet/', format = 'parquet'`,
		"topic":   k.options(k.topic()),
		"avro":    k.options(avro) + k.avro(),
		"bucket":  bucket + `/csv', format = 'csv'`,
	}
	sinks := map[string]string{
		"json": `'file', path = '$DIR/out.json.gz'`, "lake": bucket + `/lake', format = 'parquet'`,
	}
	sources := map[string]string{
		"json": `'file', path = '$DIR/out-*.jsonl.gz'`, "lake": bucket + `/*.parquet'`,
		"psql": `'file', path = '$DIR/psql.json'`, "peer_arrow": `'file', path = '$DIR/arrow.parquet'`,
		"peer_avro": k.options(peer) + k.avro(),
	}
	maps.Copy(sinks, both)
	maps.Copy(sources, both)

	script := zone + `CREATE TABLE t (` + columns + `) WITH (connector = 'file', path = '$DIR/psql.csv');`
	for name, options := range sinks {
		script += fmt.Sprintf("CREATE TABLE %q WITH (connector = %s) AS TABLE t;\n", name, options)
	}
	p.must(p.run(script))
	p.python("PYARROW_PYTHON", "parquet", p.dir)
	p.python("CONFLUENT_PYTHON", "avro", k.brokers, k.registry.URL(), avro, peer)
	psql(`CREATE TABLE copied (LIKE want); CREATE TABLE docs (doc jsonb)`,
		`\copy copied FROM PROGRAM 'tail -qn +2 $DIR/csv/*' CSV`, `\copy docs FROM PROGRAM 'gzip -dc $DIR/out-*' `+raw,
		`INSERT INTO got SELECT 'copy', * FROM copied UNION ALL
			SELECT 'jsonb', r.* FROM docs, jsonb_populate_record(NULL::want, doc) r`)

	script = zone + fmt.Sprintf(`CREATE TABLE got (way text, %s)
		WITH (connector = 'postgres', url = '%s');`, columns, db)
	for name, options := range sources {
		script += fmt.Sprintf(`CREATE TABLE %q (%s) WITH (connector = %s, follow = false);
			INSERT INTO got SELECT '%[1]s', * FROM %[1]q;`, name, columns, options)
	}
	p.must(p.run(script))

	psql(`CREATE TABLE kept (LIKE want INCLUDING ALL); ALTER TABLE want REPLICA IDENTITY FULL`)
	p.must(p.start(zone + fmt.Sprintf(`CREATE TABLE want (%s, PRIMARY KEY (id))
		WITH (connector = 'postgres', url = '%s');
		CREATE TABLE kept WITH (connector = 'postgres', url = '%[2]s', key = 'id') AS TABLE want`, columns, db)))
	p.await(func() string { return psql(`SELECT count(*) FROM kept`) }, "5")

	p.equal(psql(`INSERT INTO got SELECT 'feed', * FROM kept`, `
		WITH w AS (SELECT ROW(way, want.*)::text FROM want, (SELECT DISTINCT way FROM got)
			WHERE id <= 3 OR way !~ 'peer'),
			g AS (SELECT got::text FROM got)
		SELECT 'lacks', * FROM (TABLE w EXCEPT ALL TABLE g)
			UNION ALL SELECT 'has', * FROM (TABLE g EXCEPT ALL TABLE w)`,
		`SELECT count(DISTINCT way) FROM got`), fmt.Sprint(len(sources)+3))
	p.must(p.stop())
	t.Run("other types of Parquet", func(t *testing.T) { testNested(&place{T: t, dir: p.dir}) })
}

func testNested(p *place) {
	const table = zone + `CREATE TABLE t (%s) WITH (connector = 'file', path = '$DIR/nested.parquet'); TABLE t`
	p.must(p.run(fmt.Sprintf(table, `doc jsonb, local timestamptz, huge numeric, whole int, span interval`)))
	p.equal(p.printed(), `doc='{"m": {"k": 1}, "list": [[1.50, null], []]}' local='2026-01-01 00:00:00-03:30' `+
		`huge=18446744073709551615 whole=3 span=00:01:30`)
	p.refuses(p.run(fmt.Sprintf(table, `huge bigint`)), "nested.parquet", `row 1: column "huge"`, "type bigint")
	p.refuses(p.run(fmt.Sprintf(table, `other bigint`)), `no column "other"`)
}

// storeClient returns a client of the first of the tests' stores.
func storeClient(p *place) *minio.Client {
	_, host, _ := strings.Cut(strings.Fields(p.env("OBJECT_STORES"))[0], "=http://")
	client, err := minio.New(host, &minio.Options{Creds: credentials.NewStaticV4("flyball", "flyball-secret", "")})
	p.must(err)
	return client
}

// newBucket returns the options of a table in a new bucket, up to the middle of the path.
func newBucket(p *place) string {
	client := storeClient(p)
	name := "sql-" + strings.ToLower(rand.Text())
	p.must(client.MakeBucket(p.Context(), name, minio.MakeBucketOptions{}))
	p.add("secret", "flyball-secret\n")
	return fmt.Sprintf(`'objects', endpoint = 'http://%s', access_key = 'flyball', secret_key = '@$DIR/secret',
		path = 's3://%s`, client.EndpointURL().Host, name)
}
