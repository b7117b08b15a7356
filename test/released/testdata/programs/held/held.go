// Package held has a flow whose results are held back during a load, with a user's source and sink of tables.
package held

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
)

type Params struct {
	Pace time.Duration `help:"the time for one order"`
	Out  string        `default:"out/held"`
}

// A Group is a key that contains a foreign key. Each group has its orders in a short part of the input, so no later
// order repairs a lost update.
type Group struct{ Customer, Month int64 }

const orders, customers = 1000, 7

var Held = dataflow.Define("held", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	dataflow.Removed(g, "former")

	amounts := upsert(dataflow.Read(g, "orders", snapshot{p.Pace}), "amounts")
	discounts := upsert(gen.Records(g, "customers", customers-1, same), "discounts")

	totals := dataflow.Regroup(amounts, "totals", func(id, _ int64) Group { return Group{id % customers, id / 50} },
		agg.Sum(same), dataflow.Reset(1))
	net := dataflow.JoinOn(totals, "net", discounts, func(k Group, _ int64) int64 { return k.Customer },
		func(_ Group, total int64, discount *int64) (int64, bool) {
			if discount == nil {
				return total, true
			}
			return total - *discount, true
		})

	write(net, "complete", p.Out+"complete.txt")
	write(totals, "early", p.Out+"early.txt", dataflow.EarlyResults())
})

func same(i int64) int64 { return i }

func upsert(s dataflow.Stream[int64], name string) dataflow.Table[int64, int64] {
	return dataflow.Upsert(dataflow.KeyBy(s, name+"-key", same), name, func(i int64) (int64, bool) {
		return i*37%101 + 1, true
	})
}

// write keeps a copy of a table in a file.
func write(t dataflow.Table[Group, int64], name, path string, opts ...dataflow.Option) {
	sink := outbox.Sink(tableFile(path), func(dst []byte, u *dataflow.Update[Group, int64]) ([]byte, error) {
		if u.Kind == dataflow.Deleted {
			return fmt.Append(dst, u.Key, "="), nil
		}
		return fmt.Append(dst, u.Key, "=", u.After), nil
	})
	dataflow.Write(dataflow.Publish(t, name), name, sink, append(opts, dataflow.Fill())...)
}

// A tableFile has a line KEY=ROW for each row. A record without a row deletes its key.
type tableFile string

var _ operator.CommitCoster = tableFile("")

func (f tableFile) CommitCost() operator.CommitCost { return operator.Cheap }

func (f tableFile) Send(ctx context.Context, _ uint64, batches []outbox.Batch) error {
	if len(batches[0].Pieces) == 0 {
		return nil
	}
	lines := map[string]string{}
	apply := func(line string) {
		key, row, _ := strings.Cut(line, "=")
		if row == "" {
			delete(lines, key)
		} else {
			lines[key] = line + "\n"
		}
	}

	text, err := os.ReadFile(string(f))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for line := range strings.SplitSeq(string(text), "\n") {
		apply(line)
	}
	for _, piece := range batches[0].Pieces {
		records, err := piece.Load(ctx)
		if err != nil {
			return err
		}
		for _, record := range records.All() {
			apply(string(record))
		}
	}
	return durable.WriteFile(string(f), []byte(strings.Join(slices.Sorted(maps.Values(lines)), "")), 0o666)
}
