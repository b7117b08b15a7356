//go:build linux

package databases

import (
	"fmt"
	"math/big"
	"net/netip"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/sqldb"
)

// omissions returns the number of warnings about fields without columns in a flow with each verb of the databases.
func omissions[T any](t *testing.T) int {
	db := postgres.Database{URL: "postgres://localhost/unused"}
	g, err := build(func(g *dataflow.Graph) {
		rows := dataflowtest.FromSlice(g, "in", []T{})
		postgres.Write(rows, "postgres", postgres.Target{Database: db, Table: "t"})
		sqldb.Write(rows, "sqlite", sqldb.Database{Driver: "sqlite", DSN: "unused.db"}.Table("t"))
		postgres.ReadEvents[T](postgres.Follow(g, "feed", db), "events", "u")
	})
	must(t, err)
	return strings.Count(fmt.Sprint(g.Warnings), "is left out")
}

func TestEmbeddedValuesGetWarnings(t *testing.T) {
	t.Parallel()
	type embedding struct {
		big.Int
		netip.Addr
		N int
	}
	type mended struct {
		Amount     big.Int
		netip.Addr `db:"-"`
		big.Float  `db:"-"`
	}
	if got := omissions[embedding](t); got != 2*3 {
		t.Errorf("got %d warnings, want two for each of three steps", got)
	}
	if got := omissions[mended](t); got != 0 {
		t.Errorf("got %d warnings after the remedies", got)
	}
}
