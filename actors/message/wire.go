package message

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/dataflow/codec"
	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
)

// A Letter carries a message to another host.
type Letter struct {
	Job    uint64
	To     string // the name of an actor; "" for the host itself
	Call   uint64 // the number of a request, also in its answer; 0 for other messages
	Answer bool
	Body   any // a message, or the error that answers a request
}

// Encode returns the bytes of a letter.
func Encode(l Letter) ([]byte, error) {
	e := &linkv1.Envelope{Job: l.Job, To: l.To, Call: l.Call, Answer: l.Answer}
	switch m := l.Body.(type) {
	case error:
		e.Body = &linkv1.Envelope_Error{Error: errorToWire(m)}
	case HTTP:
		e.Body = &linkv1.Envelope_Http{Http: m}
	case Segment:
		e.Body = &linkv1.Envelope_Segment{Segment: m.Data}
	default:
		w, err := toWire(m)
		if err != nil {
			return nil, fmt.Errorf("encode message %T: %w", m, err)
		}
		e.Body = &linkv1.Envelope_Message{Message: w}
	}

	b, err := proto.Marshal(e)
	if err != nil {
		return nil, fmt.Errorf("encode message %T: %w", l.Body, err)
	}
	return b, nil
}

// Decode returns the letter that Encode has encoded. An error in it has lost its type. It keeps its text, the stack
// of a panic, whether it is permanent, and the fields of [FailureOf].
func Decode(b []byte) (Letter, error) {
	var e linkv1.Envelope
	if err := proto.Unmarshal(b, &e); err != nil {
		return Letter{}, fmt.Errorf("decode message: %w", err)
	}

	l := Letter{Job: e.Job, To: e.To, Call: e.Call, Answer: e.Answer}
	switch m := e.Body.(type) {
	case *linkv1.Envelope_Error:
		l.Body = errorFromWire(m.Error)
	case *linkv1.Envelope_Http:
		l.Body = HTTP(m.Http)
	case *linkv1.Envelope_Segment:
		l.Body = Segment{m.Segment}
	default:
		var err error
		if l.Body, err = fromWire(e.GetMessage()); err != nil {
			return Letter{}, fmt.Errorf("decode message %s: %w", e.GetMessage().GetType(), err)
		}
	}
	return l, nil
}

// A format encodes and decodes the messages of one type.
type format struct {
	encode func(msg any) ([]byte, error)
	decode func(b []byte) (any, error)
}

// formats returns the formats of all messages by the name of their type. HTTP and Segment have none: they are bytes.
var formats = sync.OnceValues(func() (map[string]format, error) {
	all := map[string]format{}
	return all, errors.Join(
		add[Assign](all), add[Limit](all), add[Inject](all), add[Drain](all), add[Durable](all), add[Aborted](all),
		add[Release](all), add[AskWatermark](all), add[Follow](all), add[WatermarkReached](all),
		add[SplitsRequested](all), add[EventTimeReached](all), add[Ended](all), add[Failed](all), add[Acked](all),
		add[Declined](all), add[CaughtUp](all), add[RowsSent](all), add[Vote](all), add[Loaded](all),
		add[Publishing](all), add[Scrub](all), add[Damaged](all),
		add[Committed](all), add[Filled](all), add[BatchRead](all), add[BatchPassed](all),
		add[Waiting](all), add[Lagging](all), add[Settled](all), add[AppendLog](all), add[CutLog](all),
		add[SealLog](all), add[Sealed](all), add[FoldLog](all), add[Folded](all), add[AdoptSegments](all),
		add[Schedule](all), add[StateOverLimit](all), add[SplitsFound](all), add[SplitsGone](all), add[Report](all),
		add[Deploy](all), add[Deployed](all), add[Start](all), add[Halt](all), add[CheckState](all),
		add[PrepareAssignment](all), add[AssignmentPrepared](all), add[EndTasks](all), add[SplitsReturned](all),
		add[Summarize](all), add[Summary](all), add[Propose](all), add[Proposed](all),
		add[ExpectState](all), add[LoadState](all), add[AssignmentAdopted](all), add[Handover](all), add[Flushed](all),
		add[SetRoster](all), add[FetchState](all), add[Leadership](all), add[ReadRow](all), add[Row](all),
		add[Subscribe](all), add[Subscribed](all), add[ReadCommits](all), add[Commits](all), add[ReadPage](all),
		add[Page](all), add[PutPack](all), add[BeginDownload](all), add[GetRange](all), add[Carried](all),
		add[ReadTap](all), add[TapSample](all), add[ListDropped](all), add[DroppedList](all),
		add[ReadState](all), add[KeyState](all), add[Reread](all), add[Rereading](all), add[Probe](all),
		add[ReadSegment](all), add[SaveManifest](all), add[Retain](all), add[NotifySources](all), add[Done](all))
})

// add adds the format of T to all.
func add[T any](all map[string]format) error {
	c, err := codec.For[T]()
	all[reflect.TypeFor[T]().String()] = format{
		encode: func(msg any) ([]byte, error) {
			m := msg.(T)
			return c.Append(nil, &m)
		},
		decode: func(b []byte) (any, error) {
			var m T
			rest, err := c.Decode(b, &m)
			if err == nil && len(rest) > 0 {
				err = codec.ErrCorrupt
			}
			return m, err
		},
	}
	return err
}

func formatOf(name string) (format, error) {
	all, err := formats()
	f, ok := all[name]
	if err == nil && !ok {
		err = errors.New("this build does not send messages of that type to other hosts")
	}
	return f, err
}

func toWire(msg any) (*linkv1.Message, error) {
	w := &linkv1.Message{Type: fmt.Sprintf("%T", msg)}
	f, err := formatOf(w.Type)
	if err != nil {
		return nil, err
	}

	switch m := msg.(type) {
	case Failed:
		if w.Error = errorToWire(m.Err.Err); w.Error != nil {
			w.Error.Remedy = m.Err.Remedy() // it depends on the type of the error
		}
	case Declined:
		w.Error = errorToWire(m.Err)
	}
	w.Value, err = f.encode(msg)
	return w, err
}

func fromWire(w *linkv1.Message) (any, error) {
	f, err := formatOf(w.GetType())
	if err != nil {
		return nil, err
	}
	msg, err := f.decode(w.GetValue())
	if err != nil {
		return nil, err
	}
	if !isPossible(msg) {
		return nil, fmt.Errorf("invalid content: %+v", msg)
	}

	switch m := msg.(type) {
	case Failed:
		m.Err.Err = errorFromWire(w.Error)
	case Declined:
		m.Err = errorFromWire(w.Error)
		return m, nil
	}
	return msg, nil
}

// isPossible reports whether a host may have sent a message. The receiver would panic on others.
func isPossible(msg any) bool {
	switch m := msg.(type) {
	case Inject:
		return m.Extent <= Nothing
	case Failed:
		return m.Err != nil && m.Err.Kind >= 0 && int(m.Err.Kind) < len(kindNames)
	case SaveManifest:
		return m.Manifest != nil
	case CheckState:
		return m.Manifest != nil
	case Deploy:
		return m.Assignment != nil && slices.Contains(m.Hosts, m.Leader)
	case SetRoster:
		return slices.Contains(m.Hosts, m.Leader)
	case FetchState:
		return m.Manifest != nil
	case Leadership:
		return m.Assignment != nil
	case PrepareAssignment:
		return m.Assignment != nil
	case GetRange:
		return len(m.Refs) > 0 && len(m.Offsets) == len(m.Refs) && (len(m.Data) == 0 || len(m.Data) == len(m.Refs))
	case Handover:
		return !slices.ContainsFunc(m.Steps, func(s StepHandover) bool { return len(s.Watermarks) != len(m.Groups) })
	}
	return true
}
