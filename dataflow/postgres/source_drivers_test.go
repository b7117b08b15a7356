//go:build linux

package postgres_test

import (
	"database/sql/driver"
	"fmt"
	"net"
	"net/netip"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

// A scanned takes values of one type, and panics at others.
type scanned[T any] struct{ V T }

func (s *scanned[T]) Scan(v any) error {
	if v != nil {
		s.V = v.(T)
	}
	return nil
}

func (s scanned[T]) Value() (driver.Value, error) { return s.V, nil }

// Fields get the values that pgx gives them, and the sink writes these back unchanged.
func TestValuesAsWithPgx(t *testing.T) {
	t.Parallel()
	type common struct {
		Doc     scanned[[]byte]
		Object  scanned[int64]
		Span    pgtype.Range[int32]
		Never   pgtype.Range[pgtype.Timestamptz]
		Spans   pgtype.Multirange[pgtype.Range[int64]]
		Bounded pgtype.Array[int32]
		Host    netip.Prefix
		Network net.IPNet
		Card    net.HardwareAddr
	}
	type row struct {
		common
		Text   scanned[string]
		Amount scanned[[]byte] // as from lib/pq
		Page   scanned[[]byte] // as from database/sql
		Blob   string
		Blobs  []string
	}
	const columns = "doc, object, span, never, spans, bounded, host, network, card"
	f := newFeedFlow(t, pgtest.New(t, `CREATE TABLE v (id int PRIMARY KEY, doc jsonb, page xml, object oid,
		span int4range, never tstzrange, spans int8multirange, bounded int[], host inet, network cidr, card macaddr,
		text json, amount numeric, blob bytea, blobs bytea[]); CREATE TABLE copy (LIKE v INCLUDING ALL);
		INSERT INTO v VALUES (1, '{"a": 1}', '<a/>', 7, '[1,5)', NULL, '{[1,2),[4,)}', '[0:1]={1,2}', '10.0.0.1',
		'10.0.0.0/8', '08:00:2b:01:02:03', '[1]', 1.50, '\xdeadbeef', ARRAY['\x00'::bytea, ''])`))
	var got *dataflowtest.Collected[dataflow.Update[int, row]]
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		rows := postgres.ReadTable[int, row](feed, "v", "v", postgres.FixedKeys())
		got = dataflowtest.Collect(rows.Updates(), "out")
		postgres.WriteTable(rows, "copy", postgres.Target{Database: f.from, Table: "copy"})
	})
	f.start()
	f.awaitThat("row", func() bool { return f.Value("TABLE copy") != "" && len(got.Values()) > 0 })
	if copied, want := f.Value("TABLE copy"), f.Value("TABLE v"); copied != want {
		t.Errorf("the copy has\n%s, want\n%s", copied, want)
	}
	rows, _ := f.Connect().Query(t.Context(), "SELECT "+columns+" FROM v")
	want, err := pgx.CollectOneRow(rows, pgx.RowToStructByPos[common])
	if got := got.Values()[0].After.common; err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got\n%v, want\n%v, %v", got, want, err)
	}
}

// The null of JSON leaves a pointer nil, as with pgx. The sink writes it back where the column takes no NULL.
func TestJSONNull(t *testing.T) {
	t.Parallel()
	type row struct {
		Object, Required *struct{ N int }
		Number           *int
		Numbers          []*int
		Text             *string
	}
	f := newFeedFlow(t, pgtest.New(t, `CREATE TABLE v (id int PRIMARY KEY, object jsonb, required jsonb NOT NULL,
		number json, numbers jsonb[], text jsonb); CREATE TABLE copy (LIKE v INCLUDING ALL);
		INSERT INTO v VALUES (1, 'null', 'null', ' null ', '{0,"null"}', 'null')`))
	f.tables = append(f.tables, func(feed *postgres.Feed) {
		rows := postgres.ReadTable[int, row](feed, "v", "v", postgres.FixedKeys())
		postgres.WriteTable(rows, "copy", postgres.Target{Database: f.from, Table: "copy"})
	})
	f.start()
	f.awaitThat("row", func() bool { return f.Value("TABLE copy") != "" })
	if got, want := f.Value("TABLE copy"), "1|NULL|null|NULL|{0,NULL}|null"; got != want {
		t.Errorf("the copy has %s, want %s", got, want)
	}
}
