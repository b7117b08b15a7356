package protobuf

import (
	"context"
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/types/descriptorpb"
)

// compile returns the types of the file at a path and of its imports.
func compile(path string, files map[string]sr.Schema) (linker.Resolver, error) {
	find := func(path string) (found protocompile.SearchResult, err error) {
		s, ok := files[path]
		if !ok && builtIn[path] == "" {
			return found, fmt.Errorf("it imports %s without a reference; register it with one", path)
		} else if !ok {
			s.Schema = `syntax = "proto3"; ` + builtIn[path]
		}
		declared, isText, err := parse(s.Schema)
		if isText {
			found.Source = strings.NewReader(s.Schema)
		} else {
			declared.Name, found.Proto = &path, declared
			setJSONNames(declared.MessageType)
		}
		return found, err
	}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(protocompile.ResolverFunc(find))}
	linked, err := compiler.Compile(context.Background(), path)
	if err != nil {
		return nil, fmt.Errorf("the schema cannot be compiled: %v", err)
	}
	return linker.ResolverFromFile(linked[0]), nil
}

// setJSONNames gives each field its own name in JSON. The compiler needs one, and Python's clients register none.
func setJSONNames(messages []*descriptorpb.DescriptorProto) {
	for _, m := range messages {
		for _, f := range m.Field {
			f.JsonName = f.Name
		}
		setJSONNames(m.NestedType)
	}
}

// builtIn declares common files that schemas import without a reference, and that registries do not serve. The compiler
// has those of google/protobuf.
var builtIn = map[string]string{
	"confluent/meta.proto": `package confluent;
		import "google/protobuf/descriptor.proto";
		message Meta {
			string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4;
		}
		message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
		extend google.protobuf.FileOptions { Meta file_meta = 1088; }
		extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
		extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
		extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
		extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`,
	"confluent/type/decimal.proto": `package confluent.type;
		message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }`,
	"google/type/date.proto": `package google.type;
		message Date { int32 year = 1; int32 month = 2; int32 day = 3; }`,
	"google/type/decimal.proto": `package google.type;
		message Decimal { string value = 1; }`,
	"google/type/latlng.proto": `package google.type;
		message LatLng { double latitude = 1; double longitude = 2; }`,
	"google/type/money.proto": `package google.type;
		message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }`,
	"google/type/timeofday.proto": `package google.type;
		message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }`,
}
