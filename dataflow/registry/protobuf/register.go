package protobuf

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jhump/protoreflect/v2/protoprint"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/registry/internal/schemas"
)

// register registers the imports of a message's file and then the file itself. If a read-only registry does not have
// them, it finds a version that declares the message in the same way.
func register(c *schemas.Client, m protoreflect.MessageDescriptor) (*schemas.Version, error) {
	var id int
	s, err := schemaOf(c, m.ParentFile())
	if err == nil {
		id, err = c.Put(s)
	}
	if errors.Is(err, schemas.ErrNotRegistered) {
		id, err = c.Latest(func(all []sr.Schema) error {
			s = all[len(all)-1]
			return checkVersion(m, all)
		})
	}
	if err != nil {
		return nil, err
	}

	f, err := parseFile(s)
	if err != nil {
		return nil, operator.Permanent(fmt.Errorf("write %s as a schema: %w", m.ParentFile().Path(), err))
	}
	return &schemas.Version{Header: schemas.Header(id, f.messages[m.FullName()].index)}, nil
}

// schemaOf returns a file as a schema with references to its imports, which it registers.
func schemaOf(c *schemas.Client, f protoreflect.FileDescriptor) (s sr.Schema, err error) {
	s.Type = sr.TypeProtobuf
	var printer protoprint.Printer
	if hasMapAndMessage(f.Messages()) {
		printer.CustomSortFunction = fieldsLast
	}
	if s.Schema, err = printer.PrintProtoToString(f); err != nil {
		return s, operator.Permanent(fmt.Errorf("write %s as a schema: %w", f.Path(), err))
	}

	for i := range f.Imports().Len() {
		other := f.Imports().Get(i)
		if isBuiltIn(other.Path()) {
			continue
		}
		imported, err := schemaOf(c, other)
		if err != nil {
			return s, err
		}

		ref, err := c.PutImport(other.Path(), imported)
		if err != nil {
			return s, err
		}
		s.References = append(s.References, ref)
	}

	return s, nil
}

// hasMapAndMessage reports whether a message has both a map field and a nested message. Clients agree on the index
// of the nested message only if the text declares it first; see [file].
func hasMapAndMessage(messages protoreflect.MessageDescriptors) bool {
	entries := 0
	for i := range messages.Len() {
		if m := messages.Get(i); m.IsMapEntry() {
			entries++
		} else if hasMapAndMessage(m.Messages()) {
			return true
		}
	}
	return entries > 0 && entries < messages.Len()
}

// fieldsLast orders the fields of a message after its other declarations.
func fieldsLast(a, b protoprint.Element) bool {
	return a.Kind() != protoprint.KindField && b.Kind() == protoprint.KindField
}

// isBuiltIn reports whether registries have a file that was not registered.
func isBuiltIn(path string) bool {
	dirs := []string{"google/protobuf/", "google/type/", "confluent/"}
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(path, dir) })
}
