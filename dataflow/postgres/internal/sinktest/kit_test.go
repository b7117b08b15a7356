//go:build linux

package sinktest

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

// testWithKit runs the kit on a verb whose records stand for items.
func testWithKit[T any](t *testing.T, verb func(dataflow.Stream[T], postgres.Target), record func(item) T) {
	db := pgtest.New(t)
	conn, tables := db.Connect(), 0
	output := func(t *testing.T) dataflowtest.Output[T] {
		tables++
		p := proxy.New(t, hostOf(db))
		to := postgres.Target{Database: via(db, p.Address), Table: fmt.Sprint("items", tables)}
		_, err := conn.Exec(t.Context(), "CREATE TABLE "+to.Table+" (id bigint PRIMARY KEY, name text, arrival serial)")
		must(t, err)
		return dataflowtest.Output[T]{
			Sink: func() dataflow.Sink[T] { return dataflowtest.SinkOf(t, func(s dataflow.Stream[T]) { verb(s, to) }) },
			Visible: func() ([]T, error) {
				rows, _ := conn.Query(t.Context(), "SELECT id, name FROM "+to.Table+" ORDER BY arrival")
				return pgx.CollectRows(rows, func(row pgx.CollectableRow) (T, error) {
					i, err := pgx.RowToStructByPos[item](row)
					return record(i), err
				})
			},
			Refused: []T{record(item{-1, "a\x00b"}), record(item{-2, "\xff"})},
			Away: func() func() {
				p.Stop()
				return p.Start
			},
		}
	}
	numbered := func(i int) T { return record(item{int64(i), fmt.Sprint("item\t", i)}) }
	dataflowtest.TestSink(t, output, numbered)
	dataflowtest.TestRewind(t, output, numbered)
}

func TestKitOfWrite(t *testing.T) {
	write := func(s dataflow.Stream[item], to postgres.Target) { postgres.Write(s, "out", to) }
	testWithKit(t, write, func(i item) item { return i })
}

func TestKitOfWriteTable(t *testing.T) {
	type update = dataflow.Update[int64, item]
	write := func(s dataflow.Stream[update], to postgres.Target) {
		postgres.WriteTable(dataflow.TableOf(s), "out", to)
	}
	testWithKit(t, write, func(i item) update { return set(i.ID, i) })
}
