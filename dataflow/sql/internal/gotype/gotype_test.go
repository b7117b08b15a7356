package gotype

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"math"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

func TestRoundTrip(t *testing.T) {
	type tree []tree
	for want, x := range map[string]any{
		"boolean true": true, "smallint 255": uint8(255), "bigint -1": -1, "real 0.1": float32(0.1),
		"numeric 18446744073709551615": uint64(math.MaxUint64), "numeric 1.50": json.Number("1.50"),
		"text ''": new(""), "text NULL": (*string)(nil), "text '::1'": netip.IPv6Loopback(),
		`bytea '\x'`: []byte{}, "bytea NULL": []byte(nil), "uuid '01000000-0000-0000-0000-000000000000'": [16]byte{1},
		"timestamptz '0001-01-01 00:00:00+00'": time.Time{}, "interval '25:00:00'": 25 * time.Hour,
		"integer[] '{1,NULL}'": []sql.NullInt32{{Int32: 1, Valid: true}, {}}, "text[] '{}'": []string{},
		`jsonb '{"A": 1}'`: struct{ A int }{1}, "jsonb '[[]]'": tree{{}}, "jsonb 'null'": json.RawMessage("null"),
	} {
		from, to := reflect.New(reflect.TypeOf(x)), reflect.New(reflect.TypeOf(x))
		from.Elem().Set(reflect.ValueOf(x))
		c, _ := For(reflect.TypeOf(x))
		v, err := c.Load(from.UnsafePointer())
		if got := c.Type.String() + " " + v.Literal(); got != want || err != nil {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
		if err := c.Store(to.UnsafePointer(), v); err != nil || !reflect.DeepEqual(to.Elem().Interface(), x) {
			t.Errorf("%s: got %#v, %v", want, to.Elem(), err)
		}
	}
}

func TestStoreRefuses(t *testing.T) {
	for text, x := range map[string]any{
		"128": int8(0), "-1": uint32(0), "1.5": uint64(0), "infinity": time.Time{}, "1 mon": time.Second,
		"200000 days": time.Second, "{NULL}": []int{}, "NaN": json.Number(""), "[]": struct{}{},
	} {
		c, _ := For(reflect.TypeOf(x))
		v, err := row.Parse(text, c.Type, nil)
		if err != nil || c.Store(reflect.New(reflect.TypeOf(x)).UnsafePointer(), v) == nil {
			t.Errorf("a %T takes %s: %v", x, text, err)
		}
	}
}

func TestFields(t *testing.T) {
	type inner struct{ HTTPStatus, ItemIDs int32 }
	all, err := Fields(reflect.TypeFor[struct {
		UserID int32
		inner
		A int32  `sql:"Any, name"`
		B func() `sql:"-"`
	}]())
	var got string
	for _, f := range all {
		got += fmt.Sprint(f.Name, "@", f.Offset, " ")
	}
	if want := "user_id@0 http_status@4 item_ids@8 Any, name@12 "; got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	for _, x := range []any{1, struct{ F func() }{}, struct{ AB, Ab int }{}} {
		if _, err := Fields(reflect.TypeOf(x)); err == nil {
			t.Errorf("%T is a row", x)
		}
	}
}
