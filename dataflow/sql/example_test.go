package sql_test

import (
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/sql"
)

type Bid struct {
	Item  string
	Price int
	At    time.Time
}

func readBids(g *dataflow.Graph) dataflow.Stream[Bid] {
	noon := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	return dataflowtest.FromSlice(g, "bids", []Bid{
		{"vase", 10, noon}, {"vase", 30, noon.Add(20 * time.Second)}, {"lamp", 5, noon.Add(70 * time.Second)},
	}, dataflow.EventTime(func(b Bid) time.Time { return b.At }, 0))
}

func ExampleInput() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		s := sql.New(g)
		sql.Input(s, "bids", readBids(g))
		file.WriteJSON(sql.Stream[string](s, "cheap", `SELECT item FROM bids WHERE price < 10`), "out", "-")
	})
	// Output: "lamp"
}

func ExampleStream() {
	type Highest struct {
		WindowStart time.Time
		Max         int
	}
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		s := sql.New(g)
		sql.Input(s, "bids", readBids(g), sql.Time("at"))
		highest := sql.Stream[Highest](s, "highest",
			`SELECT window_start, max(price) FROM tumble(bids, at, interval '1 min') GROUP BY 1`)
		file.WriteJSON(highest, "out", "-")
	})
	// Output:
	// {"WindowStart":"2026-05-01T12:00:00Z","Max":30}
	// {"WindowStart":"2026-05-01T12:01:00Z","Max":5}
}

func printRows[K comparable, V any](t dataflow.Table[K, V]) {
	last := dataflow.Latest(t.Updates(), "last", func(u dataflow.Update[K, V]) K { return u.Key }, dataflow.AtEnd())
	file.WriteJSON(dataflow.Map(last, "text", func(u dataflow.Update[K, V]) []any { return []any{u.Key, u.After} }), "out", "-")
}

func ExampleTable() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		s := sql.New(g)
		sql.Input(s, "bids", readBids(g))
		printRows(sql.Table[string, float64](s, "means", `SELECT item, avg(price) FROM bids GROUP BY item`))
	})
	// Unordered output:
	// ["vase",20]
	// ["lamp",5]
}

func ExampleInputTable() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		byItem := dataflow.KeyBy(readBids(g), "by-item", func(b Bid) string { return b.Item })
		s := sql.New(g)
		sql.InputTable(s, "latest", dataflow.Upsert(byItem, "latest", func(b Bid) (Bid, bool) { return b, true }))
		printRows(sql.Table[string, int](s, "worth", `SELECT 'all', sum(price) FROM latest`))
	})
	// Output: ["all",35]
}

func ExampleFunc() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		s := sql.New(g)
		sql.Input(s, "bids", readBids(g))
		sql.Func(s, "digits", strconv.FormatInt)
		file.WriteJSON(sql.Stream[*string](s, "binary", `SELECT digits(nullif(price, 30), 2) FROM bids`), "out", "-")
	})
	// Output:
	// "1010"
	// null
	// "101"
}

func ExampleStage_Exec() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		s := sql.New(g)
		sql.Input(s, "bids", readBids(g))
		s.Exec("views.sql", `SET timezone = 'Asia/Tokyo'; CREATE VIEW high AS SELECT * FROM bids WHERE price > 10`)
		file.WriteJSON(sql.Stream[int](s, "hours", `SELECT extract(hour FROM at) FROM high`), "out", "-")
	})
	// Output: 21
}
