//go:build linux

package databases

import (
	"fmt"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/sqldb"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

type item struct {
	ID   int64
	Name string
}

// TestKit is not parallel, because the kit counts goroutines and files.
func TestKit(t *testing.T) {
	long.Gate(t)
	t.Run("sqlite", func(t *testing.T) { testVerbs(t, newSQLite(t)) })
	for _, kind := range servers() {
		t.Run(string(kind), func(t *testing.T) { testVerbs(t, newMySQL(t, broker.Shared(t, kind))) })
	}
}

func testVerbs(t *testing.T, d *database) {
	t.Run("Write", func(t *testing.T) {
		verb := func(s dataflow.Stream[item], to sqldb.Target) { sqldb.Write(s, "out", to) }
		testWithKit(t, d, "appended", verb, func(i item) item { return i })
	})
	t.Run("WriteTable", func(t *testing.T) {
		type update = dataflow.Update[int64, item]
		verb := func(s dataflow.Stream[update], to sqldb.Target) { sqldb.WriteTable(dataflow.TableOf(s), "out", to) }
		testWithKit(t, d, "kept", verb, func(i item) update { return updateOf(set(i.ID, i)) })
	})
}

// testWithKit runs the kit on a verb whose records stand for items.
func testWithKit[T any](
	t *testing.T, d *database, prefix string, verb func(dataflow.Stream[T], sqldb.Target), record func(item) T,
) {
	tables := 0
	output := func(t *testing.T) dataflowtest.Output[T] {
		tables++
		to := d.Table(fmt.Sprint(prefix, tables))
		d.exec("CREATE TABLE " + to.Table + d.either(
			" (id BIGINT PRIMARY KEY, name TEXT, arrival SERIAL)", " (id BIGINT PRIMARY KEY, name TEXT)"))
		o := dataflowtest.Output[T]{
			Sink: func() dataflow.Sink[T] { return dataflowtest.SinkOf(t, func(s dataflow.Stream[T]) { verb(s, to) }) },
			Visible: func() (all []T, _ error) {
				rows, err := d.pool.Query("SELECT id, name FROM " + to.Table + " ORDER BY " + d.either("arrival", "rowid"))
				if err != nil {
					return nil, err
				}
				defer rows.Close()
				for rows.Next() {
					var i item
					if err := rows.Scan(&i.ID, &i.Name); err != nil {
						return nil, err
					}
					all = append(all, record(i))
				}
				return all, rows.Err()
			},
			Refused: []T{record(item{-1, "\xff"})},
		}
		if !d.isSQLite() {
			p := proxy.New(t, d.address)
			to.Database = d.via(p.Address)
			o.Away = func() func() {
				p.Stop()
				return p.Start
			}
		}
		return o
	}
	numbered := func(i int) T { return record(item{int64(i), fmt.Sprint("item ", i)}) }
	dataflowtest.TestSink(t, output, numbered)
	dataflowtest.TestRewind(t, output, numbered)
}
