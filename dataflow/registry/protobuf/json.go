package protobuf

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/bufbuild/protocompile/linker"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/registry"
	"github.com/flyball-stream/flyball/dataflow/registry/internal/schemas"
)

// JSON returns a format that needs no generated code. It decodes each message with the schema that it was written with,
// to protobuf's JSON mapping with the field names of the schema. An unset field has its default value or, if it tracks
// presence, is null or missing. The format cannot encode.
//
// A value is not a record if it has an Any of a type that its schema does not import.
func JSON(s registry.Subject) format.Format[json.RawMessage] {
	f := &jsonFormat{}
	f.Subject = s
	return f
}

// A jsonFormat implements JSON. Several goroutines may use it at the same time.
type jsonFormat struct {
	schemas.Format
	known schemas.Cache[compiled] // by ID of the schema
}

// A compiled schema also has the types of its messages.
type compiled struct {
	parsed
	types linker.Resolver
}

var errJSONDecodes = errors.New("the format only decodes; write generated messages")

func (f *jsonFormat) CheckAppend() error { return errJSONDecodes }

func (f *jsonFormat) Append(dst []byte, _ *json.RawMessage) ([]byte, error) {
	return dst, errJSONDecodes
}

func (f *jsonFormat) Decode(data []byte, v *json.RawMessage) error {
	id, data, err := f.CutHeader(data)
	if err != nil {
		return err
	}
	schema, err := f.known.Get(id, f.fetch)
	if err != nil {
		return err
	}
	if *v, err = schema.decode(data); err != nil {
		return fmt.Errorf("a value of schema %d: %w", id, err)
	}
	return nil
}

// fetch gets a schema and its imports from the registry.
func (f *jsonFormat) fetch(id int) (c compiled, err error) {
	all, err := f.Get(id)
	if err != nil {
		return c, err
	}
	schema, path := all[len(all)-1], fmt.Sprint("schema ", id)
	files := map[string]sr.Schema{path: schema}
	if err := f.AddImports(files, schema); err != nil {
		return c, err
	}
	if c.file, c.err = parseFile(schema); c.err == nil {
		c.types, c.err = compile(path, files)
	}
	return c, nil
}

// decode converts a value that begins with the index of its message.
func (c compiled) decode(data []byte) (json.RawMessage, error) {
	if c.err != nil {
		return nil, c.err
	}
	name, data, err := c.file.cutName(data)
	if err != nil {
		return nil, err
	}
	t, err := c.types.FindMessageByName(name)
	if err != nil {
		return nil, err
	}
	m := t.New().Interface()
	if err := (proto.UnmarshalOptions{Resolver: c.types}).Unmarshal(data, m); err != nil {
		return nil, err
	}
	text, err := protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true, Resolver: c.types}.Marshal(m)
	if err != nil {
		return nil, err
	}
	var stable bytes.Buffer // the spaces of protojson differ between builds
	err = json.Compact(&stable, text)
	return stable.Bytes(), err
}
