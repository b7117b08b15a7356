//go:build linux

package schema

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

func TestMatch(t *testing.T) {
	type place struct{ City string }
	type row struct {
		CustomerID int
		place
		Note   string `db:"Odd Name"`
		Left   int    `db:"-"`
		hidden int
	}
	fields, err := Fields(reflect.TypeOf(row{hidden: 1}))
	if err != nil {
		t.Fatal(err)
	}
	for columns, want := range map[string]string{
		"Odd Name,more,city,customer_id":       "[3 2 0] <nil>",
		"odd name,city,customer_id":            "field row.Note matches none of the columns",
		"Odd Name,city,customer_id,customerid": "matches the columns customer_id and customerid",
	} {
		if got := fmt.Sprint(Match(fields, strings.Split(columns, ","))); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", columns, got, want)
		}
	}
}

func TestDescribe(t *testing.T) {
	db := pgtest.New(t, `CREATE SCHEMA "My Shop"; CREATE DOMAIN price AS numeric(8,2); CREATE DOMAIN cost AS price;
		CREATE TABLE "My Shop"."a""b" (id int GENERATED ALWAYS AS IDENTITY, gone int, "Cost" cost);
		ALTER TABLE "My Shop"."a""b" DROP gone`)
	conn := db.Connect()
	table, err := Describe(t.Context(), conn, `"My Shop"."a""b"`)
	if err != nil {
		t.Fatal(err)
	}
	if id, cost := table.Columns[0], table.Columns[1]; table.SQL != `"My Shop"."a""b"` || table.Kind != 'r' ||
		!id.Default || cost.SQL != `"Cost"` || cost.Base != 1700 || cost.Modifier != 8<<16+2+4 {
		t.Errorf("got %+v", table)
	}
	for _, name := range []string{"missing", "a; SELECT 1", "a.b.c.d", ""} {
		if _, err := Describe(t.Context(), conn, name); !operator.IsPermanent(err) {
			t.Errorf("%q: got %v, want a permanent error", name, err)
		}
	}
}
