package status

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/workload"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// fill gives everything in v a value of its own that is not zero, and that a narrower type would change.
func fill(t *testing.T, v reflect.Value, n *int64) {
	*n++
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(*n, *n)))
	case kind == reflect.Struct:
		for i := range v.NumField() {
			fill(t, v.Field(i), n)
		}
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(t, v.Elem(), n)
	case kind == reflect.Slice, kind == reflect.Array:
		if kind == reflect.Slice {
			v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		}
		for i := range v.Len() {
			fill(t, v.Index(i), n)
		}
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range 2 {
			key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			fill(t, key, n)
			fill(t, value, n)
			v.SetMapIndex(key, value)
		}
	case kind == reflect.String:
		v.SetString(fmt.Sprint("s", *n))
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(-*n<<40 - *n)
	case v.CanUint():
		v.SetUint(uint64(*n<<40 + *n%5 + 1))
	case v.CanFloat():
		v.SetFloat(float64(*n) + 0.1)
	default:
		t.Fatalf("a status cannot have a %v", v.Type())
	}
}

// differences returns the paths of the fields in which two values differ.
func differences(path string, a, b reflect.Value) (paths []string) {
	if reflect.DeepEqual(a.Interface(), b.Interface()) {
		return nil
	}
	switch kind := a.Kind(); {
	case kind == reflect.Struct && a.Type() != reflect.TypeFor[time.Time]():
		for i := range a.NumField() {
			paths = append(paths, differences(path+"."+a.Type().Field(i).Name, a.Field(i), b.Field(i))...)
		}
		return paths
	case kind == reflect.Pointer && !b.IsNil():
		return differences(path, a.Elem(), b.Elem())
	case kind == reflect.Slice && a.Len() == b.Len():
		paths = differences(path, a.Index(0), b.Index(0))
	}
	if paths == nil {
		return []string{path}
	}
	return paths
}

// sent returns a message as its receiver gets it.
func sent[M proto.Message](t *testing.T, m M) M {
	t.Helper()
	got := m.ProtoReflect().New().Interface().(M)
	b, err := proto.Marshal(m)
	if err == nil {
		err = proto.Unmarshal(b, got)
	}
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// TestEveryFieldIsSent fills each field of the engine's types, and finds it again after encoding and decoding.
func TestEveryFieldIsSent(t *testing.T) {
	for typ, m := range map[reflect.Type]proto.Message{
		reflect.TypeFor[stats.Job]():     &nodev1.JobStats{},
		reflect.TypeFor[stats.Answer]():  &nodev1.Findings{},
		reflect.TypeFor[stats.Hotspot](): &nodev1.Hotspot{},
		reflect.TypeFor[actors.Bound]():  &nodev1.MemoryBound{},
		reflect.TypeFor[plan.Warning]():  &nodev1.Plan_Warning{},
	} {
		full, empty := reflect.New(typ), reflect.New(typ)
		fill(t, full.Elem(), new(int64))
		for _, want := range []reflect.Value{full, empty} {
			proto.Reset(m)
			got := reflect.New(typ)
			decode(sent(t, encode(want.Interface(), m)), got.Interface())
			for _, path := range differences(typ.String(), want, got) {
				t.Errorf("%s is lost: add it to the schema in proto/node/v1, or to the table renamed", path)
			}
		}
	}
}

// TestEnumerations compares the last constant of each enumeration with the schema, which notices an insertion.
func TestEnumerations(t *testing.T) {
	r := encode(&governor.Reason{WindowBound: governor.BoundFloor}, &nodev1.GovernorStats_Reason{})
	s := encode(&governor.Proposal{Bound: governor.IntervalExpiry, Conflict: governor.LatencyBelowFiring},
		&nodev1.JobStats_Schedule{})
	got := fmt.Sprint(r.RateBound, r.WindowBound, r.Conflict, s.Bound, s.Conflict)
	const want = "FLOW_LIMIT_NONE FLOW_LIMIT_FLOOR GOAL_CONFLICT_NONE INTERVAL_RULE_EXPIRY " +
		"GOAL_CONFLICT_LATENCY_BELOW_FIRING"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, next := range []fmt.Stringer{
		governor.Bound(len(nodev1.FlowLimit_name) - 1), governor.IntervalBound(len(nodev1.IntervalRule_name) - 1),
		governor.Conflict(len(nodev1.GoalConflict_name) - 1),
	} {
		if !strings.ContainsAny(next.String(), "0123456789") { // a value without a name shows its number
			t.Errorf("the schema lacks the %T %q", next, next)
		}
	}
}

// TestNew makes the status of a job with a slow sink, and with values that protobuf does not like.
func TestNew(t *testing.T) {
	s := &stats.Job{Flow: "f", Failure: "bad \xff", Measured: 10 * time.Second, Tasks: []stats.Task{
		{Vertex: "in", Source: true, Outputs: [][]int{{1}}, Watermark: operator.MinTimestamp,
			Lately: stats.Lately{Blocked: 0.9, BlockedByOutput: [][]float64{{0.9}}}},
		{Vertex: "out", Sink: true, Steps: []string{"files"}, Sinks: []bool{true},
			Lately:   stats.Lately{Working: 0.95, Records: 9500, Steps: []float64{0.95}},
			Workload: &stats.Workload{Rate: 1, HotKeys: []workload.HotKey{{Key: "\x80é", Share: 0.5}}}},
	}}
	in, out := &plan.Vertex{Name: "in", Steps: []int{0}}, &plan.Vertex{ID: 1, Name: "out", Parallelism: 3}
	p := &plan.Plan{
		Graph:    &plan.Graph{Steps: []*plan.Step{{Name: "in", At: plan.Position{File: "f.go", Line: 7}}}},
		Vertices: []*plan.Vertex{in, out}, Edges: []*plan.Edge{{From: in, To: out, Partitioning: plan.Hash}},
	}
	bound := actors.Bound{Garbage: memory.Garbage{Factor: math.Inf(1)}}
	m := sent(t, New(&nodev1.Job{Reason: s.Failure}, s, p, bound, time.Time{}))

	hops, edge := m.Findings.Paths[0].Hops, m.Plan.Edges[0]
	got := fmt.Sprintln(hops[len(hops)-1].Cause, hops[len(hops)-1].Step, m.Hotspots[0].Share, m.Stats.Failure,
		m.Stats.Tasks[1].Workload.HotKeys[0].Key, m.Stats.Tasks[0].WatermarkNanos == math.MinInt64,
		edge.To, edge.Partitioning, m.Plan.Vertices[1].Parallelism, m.Plan.Steps[0].At.Line, Bound(m).Garbage.Factor)
	if want := `sink files 0.5 bad \xff \x80é true 1 hash 3 7 +Inf` + "\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
	if tasks := Stats(&nodev1.Status{}).Tasks; tasks != nil {
		t.Errorf("a status without stats has the tasks %v", tasks)
	}
}

// TestAddFigures adds the stats of an epoch to the stats of earlier epochs.
func TestAddFigures(t *testing.T) {
	earlier := &nodev1.Figures{
		RecordsRead: 100, RecordsWritten: 10, Checkpoints: 5, FailedCheckpoints: 1, Restarts: 1,
		Checkpoint: &nodev1.Checkpoint{Id: 7}, RecordsReadPerSecond: 9,
	}
	s := stats.Job{
		Attempt: 3,
		Tasks: []stats.Task{
			{Source: true, RecordsIn: 20, Watermark: 5e9}, {Sink: true, Written: 2, Watermark: 6e9},
		},
		Checkpoints: stats.Checkpoints{Completed: 2, Failed: 3},
	}
	got := AddFigures(earlier, &s)
	if got.RecordsRead != 120 || got.RecordsWritten != 12 || got.Checkpoints != 7 || got.FailedCheckpoints != 4 ||
		got.Restarts != 3 || got.Checkpoint.Id != 7 || got.Watermark.Seconds != 5 || got.RecordsReadPerSecond != 0 {
		t.Errorf("got %v", got)
	}
	if earlier.RecordsRead != 100 {
		t.Errorf("the earlier stats have changed: %v", earlier)
	}
}
