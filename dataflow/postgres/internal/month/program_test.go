//go:build linux

package month

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/test/kit/process"
)

func TestMain(m *testing.M) { os.Exit(process.Main(m, runProgram)) }

// A release stands for the source code of the team's program.
type release struct {
	IsAuto      bool // the feed has AutoReread
	HasShipping bool // orders have that field
	HasFee      bool // payments have that field
	IsRenamed   bool // the column method of payments is called means
	HasCodes    bool // regions are text
	HasProducts bool // their table, a join and a target
	Tax         int64
	Version     int  // of the function that takes the tax off
	IsBad       bool // that function loses orders
	// StallsAt, if not 0, makes that function hang at its nth order below 0. Only fills and snapshots have those.
	StallsAt int64
}

type invocation struct {
	Release release
	Args    []string
}

type result struct {
	Code   int
	Stdout string
}

// The program prints these lines for the test.
const hasStalled, hasEnded = "month: stalled\n", "month: ended\n"

func runProgram(in invocation) (result, bool) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var out strings.Builder
	code := cluster.Run(ctx, cluster.Options{
		Flows: []*dataflow.Flow{dataflow.Define("reports", dataflow.ExactlyOnce, in.Release.define)},
		Args:  append([]string{"reports"}, in.Args...), Stdout: &out,
	})
	fmt.Fprint(os.Stderr, hasEnded)
	return result{code, out.String()}, true
}

type (
	params struct{ Postgres postgres.Database }
	sale   struct{ Customer, Product, Cents int64 }
	share  struct {
		Label string
		Cents int64
	}
	total   struct{ N, Cents int64 }
	product struct{ Category string }
	signup  struct{ ID int64 }
)

func (r release) define(g *dataflow.Graph, p params) {
	to := func(table string) postgres.Target {
		return postgres.Target{Database: p.Postgres, Table: "report." + table, Others: postgres.DeleteOthers}
	}
	report := func(t dataflow.Table[int64, share], name string) {
		sum := agg.Of2(agg.Count[share](), agg.Sum(func(s share) int64 { return s.Cents }),
			func(n, cents int64) total { return total{n, cents} })
		groups := dataflow.Regroup(t, "by-"+name, func(_ int64, s share) string { return s.Label }, sum)
		postgres.WriteTable(groups, name+"-out", to(name))
	}
	var options []dataflow.ReadOption[postgres.Event]
	if r.IsAuto {
		options = append(options, postgres.AutoReread())
	}
	feed := postgres.Follow(g, "shop", p.Postgres, options...)

	regions := r.regions(feed)
	net := dataflow.MapRows(r.orders(feed), "net", r.net(), dataflow.Version(r.Version))
	postgres.WriteTable(net, "net-out", to("net"))
	report(dataflow.JoinBy(net, "with-region", regions, func(s sale) int64 { return s.Customer }, label), "regions")
	report(r.payments(feed), "methods")
	if r.HasProducts {
		categories := dataflow.MapRows(postgres.ReadTable[int64, product](feed, "products", "products"), "category",
			func(_ int64, p product) (string, bool) { return p.Category, true })
		report(dataflow.JoinBy(net, "with-category", categories, func(s sale) int64 { return s.Product }, label),
			"categories")
	}

	signups := postgres.ReadEvents[signup](feed, "signups", "signups")
	postgres.Write(signups, "signups-out", postgres.Target{Database: p.Postgres, Table: "report.signups"})
}

func label(_ int64, s sale, label *string) (share, bool) {
	if label == nil {
		return share{}, false
	}
	return share{*label, s.Cents}, true
}

func (r release) net() func(int64, sale) (sale, bool) {
	var seen atomic.Int64
	return func(id int64, s sale) (sale, bool) {
		if r.StallsAt > 0 && id < 0 {
			switch n := seen.Add(1); {
			case n >= r.StallsAt:
				fmt.Fprint(os.Stderr, hasStalled)
				<-time.After(24 * time.Hour)
			case n%(1+r.StallsAt/200) == 0:
				<-time.After(2 * time.Millisecond) // so that there are checkpoints on the way
			}
		}
		s.Cents -= s.Cents * r.Tax / 100
		return s, !r.IsBad || id%3 != 0
	}
}

func (r release) orders(feed *postgres.Feed) dataflow.Table[int64, sale] {
	if r.HasShipping {
		type order struct{ Customer, Product, Cents, Shipping int64 }
		return read(feed, "orders", func(o order) sale { return sale{o.Customer, o.Product, o.Cents + o.Shipping} })
	}
	type order struct{ Customer, Product, Cents int64 }
	return read(feed, "orders", func(o order) sale { return sale(o) })
}

func (r release) regions(feed *postgres.Feed) dataflow.Table[int64, string] {
	if r.HasCodes {
		type customer struct{ Region string }
		return read(feed, "customers", func(c customer) string { return c.Region })
	}
	type customer struct{ Region int64 }
	return read(feed, "customers", func(c customer) string { return fmt.Sprint(c.Region) })
}

func (r release) payments(feed *postgres.Feed) dataflow.Table[int64, share] {
	withoutFee := dataflow.Version(2)
	switch {
	case r.HasFee && r.IsRenamed:
		type payment struct {
			Method     string `db:"means"`
			Cents, Fee int64
		}
		return read(feed, "payments", func(p payment) share { return share{p.Method, p.Cents - p.Fee} })
	case r.HasFee:
		type payment struct {
			Method     string
			Cents, Fee int64
		}
		return read(feed, "payments", func(p payment) share { return share{p.Method, p.Cents - p.Fee} })
	case r.IsRenamed:
		type payment struct {
			Method string `db:"means"`
			Cents  int64
		}
		return read(feed, "payments", func(p payment) share { return share{p.Method, p.Cents} }, withoutFee)
	}
	type payment struct {
		Method string
		Cents  int64
	}
	return read(feed, "payments", func(p payment) share { return share{p.Method, p.Cents} }, withoutFee)
}

func read[V, U any](feed *postgres.Feed, table string, f func(V) U, opts ...dataflow.Option) dataflow.Table[int64, U] {
	return dataflow.MapRows(postgres.ReadTable[int64, V](feed, table, table), table+"-fields",
		func(_ int64, v V) (U, bool) { return f(v), true }, opts...)
}
