package avro

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/registry"
)

// fake starts a registry for the test.
func fake(t testing.TB) (*srfake.Registry, registry.Server) {
	t.Helper()
	r := srfake.New()
	t.Cleanup(r.Close)
	return r, registry.Server{URL: []string{r.URL()}}
}

type sale struct {
	ID      string           `avro:"id"`
	At      time.Time        `avro:"at,timestamp-micros"`
	Day     time.Time        `avro:"day,date"`
	Price   big.Rat          `avro:"price,decimal(10,2)"`
	Coupon  *string          `avro:"coupon"`
	Gift    *string          `avro:"gift"`
	Tags    []string         `avro:"tags"`
	Stock   map[string]int64 `avro:"stock"`
	Ratio   float64          `avro:"ratio"`
	Paid    bool             `avro:"paid"`
	Pieces  int32            `avro:"pieces"`
	Picture []byte           `avro:"picture"`
	Shop    shop             `avro:"shop"`
}

type shop struct {
	City string `avro:"city"`
}

// TestBytes compares the encoding of a record with that of another library, fastavro 1.14.0.
func TestBytes(t *testing.T) {
	winter := "WINTER"
	v := sale{
		ID: "Zürich-1", At: time.Date(2026, 3, 4, 17, 5, 6, 123456000, time.UTC),
		Day: time.Date(2026, 3, 4, 0, 0, 0, 0, time.UTC), Price: *big.NewRat(-125075, 100), Coupon: &winter,
		Tags: []string{"a", "", "c"}, Stock: map[string]int64{"Lund": -70000000000}, Ratio: 0.1, Paid: true, Pieces: -3,
		Picture: []byte{0, 255}, Shop: shop{"Lund"},
	}
	const want = "125ac3bc726963682d3180dbb3a5ba8da606c8c00206fe176d020c57494e544552000602610002630002084c756e64" +
		"ffef99c58904009a9999999999b93f01050400ff084c756e64"

	r, server := fake(t)
	sales := Format[sale](server.Topic("sales"), Name("com.example.Sale"))
	data, err := sales.Append([]byte("before"), &v)
	if err != nil {
		t.Fatal(err)
	}
	registered, ok := r.GetSchema("sales-value", 1)
	if id := byte(registered.ID); !ok || string(data[:11]) != "before\x00\x00\x00\x00"+string(id) {
		t.Errorf("the value begins with %x, want the ID %d", data[:11], id)
	}
	if got := hex.EncodeToString(data[11:]); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}

	var back sale
	if err := sales.Decode(data[len("before"):], &back); err != nil || !reflect.DeepEqual(back, v) {
		t.Errorf("got %+v, %v, want %+v", back, err, v)
	}
}

// TestResolution reads a value that fastavro has written with another schema, which it reads as the same record.
func TestResolution(t *testing.T) {
	type Item struct {
		ID     string  `avro:"id,alias=key"`
		Pieces int64   `avro:"pieces"`
		Ratio  float64 `avro:"ratio"`
		Coupon *string `avro:"coupon"`
		Shop   string  `avro:"shop,default=Lund"`
	}
	r, server := fake(t)
	r.SeedSchema("items", 1, 70000, sr.Schema{Schema: `{"type": "record", "name": "Item", "namespace": "org.other",
		"fields": [{"name": "dropped", "type": {"type": "array", "items": {"type": "map", "values": "string"}}},
		{"name": "ratio", "type": "int"}, {"name": "key", "type": "string"}, {"name": "pieces", "type": "int"},
		{"name": "coupon", "type": "string"}]}`})
	data, err := hex.DecodeString("0000011170" + "0402026102620000000d046b31d8040258")
	if err != nil {
		t.Fatal(err)
	}
	var got Item
	err = Format[Item](server.Subject("items")).Decode(data, &got)
	if err != nil || got.Coupon == nil || *got.Coupon != "X" {
		t.Fatalf("got %+v, %v", got, err)
	}
	got.Coupon = nil
	if got != (Item{"k1", 300, -7, nil, "Lund"}) {
		t.Errorf("got %+v", got)
	}
}

// TestReferences reads a value whose schema refers to others.
func TestReferences(t *testing.T) {
	type Sold struct {
		From shop `avro:"from"`
		To   shop `avro:"to"`
	}
	r, server := fake(t)
	r.SeedSchema("city", 1, 1, sr.Schema{Schema: `{"type": "enum", "name": "City", "symbols": ["Lund", "Lyon"]}`})
	r.SeedSchema("shop", 1, 2, sr.Schema{
		Schema:     `{"type": "record", "name": "shop", "fields": [{"name": "city", "type": "City"}]}`,
		References: []sr.SchemaReference{{Name: "City", Subject: "city", Version: 1}},
	})
	r.SeedSchema("sold", 1, 3, sr.Schema{
		Schema: `{"type": "record", "name": "Sold", "fields": [{"name": "from", "type": "shop"},
			{"name": "to", "type": "shop"}]}`,
		References: []sr.SchemaReference{{Name: "City", Subject: "city", Version: 1},
			{Name: "shop", Subject: "shop", Version: 1}},
	})
	own := Schema(`{"type": "record", "name": "Sold", "fields": [{"name": "to", "type":
		{"type": "record", "name": "shop", "fields": [{"name": "city", "type":
		{"type": "enum", "name": "City", "symbols": ["Lund", "Lyon"]}}]}}]}`)
	var got Sold
	err := Format[Sold](server.Subject("sold"), own).Decode([]byte{0, 0, 0, 0, 3, 0, 2}, &got)
	if err != nil || got.To.City != "Lyon" {
		t.Errorf("got %+v, %v", got, err)
	}
}

// TestNoRecords refuses values with errors that do not concern the registry, so that they become
// dead letters.
func TestNoRecords(t *testing.T) {
	r, server := fake(t)
	for i, field := range []string{"city", "town"} {
		r.SeedSchema("shops", i+1, i+1, sr.Schema{
			Schema: `{"type": "record", "name": "shop", "fields": [{"name": "` + field + `", "type": "string"}]}`,
		})
	}
	r.SeedSchema("proto", 1, 3, sr.Schema{Schema: `message M {}`, Type: sr.TypeProtobuf})
	shops := Format[shop](server.Topic("shops"))
	for value, want := range map[string]string{
		"":                                 "does not begin with the ID",
		`{"city":"Lund"}`:                  "does not begin with the ID",
		"\x00\x00\x00\x00\x01":             "schema 1",
		"\x00\x00\x00\x00\x01\x08Lu":       "schema 1",
		"\x00\x00\x00\x00\x01\x08Lund+":    "1 bytes follow",
		"\x00\x00\x00\x00\x01\xff\xff\x7f": "schema 1",
		"\x00\x00\x00\x00\x02\x08Lund":     "give new fields a default",
		"\x00\x00\x00\x00\x03\x08Lund":     "not of Avro",
		"\x00\x00\x00\x00\x09\x08Lund":     "does not have schema 9",
	} {
		var got shop
		err := shops.Decode([]byte(value), &got)
		if err == nil || !strings.Contains(err.Error(), want) || operator.IsPermanent(err) ||
			operator.IsUnavailable(err) {
			t.Errorf("%q: got %v, %v, want an error with %q", value, got, err, want)
		}
	}
}

// TestCheckRegistersNothing checks a schema that the registry would take, and one that it would refuse.
func TestCheckRegistersNothing(t *testing.T) {
	r, server := fake(t)
	r.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/compatibility/subjects/sold-value/versions/latest" {
			return false
		}
		fmt.Fprint(w, `{"is_compatible": false, "messages": ["city has no default"]}`)
		return true
	})
	for topic, want := range map[string]string{"shops": "<nil>", "sold": "city has no default"} {
		f := Format[shop](server.Topic(topic))
		err := errors.Join(f.(format.Checker).CheckAppend(), f.(operator.Checker).Check(t.Context(), operator.Trial{}))
		if !strings.Contains(fmt.Sprint(err), want) || r.SubjectExists(topic+"-value") {
			t.Errorf("%s: got %v, want %s and no subject", topic, err, want)
		}
		if err := f.(operator.Starter).Start(t.Context(), operator.Site{}); !r.SubjectExists(topic + "-value") {
			t.Errorf("%s: the start has not registered the schema: %v", topic, err)
		}
	}
}

// TestSink registers a schema when a sink starts, but not when a source does.
func TestSink(t *testing.T) {
	r, server := fake(t)
	reads, writes := Format[shop](server.Topic("shops")), Format[shop](server.Topic("shops"))
	if err := errors.Join(reads.(format.Checker).CheckDecode(), writes.(format.Checker).CheckAppend()); err != nil {
		t.Fatal(err)
	}
	start := func(f format.Format[shop]) error {
		return f.(operator.Starter).Start(t.Context(), operator.Site{})
	}
	if err := start(reads); err != nil || r.SubjectExists("shops-value") {
		t.Errorf("a source has registered the schema: %v", err)
	}
	if err := start(writes); err != nil || !r.SubjectExists("shops-value") {
		t.Errorf("a sink has not registered the schema: %v", err)
	}

	r.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPost || r.URL.Path != "/subjects/sold-value/versions" {
			return false
		}
		w.WriteHeader(http.StatusConflict)
		fmt.Fprint(w, `{"error_code": 409, "message": "the schema is incompatible with an earlier one"}`)
		return true
	})
	for name, c := range map[string]struct {
		subject registry.Subject
		want    string
	}{
		"incompatible":   {server.Topic("sold"), "compatible"},
		"not registered": {registry.Server{URL: server.URL, ReadOnly: true}.Topic("new"), "ReadOnly"},
	} {
		f := Format[shop](c.subject)
		if err := f.(format.Checker).CheckAppend(); err != nil {
			t.Fatal(err)
		}
		if err := start(f); !operator.IsPermanent(err) || !strings.Contains(err.Error(), c.want) ||
			!strings.Contains(err.Error(), c.subject.Name) {
			t.Errorf("%s: got %v, want a permanent error with %q", name, err, c.want)
		}
	}
	known := Format[shop](registry.Server{URL: server.URL, ReadOnly: true}.Topic("shops"))
	if _, err := known.Append(nil, &shop{"Lund"}); err != nil {
		t.Errorf("a schema that is there is not found: %v", err)
	}
}

// TestGoroutines uses a format from several goroutines.
func TestGoroutines(t *testing.T) {
	_, server := fake(t)
	shops := Format[shop](server.Topic("shops"))
	var running sync.WaitGroup
	for range 8 {
		running.Go(func() {
			for range 100 {
				data, err := shops.Append(nil, &shop{"Lund"})
				var got shop
				if err == nil {
					err = shops.Decode(data, &got)
				}
				if err != nil || got.City != "Lund" {
					t.Errorf("got %v, %v", got, err)
					return
				}
			}
		})
	}
	running.Wait()
}

// TestChecks refuses types and options when a flow is built.
func TestChecks(t *testing.T) {
	type pipe struct{ C chan int }
	subject := registry.Server{}.Topic("t")
	for name, f := range map[string]any{
		"channel": Format[pipe](subject), "function": Format[func()](subject), "nil option": Format[shop](subject, nil),
		"schema": Format[shop](subject, Schema("{")), "name": Format[shop](subject, Name("a b")),
	} {
		c := f.(format.Checker)
		if c.CheckAppend() == nil || c.CheckDecode() == nil {
			t.Errorf("%s: no error", name)
		}
	}
	if err := Format[shop](registry.Subject{}).(format.Checker).CheckAppend(); err == nil {
		t.Error("no subject: no error")
	}
	if err := Format[int](subject, Schema(`"int"`)).(format.Checker).CheckAppend(); err != nil {
		t.Error(err)
	}
}

// FuzzDecode reads arbitrary values.
func FuzzDecode(f *testing.F) {
	_, server := fake(f)
	sales := Format[sale](server.Topic("sales"))
	data, err := sales.Append(nil, &sale{Tags: []string{"a"}, Stock: map[string]int64{"b": 1}})
	if err != nil {
		f.Fatal(err)
	}
	head := string(data[:5])
	f.Add(data[5:])
	f.Fuzz(func(t *testing.T, data []byte) {
		var first, second sale
		if sales.Decode(append([]byte(head), data...), &first) != nil {
			return
		}
		again, err := sales.Append(nil, &first)
		if err == nil {
			err = sales.Decode(again, &second)
		}
		if err == nil && first.ID != second.ID {
			t.Errorf("%x: got %+v and then %+v", data, first, second)
		}
	})
}

func BenchmarkAvro(b *testing.B) {
	_, server := fake(b)
	shops := Format[shop](server.Topic("shops"))
	v := shop{"Lund"}
	var data []byte
	b.ReportAllocs()
	for b.Loop() {
		var err error
		if data, err = shops.Append(data[:0], &v); err != nil {
			b.Fatal(err)
		}
		var got shop
		if err := shops.Decode(data, &got); err != nil {
			b.Fatal(err)
		}
	}
}
