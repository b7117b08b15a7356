package redact

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/flyball-stream/flyball/actors/stats"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// private has the fields of the node API that may contain keys, records, flags or the texts of errors, each with the
// function that returns its new text, given the mark. A field with nil is cleared.
var private = map[protoreflect.FullName]func(string) string{
	"node.v1.Absence.reason":                      marked,
	"node.v1.CheckpointRun.failure":               marked,
	"node.v1.CheckpointStats.Bucket.address":      marked,
	"node.v1.CheckpointStats.Bucket.failure":      marked,
	"node.v1.CheckpointStats.failure":             marked,
	"node.v1.Failure.cause":                       marked,
	"node.v1.Failure.values":                      nil,
	"node.v1.GetClusterResponse.trouble":          marked,
	"node.v1.GetVertexResponse.HotKey.key":        nil,
	"node.v1.Job.arguments":                       nil,
	"node.v1.Job.directory":                       nil,
	"node.v1.Job.reason":                          marked,
	"node.v1.Job.restart_reason":                  marked,
	"node.v1.JobEvent.caller":                     nil,
	"node.v1.JobEvent.detail":                     nil,
	"node.v1.JobStats.Hold.cause":                 marked,
	"node.v1.JobStats.Hold.example":               nil,
	"node.v1.JobStats.StepTrouble.remedy":         marked,
	"node.v1.JobStats.StepTrouble.what":           marked,
	"node.v1.JobStats.Wait.for":                   always("something outside the flow"),
	"node.v1.JobStats.Wait.remedy":                marked,
	"node.v1.JobStats.failure":                    marked,
	"node.v1.JobStats.trouble":                    marked,
	"node.v1.ListCheckpointRunsResponse.warnings": marked,
	"node.v1.ListCheckpointsResponse.warnings":    marked,
	"node.v1.ListEventsResponse.warnings":         marked,
	"node.v1.ListSplitsResponse.Split.id":         nil,
	"node.v1.ListSplitsResponse.Split.name":       nil,
	"node.v1.ListSplitsResponse.Split.offset":     nil,
	"node.v1.ListSplitsResponse.Split.position":   nil,
	"node.v1.Node.drain_progress":                 marked,
	"node.v1.Node.reason":                         marked,
	"node.v1.ReadHistoryResponse.warnings":        marked,
	"node.v1.StateCopy.reason":                    marked,
	"node.v1.Status.unavailable":                  marked,
	"node.v1.TaskStats.Split.name":                nil,
	"node.v1.TunerStatus.Rejection.why":           marked,
	"node.v1.WorkloadStats.HotKey.key":            always(stats.Hidden),
}

func marked(mark string) string { return mark }

func always(text string) func(string) string { return func(string) string { return text } }

// restateFailure puts the step of a failure back into the texts that have been hidden.
func restateFailure(m proto.Message, mark string) {
	restate := func(text *string, f *nodev1.Failure) {
		if *text != "" && f.GetStep() != "" {
			*text = fmt.Sprintf("step %q: %s", f.Step, mark)
		}
	}
	switch m := m.(type) {
	case *nodev1.Job:
		restate(&m.Reason, m.Failure)
	case *nodev1.JobStats:
		if p := stats.Phase(m.Phase); p != stats.Waiting && p != stats.StandingBy { // their Failure describes a wait
			restate(&m.Failure, m.LastFailure)
		}
		if m.Recovering {
			m.Trouble = stats.HadToRestart + mark
		}
	}
}

// Private returns a copy of an answer of the node API without keys, flags and the texts of errors. Texts that were
// composed of these, such as the findings of a status, stay: the caller makes them again from the copy.
func Private[M proto.Message](answer M) M { return Mark(answer, stats.Hidden) }

// Mark is [Private] with another mark in place of the texts.
func Mark[M proto.Message](answer M, mark string) M {
	answer = proto.CloneOf(answer)
	hideFields(answer.ProtoReflect(), mark)
	return answer
}

func hideFields(m protoreflect.Message, mark string) {
	for f, v := range m.Range {
		hide, isPrivate := private[f.FullName()]
		switch {
		case isPrivate && hide == nil:
			m.Clear(f)
		case f.IsMap() || !isPrivate && f.Kind() != protoreflect.MessageKind: // maps have names and numbers
		case f.IsList():
			for i := range v.List().Len() {
				v.List().Set(i, hideValue(v.List().Get(i), hide, mark))
			}
		default:
			m.Set(f, hideValue(v, hide, mark))
		}
	}
	restateFailure(m.Interface(), mark)
}

// hideValue hides a string with a function, or the fields of a message if that is nil.
func hideValue(v protoreflect.Value, hide func(string) string, mark string) protoreflect.Value {
	if hide == nil {
		hideFields(v.Message(), mark)
	} else if v.String() != "" {
		return protoreflect.ValueOfString(hide(mark))
	}
	return v
}

// IsPrivate reports whether [Private] hides a field.
func IsPrivate(f protoreflect.FieldDescriptor) bool {
	_, ok := private[f.FullName()]
	return ok
}
