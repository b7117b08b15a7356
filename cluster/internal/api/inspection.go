package api

import (
	"context"
	"errors"
	"math"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/cluster/internal/overview"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/peek"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// stateTime is how long a read of state waits for its task. It is less than [RowTime], so that a node that has passed
// the request on learns why there is no answer.
const stateTime = RowTime - 500*time.Millisecond

// An Inspection answers the requests of the InspectService about one job that this process leads. It ignores their
// names.
type Inspection struct {
	Job func() *actors.Job // a replica has another one in each term
}

// ListInspectable lists the steps.
func (x Inspection) ListInspectable(
	context.Context, *nodev1.ListInspectableRequest,
) (*nodev1.ListInspectableResponse, error) {
	return Inspectables(actors.InspectorOf(x.Job()).Steps()), nil
}

// Inspectables converts the descriptions of steps.
func Inspectables(steps []*peek.Step) *nodev1.ListInspectableResponse {
	a := &nodev1.ListInspectableResponse{}
	for _, s := range steps {
		step := &nodev1.InspectableStep{
			Name: s.Name, RecordType: s.Stream.Type(), TapByKey: s.Stream.Keys != nil, HasState: s.Keys != nil,
			StateStep: s.StateStep,
		}
		for _, keys := range []*peek.Keys{s.Stream.Keys, s.Keys} {
			if keys != nil {
				step.KeyType, step.KeyExample = keys.Type(), keys.Example()
			}
		}
		a.Steps = append(a.Steps, step)
	}
	return a
}

// Tap reads a tap.
func (x Inspection) Tap(ctx context.Context, q *nodev1.TapRequest) (*nodev1.TapResponse, error) {
	tap := message.Tap{Step: q.Step, Key: q.GetKey(), HasKey: q.Key != nil, Text: q.Text}
	s, err := actors.InspectorOf(x.Job()).Tap(ctx, tap, q.Cursor)
	if err != nil {
		return nil, inspectionError(err)
	}
	a := &nodev1.TapResponse{
		Cursor: s.Cursor, Passed: s.Passed, Selected: s.Selected, Examined: s.Examined, Restarted: s.HasRestarted,
		Notes: s.Notes,
	}
	for _, r := range s.Records {
		a.Records = append(a.Records, &nodev1.TappedRecord{
			Time: optionalTime(r.Time), EventTime: optionalTime(r.At), Subtask: int32(r.Subtask),
			Key:  optionalKey(r.Record),
			Json: r.JSON, Cut: r.IsCut,
		})
	}
	return a, nil
}

// ListDropped lists the latest dropped records.
func (x Inspection) ListDropped(
	ctx context.Context, q *nodev1.ListDroppedRequest,
) (*nodev1.ListDroppedResponse, error) {
	records, notes, err := actors.InspectorOf(x.Job()).Dropped(ctx, q.Step)
	if err != nil {
		return nil, inspectionError(err)
	}
	a := &nodev1.ListDroppedResponse{Notes: notes}
	for _, r := range records {
		a.Records = append(a.Records, &nodev1.DroppedRecord{
			Step: r.Step, Subtask: int32(r.Subtask), Kind: nodev1.DropKind(r.Kind), Time: optionalTime(r.Time),
			EventTime: optionalTime(r.At), Key: optionalKey(r.Record), Json: r.JSON, Cut: r.IsCut, Reason: r.Reason,
			Origin: r.Origin, Diverted: r.IsDiverted,
		})
	}
	return a, nil
}

// GetState reads the state of a key.
func (x Inspection) GetState(ctx context.Context, q *nodev1.GetStateRequest) (*nodev1.GetStateResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, stateTime)
	defer cancel()
	return GetState(ctx, actors.InspectorOf(x.Job()).State(), q)
}

// ListStateKeys lists keys.
func (x Inspection) ListStateKeys(
	ctx context.Context, q *nodev1.ListStateKeysRequest,
) (*nodev1.ListStateKeysResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, stateTime)
	defer cancel()
	return ListStateKeys(ctx, actors.InspectorOf(x.Job()).State(), q)
}

// GetState answers a request for the state of a key.
func GetState(ctx context.Context, r actors.StateReader, q *nodev1.GetStateRequest) (*nodev1.GetStateResponse, error) {
	page := peek.Page{
		Table: q.Table, Offset: int(min(q.Offset, math.MaxInt32/4)), Limit: int(min(q.Limit, math.MaxInt16)),
	}
	s, err := r.Get(ctx, q.Step, q.Key, page)
	if err != nil {
		return nil, inspectionError(err)
	}
	a := &nodev1.GetStateResponse{
		Key: s.Key, KeyGroup: int32(s.Group), Subtask: int32(s.Subtask), Node: s.Host,
		Watermark: optionalTime(s.Watermark),
	}
	for _, t := range s.Tables {
		table := &nodev1.StateTable{Name: t.Name, Total: uint64(t.Total), Offset: uint64(t.Offset)}
		for _, e := range t.Entries {
			table.Entries = append(table.Entries, &nodev1.StateEntry{
				Label: e.Label, WindowStart: optionalTime(e.Start), WindowEnd: optionalTime(e.End),
				Time:    optionalTime(e.At),
				Expires: optionalTime(e.Expires), Json: e.JSON, Cut: e.IsCut,
			})
		}
		a.Tables = append(a.Tables, table)
	}
	return a, nil
}

// ListStateKeys answers a request for a listing of keys.
func ListStateKeys(
	ctx context.Context, r actors.StateReader, q *nodev1.ListStateKeysRequest,
) (*nodev1.ListStateKeysResponse, error) {
	keys, next, err := r.List(ctx, q.Step, q.Cursor, int(min(q.Limit, math.MaxInt16)))
	if err != nil {
		return nil, inspectionError(err)
	}
	return &nodev1.ListStateKeysResponse{Keys: keys, Cursor: next}, nil
}

func optionalTime(t operator.Timestamp) *timestamppb.Timestamp { return overview.EventTime(int64(t)) }

func optionalKey(r peek.Record) *string {
	if !r.HasKey {
		return nil
	}
	return &r.Key
}

// inspectionError gives an error of an [actors.Inspector] its code. A run that has ended may be followed by another
// epoch, so that is no reason to give up.
func inspectionError(err error) error {
	code := connect.CodeInternal
	switch {
	case errors.Is(err, actors.ErrNoStep), errors.Is(err, actors.ErrNoTable):
		code = connect.CodeNotFound
	case errors.Is(err, actors.ErrBadKey), errors.Is(err, actors.ErrBadCursor):
		code = connect.CodeInvalidArgument
	case errors.Is(err, actors.ErrNoKeys):
		code = connect.CodeFailedPrecondition
	case errors.Is(err, actors.ErrNoAnswer), errors.Is(err, actors.ErrNotRunning):
		code = connect.CodeUnavailable
	}
	return connect.NewError(code, err)
}
