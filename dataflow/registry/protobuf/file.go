package protobuf

import (
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/flyball-stream/flyball/dataflow/registry/internal/schemas"
)

// A file has the messages of a schema in the registry. A value with the schema begins with the index of its message:
// the numbers of the enclosing messages, then its own number.
//
// Clients disagree on the numbers of nested messages. A map field implies a nested message for its entries. Confluent's
// Java clients count only the messages that the registry's text declares, and clients that work with descriptors also
// count the implied ones. The text decides; the other count is used for an index that means nothing in the text.
type file struct {
	names    map[string]protoreflect.FullName // by encoded index
	messages map[protoreflect.FullName]message
}

// A message is a declaration in a file.
type message struct {
	*descriptorpb.DescriptorProto
	index []int
}

// maxDepth is how deep message declarations may be nested.
const maxDepth = 32

// cutIndex returns a value without the index at its start. It returns an error if the value is
// another message than the wanted one.
func (f *file) cutIndex(data []byte, wanted protoreflect.FullName) ([]byte, error) {
	if len(data) > 0 && data[0] == 0 && f.names["\x00"] == wanted {
		return data[1:], nil // the first message of a file, as in most values
	}

	name, rest, err := f.cutName(data)
	if err == nil && name != wanted {
		return nil, fmt.Errorf("it is a message %s, not %s", name, wanted)
	}
	return rest, err
}

// cutName returns the name of a value's message, and the value without the index at its start.
func (f *file) cutName(data []byte) (protoreflect.FullName, []byte, error) {
	var header sr.ConfluentHeader
	index, rest, err := header.DecodeIndex(data, maxDepth)
	if err != nil {
		return "", nil, fmt.Errorf("it does not say which message it is: %v", err) // err may be io.EOF
	}

	name, ok := f.names[encodeIndex(index)]
	if !ok {
		return "", nil, fmt.Errorf("it is message %v of the schema, which does not have it", index)
	}
	return name, rest, nil
}

// encodeIndex returns the encoded form of an index.
func encodeIndex(index []int) string { return string(schemas.Header(0, index)[5:]) }

// parseFile returns the messages of a schema. It ignores the imports.
func parseFile(s sr.Schema) (*file, error) {
	if s.Type != sr.TypeProtobuf {
		return nil, fmt.Errorf("the schema is one of %v, not of protobuf", s.Type)
	}
	declared, isText, err := parse(s.Schema)
	if err != nil {
		return nil, fmt.Errorf("the schema cannot be read: %v", err)
	}

	f := &file{names: map[string]protoreflect.FullName{}, messages: map[protoreflect.FullName]message{}}
	f.add(declared.GetPackage(), nil, declared.MessageType, !isText)
	f.add(declared.GetPackage(), nil, declared.MessageType, isText)
	return f, nil
}

// add adds messages that are declared within a scope, unless their indexes are taken.
func (f *file) add(scope string, outer []int, messages []*descriptorpb.DescriptorProto, countEntries bool) {
	number := 0
	for _, m := range messages {
		name := protoreflect.FullName(strings.TrimPrefix(scope+"."+m.GetName(), "."))
		index := append(outer[:len(outer):len(outer)], number)
		if _, ok := f.messages[name]; !ok {
			f.messages[name] = message{m, index}
		}
		if m.GetOptions().GetMapEntry() {
			if countEntries {
				number++
			}
			continue
		}

		if _, ok := f.names[encodeIndex(index)]; !ok {
			f.names[encodeIndex(index)] = name
		}
		f.add(string(name), index, m.NestedType, countEntries)
		number++
	}
}

// parse parses a schema, which is source text or base64 of the binary form.
func parse(schema string) (declared *descriptorpb.FileDescriptorProto, isText bool, err error) {
	if b, err := base64.StdEncoding.DecodeString(schema); err == nil {
		declared = new(descriptorpb.FileDescriptorProto)
		return declared, false, proto.Unmarshal(b, declared)
	}
	handler := reporter.NewHandler(nil)
	tree, err := parser.Parse("schema.proto", strings.NewReader(schema), handler)
	if err != nil {
		return nil, true, err
	}

	parsed, err := parser.ResultFromAST(tree, false, handler)
	if err != nil {
		return nil, true, err
	}
	return parsed.FileDescriptorProto(), true, nil
}
