package message

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"reflect"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/governor/workload"
	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
)

// messages returns a message of each type, and more of those types that have something to lose.
func messages() []any {
	part := snapshot.TaskSnapshot{
		Vertex: "count", Subtask: 3, Steps: []string{"count", "out"}, Watermark: -5, Watermarks: []int64{-5, 7},
		Memory: 1 << 40,
		Splits: []snapshot.SplitOffset{{Step: "in", ID: "a", Payload: []byte{1}, Offset: []byte{2}, Watermark: 9}},
		States: []snapshot.StateSnapshot{{
			Step: "count", State: "n", KeySchema: "k", ValueSchema: "v", Meaning: "m",
			Segments: []snapshot.Ref{{
				Segment: snapshot.Segment{
					Step: "count", State: "n", KeyGroup: 65535, Kind: snapshot.Delta, Entries: 7,
				},
				Generation: 2, Checkpoint: 5, Sequence: 9, Bytes: 11, CRC: 0xfedcba98,
			}},
		}},
		Commits: []snapshot.PendingCommit{{Step: "out", Subtask: 3, Token: []byte("token")}},
	}
	took := stats.PartTime{Took: time.Second, Vertex: "count", Subtask: 3, Step: "out"}
	task := TaskID{Number: 9, Vertex: 2, Subtask: 3, Host: 1}
	manifest := func(id uint64) *snapshot.Manifest {
		return &snapshot.Manifest{Info: snapshot.Info{ID: id}, Flow: "f", Tasks: []snapshot.TaskSnapshot{part}}
	}
	return append([]any{
		Assign{Unassigned: operator.MaxTimestamp, LastFinished: operator.MinTimestamp},
		Assign{Splits: []Split{
			{Split: operator.Split{ID: "a", Payload: []byte("p")}, Watermark: operator.MinTimestamp},
			{Split: operator.Split{ID: "b"}, Offset: []byte{}, Watermark: 4},
			{Split: operator.Split{ID: "c"}, Offset: []byte{0}, Done: true},
		}},
		Limit{operator.MaxTimestamp},
		Inject{Barrier{1 << 63, 4, Changed, 2, true, false, Complete, false, false, true, true, 5}},
		Inject{Barrier{2, 0, All, 1 << 63, false, true, Flawed, true, false, true, false, 0}},
		Inject{Barrier{3, 1, Nothing, 0, true, false, Loading, false, true, false, false, 0}},
		Vote{3, true}, Loaded{4}, Publishing{},
		Drain{Loading}, Durable{4, 3}, Aborted{5}, Release{6, -7, true},
		Summarize{}, Summary{[]byte{1}}, Propose{7, 1, []workload.Request{{Task: 2, Mean: 0.5}}},
		Proposed{[]workload.Proposal{{Task: 2, Transfers: []workload.Transfer{{To: 1}}}}},
		Schedule{}, Schedule{8, time.Unix(5, 6).UTC(), time.Minute, time.Second, true, "in", Knobs{time.Millisecond},
			Stopping, true},
		AskWatermark{}, Follow{7, []operator.Timestamp{8}}, WatermarkReached{task, 2, 9, true},
		SplitsRequested{TaskID{}, 2}, EventTimeReached{task, 3, operator.MinTimestamp, true}, Ended{}, Ended{task},
		Acked{Task: task, Checkpoint: 5, Part: part, Dirty: 7, State: 8, Alignment: 9, Disk: took},
		Filled{4}, Waiting{4, true, true}, Lagging{task, time.Second, true, time.Millisecond}, Settled{5, true},
		AppendLog{snapshot.LogEntry{ID: 7, Commit: &snapshot.Commit{Tasks: []snapshot.TaskSnapshot{part}}}},
		Committed{task, 2, took}, BatchRead{1, 2}, BatchPassed{3}, StateOverLimit{"b", 1 << 50, 7, "full"},
		SplitsGone{"in", "b", []string{"a", "c"}},
		SplitsFound{"in", "b", []Split{{Split: operator.Split{ID: "a"}, Host: "b"}}, 5},
		Report{Attempt: 1, Host: 2, Tasks: []TaskReport{
			{task, stats.Task{Vertex: "count", Outputs: [][]int{{1}, {2, 3}}}},
		}},
		Deploy{
			Attempt: 2, Generation: 3, State: "s", Hosts: []string{"a", "b"}, Leader: "b", Apart: true,
			Assignment: &plan.Assignment{Version: 1, Vertices: []plan.Members{
				{Tasks: []plan.Task{{ID: 1, Subtask: 2, Host: 3}}, Owners: []uint16{0, 65535}},
			}},
			Kept:     []uint64{4, 5},
			Declared: map[string][]string{"count": {"n", "m"}},
			Restored: manifest(5),
		},
		Deployed{"store", 6, []string{"copy"}, true}, Start{3, map[string]string{"x": "a", "y": "b"}},
		CheckState{manifest(7), "copy"},
		Halt{time.Second}, Retain{[]uint64{1}}, NotifySources{7}, Probe{3, 7},
		SaveManifest{manifest(5), 9},
		ReadSegment{part.States[0].Segments[0]}, Segment{[]byte("data")}, Done{},
	}, moveMessages(task, part, manifest)...)
}

// moveMessages returns the messages that move state, tasks and the leader.
func moveMessages(task TaskID, part snapshot.TaskSnapshot, manifest func(uint64) *snapshot.Manifest) []any {
	return []any{
		PrepareAssignment{3, &plan.Assignment{Version: 2}, map[int]int{7: 1}}, AssignmentPrepared{task, 2},
		EndTasks{3, []int{1, 2}}, AssignmentAdopted{task, 2, true}, ExpectState{3, map[int]int64{1: 1 << 40}},
		LoadState{3, 5, []StepLoad{{1, "count", []int{65535}, part.States[0].Segments}}},
		SplitsReturned{task, []Split{{Split: operator.Split{ID: "a"}, Offset: []byte{1}}}},
		Flushed{2},
		PutPack{"owner", "pack", part.States[0].Segments}, BeginDownload{3, []uint64{4}},
		GetRange{"owner", "pack", 3, part.States[0].Segments[:1], []int64{7}, [][]byte{{1}}},
		Carried{"denied", part.States[0].Segments, Traffic{1, 2, 3, 4}},
		Handover{2, 5, []int{4, 6}, []StepHandover{{Watermarks: []int64{5, -7}}, {
			Watermarks: []int64{8, 9},
			State: &state.Encoded{Groups: []int{4, 6}, Tables: []state.EncodedTable{{
				Schema: state.Schema{State: "n", Key: "k", Value: "v", Meaning: "m"},
				Groups: []state.EncodedGroup{{Group: 4, Entries: 1, Data: []byte("data")}},
			}}},
		}}},
		SetRoster{3, []string{"", "b"}, "b", map[string]string{"y": "b"}, true}, FetchState{3, manifest(7), "x"},
		Leadership{
			Generation: 3, Assignment: &plan.Assignment{Version: 2}, Parallelism: 4, Note: []byte{1},
			Leader: LeaderState{Durable: 5, Next: 6, Active: []TaskID{task}, Sources: []SourceState{{
				Unassigned: []Split{{Split: operator.Split{ID: "a"}}}, Requests: []TaskID{task},
				Readers: []ReaderState{{Task: task, Splits: 2, Paused: true, At: -1}},
			}}},
			Counts: Counts{Counters: map[stats.CounterKey]int64{{Step: "in", Name: "late"}: 1}, Completed: 2},
		},
	}
}

// TestMessagesTravel encodes and decodes letters with all their fields.
func TestMessagesTravel(t *testing.T) {
	for _, m := range messages() {
		want := Letter{Job: 1 << 63, To: "3/task/4", Call: 5, Answer: true, Body: m}
		b, err := Encode(want)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Decode(b); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%T: got %+v, %v, want %+v", m, got, err, want)
		}
	}
	for _, b := range []any{"hello", nil} {
		if _, err := Encode(Letter{Body: b}); err == nil {
			t.Errorf("%T is encoded as a message", b)
		}
	}
}

// TestDecodeRefusesImpossibleMessages decodes messages on which a task or a host would panic.
func TestDecodeRefusesImpossibleMessages(t *testing.T) {
	for _, m := range []any{
		Inject{Barrier{Checkpoint: 1, Extent: Nothing + 1}}, Failed{Err: &TaskError{Kind: Hung + 1}},
		SaveManifest{}, CheckState{}, Deploy{Hosts: []string{"a"}, Leader: "a"},
		Deploy{Hosts: []string{"a"}, Assignment: &plan.Assignment{}},
		SetRoster{Leader: "a"}, FetchState{}, Leadership{}, GetRange{},
		PrepareAssignment{}, Handover{Groups: []int{1}, Steps: []StepHandover{{}}},
	} {
		b, err := Encode(Letter{Body: m})
		if err != nil {
			t.Fatal(err)
		}
		if l, err := Decode(b); err == nil {
			t.Errorf("%T: got %+v", m, l.Body)
		}
	}
	if l, err := Decode(nil); err == nil {
		t.Errorf("an empty letter: got %+v", l)
	}
}

// TestErrorsTravel checks that an error arrives with its text, the stack of a panic, its kind, and whether it would
// fail another attempt.
func TestErrorsTravel(t *testing.T) {
	panicked := &operator.Panic{Value: "boom", Record: "7", Stack: []byte("main.go:1")}
	for _, c := range []struct {
		err   error
		lasts bool
		stack string
	}{
		{errors.New("bad \xff line"), false, ""}, {fmt.Errorf("map: %w", panicked), false, "main.go:1"},
		{operator.Permanent(errors.New("no such column")), true, ""},
		{fmt.Errorf("put: %w", snapshot.ErrFenced), true, ""},
		{fmt.Errorf("put: %w", snapshot.ErrClosed), true, ""},
	} {
		want := Failed{&TaskError{Flow: "f", Step: "s", Subtask: 2, Attempt: 3, Kind: Memory, Err: c.err}, true}
		b, err := Encode(Letter{Body: want})
		if err != nil {
			t.Fatal(err)
		}
		l, err := Decode(b)
		got, ok := l.Body.(Failed)
		if err != nil || !ok {
			t.Fatalf("got %v, %v", l.Body, err)
		}
		if !got.Opening || got.Err.Kind != Memory || got.Err.Attempt != 3 || got.Err.Subtask != 2 {
			t.Errorf("got %+v, want %+v", got.Err, want.Err)
		}
		if IsLasting(got.Err) != c.lasts || string(got.Err.Stack()) != c.stack {
			t.Errorf("%v: lasting is %v, the stack %q", c.err, IsLasting(got.Err), got.Err.Stack())
		}
		if text := got.Err.Error(); c.err.Error()[:3] != got.Err.Err.Error()[:3] || text == "" {
			t.Errorf("got %q, want %q", text, want.Err)
		}
		b, _ = Encode(Letter{Body: Declined{TaskID{}, 2, false, "a", c.err}})
		if l, _ = Decode(b); l.Body.(Declined).Err.Error() != got.Err.Err.Error() {
			t.Errorf("declined with %v, want %v", l.Body.(Declined).Err, got.Err.Err)
		}
	}
}

// TestFailureFieldsTravel sends a failure as that of a task, and as the answer to a request.
func TestFailureFieldsTravel(t *testing.T) {
	cause := operator.Errorf("record %s: %w", operator.Quote(4711), &fs.PathError{Op: "open", Path: "a", Err: io.EOF})
	failed := &TaskError{Flow: "f", Step: "s", Kind: Sink, Err: cause}
	want := &stats.Failure{
		Step: "s", Kind: "sink", Cause: `flow "f": step "s": record …: open a: EOF`, Values: []string{"4711"},
		Remedy: remedies[Sink].system + restartsRemedy,
	}
	for _, body := range []any{Failed{Err: failed}, failed} {
		b, _ := Encode(Letter{Body: body})
		l, err := Decode(b)
		if err != nil {
			t.Fatal(err)
		}
		got, ok := l.Body.(error)
		if !ok {
			got = l.Body.(Failed).Err
		}
		if f := FailureOf(got); !reflect.DeepEqual(f, want) || got.Error() != failed.Error() {
			t.Errorf("%T: got %+v for %q, want %+v", body, f, got, want)
		}
	}

	earlier := errorFromWire(&linkv1.Error{Text: "only text"})
	if f := FailureOf(earlier); !reflect.DeepEqual(f, &stats.Failure{Cause: "only text"}) {
		t.Errorf("from an earlier release: got %+v", f)
	}
}

// TestAllFailuresTravel sends a failure of each kind.
func TestAllFailuresTravel(t *testing.T) {
	for kind := Internal; kind <= Hung; kind++ {
		b, err := Encode(Letter{Body: Failed{Err: &TaskError{Kind: kind, Err: errors.New("no answer")}}})
		if err != nil {
			t.Fatal(err)
		}
		l, err := Decode(b)
		if err != nil {
			t.Errorf("kind %d: %v", kind, err)
		} else if got := l.Body.(Failed).Err.Kind; got != kind {
			t.Errorf("got the kind %d, want %d", got, kind)
		}
	}
}

// FuzzDecode checks that Decode never panics, and returns only messages that Encode accepts.
func FuzzDecode(f *testing.F) {
	for _, m := range messages() {
		b, err := Encode(Letter{Body: m})
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		l, err := Decode(b)
		if err != nil {
			return
		}
		if f, ok := l.Body.(Failed); ok {
			_ = f.Err.Error()
		}
		if _, err := Encode(l); err != nil {
			t.Errorf("%+v cannot be encoded again: %v", l, err)
		}
	})
}
