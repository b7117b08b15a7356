package sql_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A judge is a session of PostgreSQL with temporary tables.
type judge struct {
	*world
	conn *pgx.Conn
}

func newJudge(t *testing.T, schema string) *judge {
	url := os.Getenv("POSTGRES_URL")
	if url == "" {
		t.Skip("POSTGRES_URL is not set; run make connectors, or eval \"$(make -s servers)\"")
	}
	t.Parallel()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	j := &judge{newWorld(t), conn}
	schema = regexp.MustCompile(`WITH \(connector[^)]*\)`).ReplaceAllString(schema, "")
	j.exec("SET timezone = 'UTC'; SET jit = off; SET search_path = pg_temp;" + strings.ReplaceAll(schema, " text", ` text COLLATE "C"`))
	return j
}

func (j *judge) exec(statements string) {
	j.t.Helper()
	if _, err := j.conn.Exec(j.t.Context(), statements, pgx.QueryExecModeSimpleProtocol); err != nil {
		j.t.Fatalf("PostgreSQL: %v\n%s", err, statements)
	}
}

// load applies the events of a source.
func (j *judge) load(x *transaction) {
	var b strings.Builder
	t := j.tables[x.table]
	for _, r := range x.records {
		var values []string
		for _, v := range r.Row.Values() {
			values = append(values, "NULL")
			if !v.IsNull() {
				values[len(values)-1] = "$$" + row.Format(v, time.UTC) + "$$"
			}
		}
		if t.Key != nil {
			fmt.Fprintf(&b, "DELETE FROM %s WHERE %s = %s;", t.Name, t.Columns[t.Key[0]].Name, values[t.Key[0]])
		}
		if r.Weight > 0 {
			fmt.Fprintf(&b, "INSERT INTO %s VALUES (%s);", t.Name, strings.Join(values, ", "))
		}
	}
	j.exec(b.String())
}

var kinds = map[uint32]row.Kind{
	16: row.Bool, 20: row.Int8, 21: row.Int2, 23: row.Int4, 25: row.Text, 701: row.Float8, 1082: row.Date,
	1114: row.Timestamp, 1184: row.Timestamptz, 1186: row.Interval, 1700: row.Numeric, 3802: row.JSONB,
	1007: row.Array, 1009: row.Array, 1016: row.Array,
}

// answer returns the rows of a query, which must have the names and types of a sink.
func (j *judge) answer(sink, query string) bag {
	result := j.conn.PgConn().ExecParams(j.t.Context(), query, nil, nil, nil, nil).Read()
	if result.Err != nil {
		j.t.Fatalf("PostgreSQL: %v\n%s", result.Err, query)
	}
	rows, columns := bag{}, j.tables[sink].Columns
	for i, f := range result.FieldDescriptions {
		if c := columns[i]; kinds[f.DataTypeOID] != c.Type.Kind || f.Name != c.Name {
			j.t.Fatalf("a column is %s %v, want %s of type %d\n%s", c.Name, c.Type, f.Name, f.DataTypeOID, query)
		}
	}
	for _, r := range result.Rows {
		values := make([]row.Value, len(r))
		for i, text := range r {
			if t := columns[i].Type; text != nil {
				v, err := row.Parse(string(text), row.Type{Kind: t.Kind, Elem: t.Elem}, time.UTC)
				j.must(err)
				values[i] = v
			}
		}
		rows.add(values, 1)
	}
	return rows
}

// replay gives PostgreSQL the input of each checkpoint, and then calls f with what the sinks have had.
func (j *judge) replay(f func(checkpoint uint64, isLast bool, sinks map[string]bag)) {
	sinks, all := map[string]bag{}, j.checkpoints()
	for name := range j.tables {
		sinks[name] = bag{}
	}
	for i, transactions := range all {
		for _, x := range transactions {
			if j.logs[x.table] != nil {
				j.load(x)
			}
			for _, r := range x.records {
				sinks[x.table].add(r.Row.Values(), r.Weight)
			}
		}
		f(transactions[0].checkpoint, i == len(all)-1, sinks)
	}
}

// surplus returns the weights by which one bag differs from another.
func surplus(got, want bag) bag {
	d := maps.Clone(got)
	for r, weight := range want {
		if d[r] -= weight; d[r] == 0 {
			delete(d, r)
		}
	}
	return d
}

// disturb waits until the flow is in the middle of its input, and then kills or rescales it, or does nothing.
func (j *judge) disturb(r *rand.Rand, round int, script string) {
	j.must(j.catchUp(5))
	switch p := 1 + r.IntN(3); round % 4 {
	case 1:
		j.kill()
		j.cfg.Parallelism, j.cfg.EvictAt = p, int64(r.IntN(2))
		j.start(script)
	case 3:
		_, err := j.job.Rescale(j.t.Context(), p)
		j.must(err)
	}
}

func sinkOf(name, query string) string {
	return fmt.Sprintf("CREATE TABLE %s WITH (connector = 'mem', changes = 'weights') AS %s;\n", name, query)
}
