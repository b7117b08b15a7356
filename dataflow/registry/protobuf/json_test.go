package protobuf

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/registry"
)

// TestJSON decodes bytes that follow the specification of the encoding.
func TestJSON(t *testing.T) {
	server := srfake.New()
	defer server.Close()
	seed := func(id int, text string, references ...sr.SchemaReference) {
		server.SeedSchema(fmt.Sprint("s", id), 1, id,
			sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; ` + text, References: references})
	}
	unit := sr.SchemaReference{Name: "unit.proto", Subject: "s1", Version: 1}
	seed(1, `enum Unit { GRAM = 0; METER = 1; }`)
	seed(2, `import "unit.proto"; message Size { Unit unit = 1; }`, unit)
	seed(3, `import "size.proto"; import "unit.proto";
		message A { sint32 item_count = 1; optional int32 n = 2; }
		message B { message C { Size size = 1; Unit unit = 2; } }`,
		sr.SchemaReference{Name: "size.proto", Subject: "s2", Version: 1}, unit)
	seed(4, `import "other.proto"; message A {}`)
	var imports string
	for path := range builtIn {
		imports += fmt.Sprintf("import %q;", path)
	}
	seed(5, imports+`message A { google.type.Date day = 1 [(confluent.field_meta) = {tags: ["PII"]}]; }`)

	f := JSON(registry.Server{URL: []string{server.URL()}}.Topic("t"))
	if err := f.(operator.Starter).Start(t.Context(), operator.Site{}); err != nil {
		t.Fatal(err)
	}
	for value, want := range map[string]string{
		"\x03\x00":                         `{"item_count":0}`,
		"\x03\x00\x08\x03\x10\x00":         `{"item_count":-2,"n":0}`,
		"\x03\x04\x02\x00":                 `{"size":null,"unit":"GRAM"}`,
		"\x03\x04\x02\x00\x0a\x02\x08\x01": `{"size":{"unit":"METER"},"unit":"GRAM"}`,
		"\x05\x00\x0a\x02\x10\x03":         `{"day":{"year":0,"month":3,"day":0}}`,
		"\x03\x00\x08":                     "invalid wire-format",
		"\x03\x02\x0a":                     "which does not have it",
		"\x03":                             "does not say which message",
		"\x04\x00":                         "imports other.proto without a reference",
	} {
		var got json.RawMessage
		err := f.Decode([]byte("\x00\x00\x00\x00"+value), &got)
		if string(got) != want && !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %s and %v, want %s", value, got, err, want)
		}
	}
}
