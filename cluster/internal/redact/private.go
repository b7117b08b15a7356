package redact

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/flyball-stream/flyball/actors/stats"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// private has the fields of the node API that may contain keys, records, flags or the texts of errors, each with the
// function that replaces its text. A field with nil is cleared.
var private = map[protoreflect.FullName]func(string) string{
	"node.v1.Absence.reason":                      Hide,
	"node.v1.CheckpointRun.failure":               Hide,
	"node.v1.CheckpointStats.Bucket.address":      Hide,
	"node.v1.CheckpointStats.Bucket.failure":      Hide,
	"node.v1.CheckpointStats.failure":             Hide,
	"node.v1.Failure.cause":                       Hide,
	"node.v1.Failure.values":                      nil,
	"node.v1.GetClusterResponse.trouble":          Hide,
	"node.v1.GetVertexResponse.HotKey.key":        nil,
	"node.v1.Job.arguments":                       nil,
	"node.v1.Job.directory":                       nil,
	"node.v1.Job.reason":                          Hide,
	"node.v1.Job.restart_reason":                  Hide,
	"node.v1.JobEvent.caller":                     nil,
	"node.v1.JobEvent.detail":                     nil,
	"node.v1.JobStats.Wait.for":                   func(string) string { return "something outside the flow" },
	"node.v1.JobStats.failure":                    Hide,
	"node.v1.JobStats.trouble":                    Hide,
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

// restateFailure puts the step of a failure back into the texts that have been hidden.
func restateFailure(m proto.Message) {
	restate := func(text *string, f *nodev1.Failure) {
		if *text != "" && f.GetStep() != "" {
			*text = fmt.Sprintf("step %q: %s", f.Step, stats.Hidden)
		}
	}
	switch m := m.(type) {
	case *nodev1.Job:
		restate(&m.Reason, m.Failure)
	case *nodev1.JobStats:
		if stats.Phase(m.Phase) != stats.Waiting { // the text is then what the job waits for
			restate(&m.Failure, m.LastFailure)
		}
		if m.Recovering {
			m.Trouble = stats.HadToRestart + stats.Hidden
		}
	}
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
	restateFailure(m.Interface())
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
