package kafka

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/format"
)

// readsJSON checks the record in a value, twice with one decoder.
func readsJSON[T any](t *testing.T, value string, want T) {
	t.Helper()
	decode := decoder(format.JSON[T]())
	for range 2 {
		var got T
		if err := decode(Record{Value: []byte(value)}, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%.80q: got %+v, %v, want %+v", value, got, err, want)
		}
	}
}

// TestEnvelopes reads JSON that Kafka Connect and the clients of registries have wrapped, and JSON that only looks so.
func TestEnvelopes(t *testing.T) {
	t.Parallel()
	const lund = `{"shop":"Lund","cents":5}`
	for _, value := range []string{
		`{"schema":{"type":"struct","fields":[]},"payload":` + lund + `}`,
		`{"schema":null,"payload":` + lund + `}`,
		"{\n \"payload\": " + lund + ",\n \"schema\": {\"type\": \"struct\"}\n}\n",
		"\x00\x00\x00\x00\x07" + lund,
		`{"schema":{"type":"struct"},"payload":{},"shop":"Lund","cents":5}`,
	} {
		readsJSON(t, value, sale{"Lund", 5})
	}
	readsJSON(t, `{"schema":{"type":"int64"},"payload":5}`, 5)
	readsJSON(t, `{"schema":"public","payload":"x"}`, struct{ Schema string }{"public"})

	const wrapped = `{"schema":null,"payload":` + lund + `}`
	readsJSON(t, wrapped, struct{ Payload sale }{sale{"Lund", 5}})
	readsJSON(t, wrapped, json.RawMessage(wrapped))
	readsJSON(t, wrapped, map[string]sale{"schema": {}, "payload": {"Lund", 5}})

	type rate struct{ Day, Rate string }
	readsJSON(t, string(debeziumRecords(t)[rateRecord].Value), struct{ After rate }{rate{"2026-03-04", "1.0825"}})

	var text string
	if err := decoder(format.Text())(Record{Value: []byte(wrapped)}, &text); err != nil || text != wrapped {
		t.Errorf("as text: got %q, %v", text, err)
	}
	for value, want := range map[string]string{
		`{"schema":null,"payload":null}`: "tombstone",
		"\x00\x00\x00\x00\x072":          "schema 7 of a registry; read it with a format",
	} {
		var got int
		err := decoder(format.JSON[int]())(Record{Value: []byte(value)}, &got)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, %v, want an error with %q", value, got, err, want)
		}
	}
}

// TestEnvelopesInTables reads keys, rows and a tombstone of Kafka Connect.
func TestEnvelopesInTables(t *testing.T) {
	t.Parallel()
	r := Record{
		Key:   []byte(`{"schema":{"type":"string"},"payload":"L\u00fcnd"}`),
		Value: []byte(`{"schema":{"type":"struct"},"payload":{"cents":5}}`),
	}
	decode := rowDecoder(plainKeys[string](nil, true), format.JSON[sale]())
	var set, deleted Change[string, sale]
	if err := decode(r, &set); err != nil || set.Key != "Lünd" || set.Row.Cents != 5 || set.Deleted {
		t.Errorf("got %+v, %v", set, err)
	}
	r.Value = []byte(`{"schema":null,"payload":null}`)
	if err := decode(r, &deleted); err != nil || deleted.Key != "Lünd" || !deleted.Deleted {
		t.Errorf("got %+v, %v", deleted, err)
	}

	var key struct{ ID int }
	decodeKey := plainKeys[struct{ ID int }](nil, true)
	if err := decodeKey(debeziumRecords(t)[endlessRecord].Key, &key); err != nil || key.ID != 3 {
		t.Errorf("got the key %v, %v", key, err)
	}
}
