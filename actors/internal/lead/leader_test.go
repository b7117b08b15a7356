package lead

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// hostMessages is a Messenger that receives only the messages to hosts.
type hostMessages func(msg any)

func (f hostMessages) SendHost(_ string, msg any)                  { f(msg) }
func (hostMessages) SendTask(*message.Deploy, message.TaskID, any) {}
func (hostMessages) SendLeader(*message.Deploy, any)               {}

// noHolds is an Observer that ignores holds, and expects nothing else.
type noHolds struct{ Observer }

func (noHolds) Holding([]stats.Hold) {}

// TestScheduleOfMicroBatches announces the time between the checkpoints of micro-batches to the hosts.
func TestScheduleOfMicroBatches(t *testing.T) {
	var got message.Schedule
	New(Config{
		Plan:        &plan.Plan{Graph: &plan.Graph{}},
		Deploy:      message.Deploy{Hosts: []string{"a"}, Assignment: &plan.Assignment{}},
		Observer:    noHolds{},
		Checkpoints: CheckpointConfig{Interval: -1},
		Batches:     &BatchConfig{Interval: time.Second, Every: 3},
		Messenger:   hostMessages(func(msg any) { got = msg.(message.Schedule) }),
	})
	if got.Interval != 3*time.Second || !got.Next.IsZero() {
		t.Errorf("got %v between checkpoints and the next one at %v, want the time of three batches, and none",
			got.Interval, got.Next)
	}
}

// taskMessages is a Messenger that receives only the messages to tasks.
type taskMessages func(task message.TaskID, msg any)

func (taskMessages) SendHost(string, any)                                  {}
func (f taskMessages) SendTask(_ *message.Deploy, t message.TaskID, m any) { f(t, m) }
func (taskMessages) SendLeader(*message.Deploy, any)                       {}

// TestSmallBatchesReachAllReaders releases batches with fewer records than readers. Each reader gets its share in time.
func TestSmallBatchesReachAllReaders(t *testing.T) {
	got := map[message.TaskID]int64{}
	l := &Leader{cfg: Config{Messenger: taskMessages(func(task message.TaskID, msg any) {
		got[task] += msg.(message.Release).Records
	})}}
	for i := range 5 {
		l.readers = append(l.readers, message.TaskID{Number: i})
	}

	for batch := range uint64(20) {
		l.release(&release{Batch: batch, Records: 2})
	}
	for _, r := range l.readers {
		if got[r] != 8 {
			t.Errorf("reader %d may read %d of 40 records, want 8", r.Number, got[r])
		}
	}
}
