package rowformat

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

func TestRawValues(t *testing.T) {
	const bad, null = "an error", "NULL"
	for _, c := range []struct {
		kind          row.Kind
		payload, want string
	}{
		{row.Float8, "21.5\n", "21.5"}, {row.Int4, " 7", "7"}, {row.Int4, "7.0\r\n", "7"}, {row.Int4, "7.5", bad},
		{row.Float8, "21.5\x00", bad}, {row.Float8, "", null}, {row.Bool, "ON", "true"}, {row.Bool, "warm", bad},
		{row.Text, " a\n", " a\n"}, {row.Text, "", ""}, {row.Text, "\xff", bad},
		{row.Bytea, "\\x\xff\x00", "\\x\xff\x00"},
		{row.Bytea, "", ""}, {row.JSONB, "[1,2]", "[1, 2]"}, {row.JSONB, "[1,", bad}, {row.JSONB, "", null},
	} {
		columns := []connector.Column{{Name: "v", Type: row.Type{Kind: c.kind}}}
		l := Layout{table: &connector.Table{Columns: columns, Zone: time.UTC}}
		got := bad
		if v, err := columnsOf(l.table)[0].parseRaw([]byte(c.payload)); err == nil && v.IsNull() {
			got = null
		} else if err == nil {
			got = string(l.RawEncoder()(nil, row.Of(v)))
		}
		if got != c.want {
			t.Errorf("%q as %v: got %q, want %q", c.payload, c.kind, got, c.want)
		}
	}
}
