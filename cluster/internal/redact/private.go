package redact

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/flyball-stream/flyball/actors/stats"
)

// private has the fields of the node API that may contain keys, records, flags or the texts of errors, each with the
// function that replaces its text. A field with nil is cleared.
var private = map[protoreflect.FullName]func(string) string{
	"node.v1.Absence.reason":                      Hide,
	"node.v1.CheckpointRun.failure":               Hide,
	"node.v1.CheckpointStats.Bucket.address":      Hide,
	"node.v1.CheckpointStats.Bucket.failure":      Hide,
	"node.v1.CheckpointStats.failure":             Hide,
	"node.v1.GetClusterResponse.trouble":          Hide,
	"node.v1.GetVertexResponse.HotKey.key":        nil,
	"node.v1.Job.arguments":                       nil,
	"node.v1.Job.directory":                       nil,
	"node.v1.Job.reason":                          hideFailure,
	"node.v1.JobEvent.caller":                     nil,
	"node.v1.JobEvent.detail":                     nil,
	"node.v1.JobStats.Wait.for":                   func(string) string { return "something outside the flow" },
	"node.v1.JobStats.failure":                    hideFailure,
	"node.v1.JobStats.trouble":                    hideTrouble,
	"node.v1.ListCheckpointRunsResponse.warnings": Hide,
	"node.v1.ListCheckpointsResponse.warnings":    Hide,
	"node.v1.ListEventsResponse.warnings":         Hide,
	"node.v1.ListSplitsResponse.Split.id":         nil,
	"node.v1.ListSplitsResponse.Split.offset":     nil,
	"node.v1.Node.drain_progress":                 Hide,
	"node.v1.Node.reason":                         Hide,
	"node.v1.ReadHistoryResponse.warnings":        Hide,
	"node.v1.Status.unavailable":                  Hide,
	"node.v1.TunerStatus.Rejection.why":           Hide,
	"node.v1.WorkloadStats.HotKey.key":            Hide,
}

// Hide returns a mark in place of a text, or "" if that is empty.
func Hide(text string) string {
	if text == "" {
		return ""
	}
	return stats.Hidden
}

// hideFailure keeps the step that has failed.
func hideFailure(text string) string {
	if step := stats.FailedStep(text); step != "" {
		return fmt.Sprintf("step %q: %s", step, stats.Hidden)
	}
	return Hide(text)
}

func hideTrouble(text string) string {
	if strings.HasPrefix(text, stats.HadToRestart) {
		return stats.HadToRestart + stats.Hidden
	}
	return Hide(text)
}

// Private returns a copy of an answer of the node API without keys, flags and the texts of errors. Texts that were
// composed of these, such as the findings of a status, stay: the caller makes them again from the copy.
func Private[M proto.Message](answer M) M {
	answer = proto.CloneOf(answer)
	hideFields(answer.ProtoReflect())
	return answer
}

func hideFields(m protoreflect.Message) {
	for f, v := range m.Range {
		hide, isPrivate := private[f.FullName()]
		switch {
		case isPrivate && hide == nil:
			m.Clear(f)
		case f.IsMap() || !isPrivate && f.Kind() != protoreflect.MessageKind: // maps have names and numbers
		case f.IsList():
			for i := range v.List().Len() {
				v.List().Set(i, hideValue(v.List().Get(i), hide))
			}
		default:
			m.Set(f, hideValue(v, hide))
		}
	}
}

// hideValue hides a string with a function, or the fields of a message if that is nil.
func hideValue(v protoreflect.Value, hide func(string) string) protoreflect.Value {
	if hide != nil {
		return protoreflect.ValueOfString(hide(v.String()))
	}
	hideFields(v.Message())
	return v
}

// IsPrivate reports whether [Private] hides a field.
func IsPrivate(f protoreflect.FieldDescriptor) bool {
	_, ok := private[f.FullName()]
	return ok
}
