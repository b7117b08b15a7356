// Package status converts what the engine knows of a job to the message [nodev1.Status], and back.
//
// The message is the one source of the command why, of pages and of metrics. [New] makes it where the job runs. [Stats]
// and [Bound] give its parts to the code that judges and shows them, wherever that runs.
//
// Fields are matched by name. So a new field in package stats needs a field of that name in stats.proto, and no code
// here. A test fails until it has one.
//
// The package belongs to the engine: programs do not import it.
package status

import (
	"regexp"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// New returns the status of a job at a time. It has no trend.
func New(record *nodev1.Job, s *stats.Job, p *plan.Plan, b actors.Bound, now time.Time) *nodev1.Status {
	record = proto.CloneOf(record)
	record.Reason = validUTF8(record.Reason)
	m := &nodev1.Status{
		Job: record, Time: timestamppb.New(now), Plan: encodePlan(p), Stats: encode(s, &nodev1.JobStats{}),
		Bound: encode(&b, &nodev1.MemoryBound{}),
	}
	SetFindings(m, s)
	return m
}

// SetFindings sets the findings and hotspots of a status to those of some stats.
func SetFindings(m *nodev1.Status, s *stats.Job) {
	why := s.Why()
	m.Findings, m.Hotspots = encode(&why, &nodev1.Findings{}), nil
	for _, h := range s.Hotspots() {
		m.Hotspots = append(m.Hotspots, encode(&h, &nodev1.Hotspot{}))
	}
}

// Stats returns the stats in a status.
func Stats(m *nodev1.Status) (s stats.Job) {
	decode(m.GetStats(), &s)
	s.Recovering = IsRecovering(m.GetStats())
	return s
}

// IsRecovering returns [stats.Job.Recovering]. A leader of an earlier release lacks that field, and has the failure as
// its trouble.
func IsRecovering(s *nodev1.JobStats) bool {
	return s.GetRecovering() || s.GetLastFailure() == nil && s.GetTrouble() == stats.HadToRestart+s.GetFailure()
}

// Failure returns the message of a failure.
func Failure(f *stats.Failure) *nodev1.Failure { return encode(f, &nodev1.Failure{}) }

// SetTrouble sets the reason in the record of a running job to its trouble.
func SetTrouble(record *nodev1.Job, s *stats.Job) {
	record.Reason = s.Trouble
	if s.IsRecovering() && s.LastFailure != nil {
		record.Failure = Failure(s.LastFailure)
	}
}

// SetFailure sets the reason in the record of a job to the error that has ended it.
func SetFailure(record *nodev1.Job, err error) {
	record.Reason = err.Error()
	record.Failure = Failure(message.FailureOf(err))
}

// Bound returns the memory bound in a status.
func Bound(m *nodev1.Status) (b actors.Bound) {
	decode(m.GetBound(), &b)
	return b
}

// encodePlan leaves out the functions of a plan, and replaces its pointers by indexes.
func encodePlan(p *plan.Plan) *nodev1.Plan {
	m := &nodev1.Plan{Fingerprint: p.Fingerprint, Guarantee: p.Graph.Guarantee, KeyGroups: int64(p.Graph.Groups)}
	positions := map[string]plan.Position{}
	for _, s := range p.Graph.Steps {
		positions[s.Name] = s.At
	}
	for _, s := range p.Graph.Steps {
		step := &nodev1.Plan_Step{
			Name: validUTF8(s.Name), Kind: validUTF8(s.Kind), At: encode(&s.At, &nodev1.Plan_Position{}),
			Source: s.Source != nil, Sink: s.Sink != nil, Served: s.Served != nil,
			PartOf: validUTF8(ownerOf(s, positions)),
		}
		for _, alias := range s.Aliases {
			step.Aliases = append(step.Aliases, validUTF8(alias))
		}
		for _, shape := range s.Outputs {
			step.Outputs = append(step.Outputs, typeOf(shape))
		}
		m.Steps = append(m.Steps, step)
	}
	for _, v := range p.Vertices {
		m.Vertices = append(m.Vertices, encode(v, &nodev1.Plan_Vertex{}))
	}
	for _, e := range p.Edges {
		m.Edges = append(m.Edges, &nodev1.Plan_Edge{
			From: int64(e.From.ID), To: int64(e.To.ID), Step: int64(e.Step), Port: int64(e.Port), Input: int64(e.Input),
			Partitioning: e.Partitioning.String(),
		})
	}
	for _, w := range p.Warnings {
		m.Warnings = append(m.Warnings, encode(&w, &nodev1.Plan_Warning{}))
	}
	return m
}

// ownerOf returns the step of which s is a part, or "". A part comes from the same call as its owner, and has its name
// with a suffix: one behind a slash, or one of the two of a source of webhooks.
func ownerOf(s *plan.Step, positions map[string]plan.Position) string {
	for i, r := range s.Name {
		owner, suffix := s.Name[:i], s.Name[i:]
		if r != '/' && suffix != "-ids" && suffix != "-once" {
			continue
		}
		if at, ok := positions[owner]; ok && at == s.At {
			return owner
		}
	}
	return ""
}

// typeOf returns the name of the type of some records.
func typeOf(shape operator.Shape) string {
	b := shape.New()
	defer b.Release()
	return importPath.ReplaceAllString(operator.ViewOf(b).Value.Reflect().String(), "")
}

// importPath matches the directories of a package, which the names of types have in their type arguments.
var importPath = regexp.MustCompile(`[\w./~-]+/`)

// AddFigures adds the stats of an epoch to the stats of earlier epochs.
func AddFigures(earlier *nodev1.Figures, s *stats.Job) *nodev1.Figures {
	f, total := proto.CloneOf(earlier), s.Total()
	f.RecordsRead += uint64(total.Read)
	f.RecordsWritten += uint64(total.Written)
	f.Checkpoints += uint64(s.Checkpoints.Completed)
	f.FailedCheckpoints += uint64(s.Checkpoints.Failed)
	f.Restarts += uint64(s.Restarts())
	f.StateBytes, f.RecordsReadPerSecond = uint64(total.StateBytes), 0
	switch total.Watermark {
	case operator.MinTimestamp: // no record has been read yet
	case operator.MaxTimestamp:
		f.Watermark = nil
	default:
		f.Watermark = timestamppb.New(total.Watermark.Time())
	}
	if c := s.Checkpoints.Last; c.ID > 0 {
		f.Checkpoint = &nodev1.Checkpoint{Id: c.ID, Completed: timestamppb.New(c.At), DurationNanos: int64(c.Duration)}
	}
	return f
}
