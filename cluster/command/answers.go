package command

import (
	"encoding/json"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// Protobuf's JSON encoding writes 64-bit numbers as strings, which scripts cannot add up. Commands therefore print an
// encoding with numbers.

// textFields are 64-bit numbers that the first release printed as strings. They stay strings.
var textFields = []protoreflect.FullName{
	"node.v1.Job.run", "node.v1.Job.since", "node.v1.Node.round_trip_nanos",
	"node.v1.TakeSavepointResponse.checkpoint", "node.v1.ReadLogsResponse.read",
}

// fullMessages have all of their fields in JSON, including zero values, so that scripts need no defaults.
var fullMessages = []protoreflect.FullName{
	"node.v1.Figures", "node.v1.Checkpoint", "node.v1.RescaleJobResponse", "node.v1.DrainNodeResponse",
	"node.v1.Overview", "node.v1.Tiles", "node.v1.Finding", "node.v1.VertexFigures", "node.v1.EdgeFigures",
	"node.v1.Replication", "node.v1.StateCopy",
}

// fieldsIn converts an answer of a node to a value for JSON, with the field names of protobuf's JSON encoding.
func fieldsIn(answer proto.Message) map[string]any {
	m := answer.ProtoReflect()
	withZeros := slices.Contains(fullMessages, m.Descriptor().FullName())
	list, fields := m.Descriptor().Fields(), map[string]any{}
	for i := range list.Len() {
		f := list.Get(i)
		if m.Has(f) || withZeros && !f.HasPresence() {
			fields[f.JSONName()] = jsonValue(f, m.Get(f))
		}
	}
	return fields
}

// jsonValue converts the value of a field, which may be a map or a list.
func jsonValue(f protoreflect.FieldDescriptor, v protoreflect.Value) any {
	switch {
	case f.IsMap():
		entries := map[string]any{}
		for key, value := range v.Map().Range {
			entries[key.String()] = jsonScalar(f, f.MapValue().Kind(), value)
		}
		return entries
	case f.IsList():
		list := make([]any, v.List().Len())
		for i := range list {
			list[i] = jsonScalar(f, f.Kind(), v.List().Get(i))
		}
		return list
	}
	return jsonScalar(f, f.Kind(), v)
}

// jsonScalar converts a single value: a field, or one element of a list or map.
func jsonScalar(f protoreflect.FieldDescriptor, kind protoreflect.Kind, v protoreflect.Value) any {
	switch kind {
	case protoreflect.MessageKind:
		m := v.Message().Interface()
		if at, ok := m.(*timestamppb.Timestamp); ok {
			text, _ := protojson.Marshal(at) // fails only for years after 9999
			return json.RawMessage(text)
		}
		return fieldsIn(m)
	case protoreflect.EnumKind:
		if name := f.Enum().Values().ByNumber(v.Enum()); name != nil {
			return string(name.Name())
		}
		return int32(v.Enum()) // of a later release
	case protoreflect.Int64Kind:
		if slices.Contains(textFields, f.FullName()) {
			return strconv.FormatInt(v.Int(), 10)
		}
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		if slices.Contains(textFields, f.FullName()) {
			return strconv.FormatUint(v.Uint(), 10)
		}
	}
	return v.Interface()
}
