//go:build linux

package connect

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// A keyedSource gets each row of the table t in PostgreSQL, as JSON.
type keyedSource struct {
	options string
	add     func(id int, row string)
	lose    func() // makes rows unreadable; it may be nil
}

func keyedFile(p *place, options string) keyedSource {
	return keyedSource{
		options: `'file', path = '$DIR/t.json', follow` + options,
		add:     func(_ int, row string) { p.add("t.json", row+"\n") },
		lose:    func() { p.must(os.Remove(filepath.Join(p.dir, "t.json"))) },
	}
}

var keyedSources = map[string]func(*place) keyedSource{
	"postgres": func(*place) keyedSource {
		return keyedSource{options: `'postgres', url = '@$DIR/url'`, add: func(int, string) {}}
	},
	"file": func(p *place) keyedSource { return keyedFile(p, "") },
	"file with event time": func(p *place) keyedSource {
		long.Only(p.T)
		return keyedFile(p, ", event_time = 'at'")
	},
	"file that has ended": func(p *place) keyedSource {
		long.Only(p.T)
		s := keyedFile(p, "")
		s.options = `'file', path = '$DIR/t.json', event_time = 'at'`
		return s
	},
	"kafka": func(p *place) keyedSource {
		k := newKafka(p)
		topic := k.topic()
		return keyedSource{
			options: k.options(topic),
			add:     func(id int, row string) { k.produce(topic, fmt.Sprint(id), row) },
			lose: func() {
				var first kadm.Offsets
				first.AddOffset(topic, 0, 1, -1)
				_, err := kadm.NewClient(k.client).DeleteRecords(p.Context(), first)
				p.must(err)
			},
		}
	},
}

// A table with a key is read again when its columns change, unless its rows are gone.
func TestChangedColumnsAreReadAgain(t *testing.T) {
	versions := []struct{ columns, sum string }{
		{"a int", "a"}, {"a int, b int", "a + b"}, {"b int", "b"}, {"a int", "a"}, {"a bigint", "a"},
	}
	for name, open := range keyedSources {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			source, db := open(p), pgserver.Database(t)
			psql := func(s string) string { return pgserver.SQL(t, db, s) }
			p.add("url", db)
			psql(`CREATE TABLE t (id int PRIMARY KEY, at timestamptz DEFAULT now(), shop int, a int, b int);
				CREATE TABLE shops (shop int PRIMARY KEY); INSERT INTO shops VALUES (1);
				CREATE TABLE totals (shop int PRIMARY KEY, total numeric)`)
			script := func(columns, query string) string {
				return fmt.Sprintf(`
					CREATE TABLE t (id int PRIMARY KEY, at timestamptz, shop int, %s) WITH (connector = %s);
					CREATE TABLE shops (shop int PRIMARY KEY) WITH (%s);
					CREATE TABLE totals WITH (%[3]s, key = 'shop', others = 'delete') AS %s`,
					columns, source.options, `connector = 'postgres', url = '@$DIR/url'`, query)
			}

			addRows := func(round int) {
				for shop := 1; shop <= 2; shop++ { // the second row moves event time past the first
					id := 2*round + shop
					psql(fmt.Sprintf(`INSERT INTO t (id, shop, a, b) VALUES (%d, %d, %[1]d, 100)`, id, shop))
					source.add(id, psql(fmt.Sprint(`SELECT to_json(t) FROM t WHERE id = `, id)))
				}
			}

			for i, v := range versions[:long.Cases(2, 2, len(versions))] {
				addRows(i)
				query := "SELECT shop, sum(" + v.sum + ") AS total FROM t JOIN shops USING (shop) GROUP BY 1"
				p.must(p.start(script(v.columns, query)))
				p.await(func() string { return psql("TABLE totals") }, psql(query))
				p.must(p.stop())
			}
			if source.lose != nil {
				source.lose()
				changed := script("b bigint", "SELECT shop, sum(b) AS total FROM t JOIN shops USING (shop) GROUP BY 1")
				p.refuses(p.start(changed), "t/rows", "rows that are left", "another name", "-drop-state",
					"it starts empty")

				addRows(len(versions)) // a source that does not follow its file needs one
				renamed := strings.NewReplacer("TABLE t ", "TABLE u ", "FROM t ", "FROM u ").Replace(changed)
				job, err := cluster.Start(p.Context(), p.flow(renamed), nil,
					cluster.Config{State: p.dir + "/state", DropState: true})
				p.must(err)
				p.job = job
				t.Cleanup(func() { job.Wait() })
				p.await(func() string { return psql("SELECT bool_and(total % 100 = 0) FROM totals") }, "t")
			}
		})
	}
}

func TestChangedColumnsAppendNoRowTwice(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.add("t.json", `{"id": 1, "a": 2}`+"\n")
	const script = `CREATE TABLE t (id int PRIMARY KEY %s) WITH (connector = 'file', path = '$DIR/t.json', follow);
		CREATE TABLE log WITH (connector = 'file', path = '$DIR/log.csv', changes = 'weights') AS SELECT id FROM t;
		SELECT id FROM t`
	p.must(p.start(fmt.Sprintf(script, "")))
	p.await(func() string { return fmt.Sprint(p.printed() != "") }, "true")
	p.must(p.stop())
	p.refuses(p.start(fmt.Sprintf(script, ", a int")), "log/net", "a second time")
}

// A row that is dropped for an update leaves the results, as it would at a first start.
func TestDroppedUpdateDeletesRow(t *testing.T) {
	t.Parallel()
	p, db := newPlace(t), pgserver.Database(t)
	psql := func(s string) string { return pgserver.SQL(t, db, s) }
	total := func() string { return psql("SELECT total FROM totals") }
	p.add("url", db)
	psql(`CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t VALUES (1, 1), (2, 10);
		CREATE TABLE totals (id int PRIMARY KEY, total numeric)`)
	p.must(p.start(`CREATE TABLE t (id int PRIMARY KEY, a int NOT NULL)
			WITH (connector = 'postgres', url = '@$DIR/url', on_error = 'drop');
		CREATE TABLE totals WITH (connector = 'postgres', url = '@$DIR/url', key = 'id')
			AS SELECT 1 AS id, sum(a) AS total FROM t`))
	for _, value := range []string{"10", "NULL", "20"} {
		psql("UPDATE t SET a = " + value + " WHERE id = 2")
		p.await(total, psql("SELECT sum(a) FROM t"))
	}
	p.must(p.stop())
}

// An editor replaces a file, so all versions of its rows come again. None of the earlier ones may be published.
func TestReplacedFileCountsWhole(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	const versions = 100_000
	var rows strings.Builder
	rows.WriteString("id,a\n")
	for i := range versions {
		fmt.Fprintf(&rows, "1,%d\n", i-versions)
	}
	published := func(value string) func() string {
		return func() string { return fmt.Sprint(strings.Contains(p.printed(), value)) }
	}
	p.add("t.csv", rows.String()+"1,111111\n")
	p.must(p.start(`CREATE TABLE t (id int PRIMARY KEY, a int) WITH (connector = 'file', path = '$DIR/t.csv', follow);
		SELECT CASE WHEN a < 0 THEN 'outdated' ELSE a::text END FROM t`))
	p.await(published("111111"), "true")
	p.add("edited", rows.String()+"1,222222\n")
	p.must(os.Rename(filepath.Join(p.dir, "edited"), filepath.Join(p.dir, "t.csv")))
	p.await(published("222222"), "true")
	p.must(p.stop())
	p.equal(published("outdated")(), "false")
}
