package stats

import (
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/estimate"
)

// flowStats returns the stats of a flow in → work → out on four CPUs. The two subtasks of work are the
// bottleneck, because of their second step. If change is not nil, it changes the stats.
func flowStats(change func(s *Job)) Job {
	work := func(subtask int) Task {
		return Task{
			Vertex: "work", Subtask: subtask, Outputs: [][]int{{3}}, Steps: []string{"count", "score"},
			Sinks: []bool{false, false}, Lately: Lately{
				Working: 0.95, CPUs: 0.9, Records: 9500, Steps: []float64{0.05, 0.9},
				BlockedByOutput: [][]float64{{0}},
			},
		}
	}
	s := Job{
		Measured: 10 * time.Second, Process: Process{Used: 2, May: 4, Machine: 0.6, Collector: 0.1},
		Checkpoints: Checkpoints{Interval: 10 * time.Second},
		Tasks: []Task{
			{Vertex: "in", Source: true, Outputs: [][]int{{1, 2}}, Steps: []string{"in"}, Sinks: []bool{false},
				Lately: Lately{Working: 0.1, Blocked: 0.9, CPUs: 0.1, Readers: 0.1, Records: 19000,
					Steps: []float64{0.1}, BlockedByOutput: [][]float64{{0.44, 0.46}}}},
			work(0), work(1),
			{Vertex: "out", Sink: true, Steps: []string{"format", "files"}, Sinks: []bool{false, true},
				Lately: Lately{Working: 0.2, CPUs: 0.2, Records: 19000, Steps: []float64{0.05, 0.15}}},
		},
	}
	if change != nil {
		change(&s)
	}
	return s
}

// readOnly makes the source wait only for its readers, which use the given number of CPUs.
func readOnly(s *Job, readers float64) {
	s.Tasks[0].Lately = Lately{Working: 0.1, CPUs: 0.1, Readers: readers, Records: 100,
		Steps: []float64{0.1}, BlockedByOutput: [][]float64{{0, 0}}}
}

// slowSink makes the sink work all the time, mostly waiting for its destination.
func slowSink(s *Job) {
	for i := 1; i <= 2; i++ {
		s.Tasks[i].Lately.Working, s.Tasks[i].Lately.Blocked = 0.05, 0.95
		s.Tasks[i].Lately.BlockedByOutput = [][]float64{{0.95}}
	}
	s.Tasks[3].Lately.Working, s.Tasks[3].Lately.Steps = 0.98, []float64{0.03, 0.95}
	s.Tasks[3].Lately.CPUs = 0.03
}

// hotKey sends nearly all records to the second subtask.
func hotKey(s *Job) {
	s.Tasks[0].Lately.BlockedByOutput = [][]float64{{0, 0.9}}
	s.Tasks[1].Lately.Working, s.Tasks[1].Lately.Records = 0.05, 1000
}

// A whyTest changes the stats of a flow and has the expected answer.
type whyTest struct {
	name   string
	change func(s *Job)
	path   string // vertices and subtasks
	cause  Cause
	step   string
	says   string
	helps  string
}

var whyTests = []whyTest{
	{"a slow step", nil, "in work", CauseService, "score",
		"score takes 950µs a record. work[0] works 95% of the time and manages 1,000 records/s.",
		"more subtasks"},
	{"a step with a parallelism of its own", func(s *Job) { s.Tasks[1].Fixed = []bool{false, true} }, "in work",
		CauseService, "score", "", `or more subtasks than the flow sets for "score" (dataflow.Parallelism)`},
	{"a step that hangs", func(s *Job) {
		s.Tasks[1].Hang = &Hang{"score", InStep, 51 * time.Second, "sync.Mutex.Lock", "main.go:49"}
	}, "in work", CauseStuck, "score", "not returned for 51s. It waits (sync.Mutex.Lock) at main.go:49.", "the lock"},
	{"state on a disk", func(s *Job) {
		before := []State{{Step: "count", Name: "n"}, {Step: "score", Name: "best"}}
		before[0].Waited = time.Minute
		now := AddCounts(before, []State{
			{Step: "count", Name: "n", DiskCounts: DiskCounts{Waited: time.Second}},
			{Step: "score", Name: "best", DiskCounts: DiskCounts{Waited: 5 * time.Second, Misses: 4750}},
		})
		s.Tasks[1].Lately.Spilling = SpillingSince(before, now, s.Measured)
	}, "in work", CauseSpill, "score", `waits 60% of the time for the disk, mostly for state "best" of score; ` +
		"it has 0 B on disk and 0 B in memory, and misses 0.50 entries a record", "more memory (-memory)"},
	{"a slow sink", slowSink, "in work out", CauseSink, "files",
		"files takes 500µs a record, nearly all of it waiting.", "faster destination"},
	{"a slow sink on a machine that others keep busy", func(s *Job) {
		slowSink(s)
		s.Process.Machine = 1
	}, "in work out", CauseSink, "files", "nearly all of it waiting", "faster destination"},
	{"a sink that computes", func(s *Job) {
		slowSink(s)
		s.Tasks[3].Lately.CPUs = 0.9
	}, "in work out", CauseSink, "files", "works 98% of the time", "a cheaper encoding, or more subtasks"},
	{"a sink whose CPU time is unknown", func(s *Job) {
		slowSink(s)
		s.Tasks[3].Lately.CPUs = -1
	}, "in work out", CauseSink, "files", "works 98% of the time", "a faster destination or a cheaper encoding"},
	{"a hot key", hotKey, "in work", CauseHotKey, "score", "One gets 90% of the records of 2 subtasks", "finer key"},
	{"a subtask without stats shows no hot key", func(s *Job) {
		s.Tasks[0].Lately.BlockedByOutput = [][]float64{{0, 0.9}}
		s.Tasks[1].Lately = Lately{}
	}, "in work", CauseService, "score", "works 95%", "more subtasks"},
	{"a slow subtask is no hot key", func(s *Job) {
		s.Tasks[0].Lately.BlockedByOutput = [][]float64{{0, 0.9}}
		s.Tasks[1].Lately.Working = 0.3
	}, "in work", CauseService, "score", "works 95%", "more subtasks"},
	{"CPUs that this process uses", func(s *Job) { s.Process.Used = 3.8 }, "in work", CauseCPU,
		"score", "uses 3.8 of 4. Of its share, most is for work (1.80), " +
			"the garbage collector (0.38), out (0.20)",
		`more or faster CPUs, or less work in "score"`},
	{"CPUs that others use", func(s *Job) { s.Process.Machine = 0.99 }, "in work", CauseCPU,
		"score", "This process uses 2.0 of 4, and the machine's are in use 99% of the time", "more or faster"},
	{"many tasks and few CPUs", func(s *Job) {
		s.Process.Used, s.Process.Waited = 4, 20
		s.Tasks[1].Lately.CPUs, s.Tasks[2].Lately.CPUs = 0.05, 0.05
	}, "in work", CauseCPU, "score", "uses 4.0 of 4 and has work for 20.0 more", "more or faster"},
	{"a task that gets no CPU", func(s *Job) {
		s.Process.Machine = 1
		s.Tasks[1].Lately.Working, s.Tasks[2].Lately.Working = 0.4, 0.4
	}, "in work", CauseCPU, "score", "All CPUs are busy", "more or faster"},
	{"a task that gets late to its work, which waits", func(s *Job) {
		s.Process.Machine = 1
		for i := 1; i <= 2; i++ {
			s.Tasks[i].Lately.Working, s.Tasks[i].Lately.CPUs = 0.76, 0.1
			s.Tasks[i].Lately.Steps = []float64{0.04, 0.72}
		}
	}, "in work", CauseService, "score",
		"score takes 760µs a record, most of it waiting. work[0] works 76% of the time", "more subtasks"},
	{"a task with time to spare on a machine that others keep busy", func(s *Job) {
		s.Process.Machine = 1
		for i := 1; i <= 2; i++ {
			s.Tasks[i].Lately.Working, s.Tasks[i].Lately.CPUs = 0.1, 0.1
		}
	}, "in work", CauseWindow, "score", "Yet its senders wait for credit", "-credits"},
	{"a task with time to spare that it waits for a CPU", func(s *Job) {
		s.Process.Machine, s.Process.Waited, s.Process.Used = 1, 0.9, 0.3
		for i := 1; i <= 2; i++ {
			s.Tasks[i].Lately.Working, s.Tasks[i].Lately.CPUs = 0.1, 0.1
		}
	}, "in work", CauseCPU, "score", "has work for 0.9 more", "more or faster"},
	{"the collector", func(s *Job) { s.Process.Collector = 0.4 }, "in work", CauseCollector, "score",
		"Garbage collection takes 40% of the CPU time", "more memory"},
	{"a collector whose CPUs others use", func(s *Job) { s.Process.Collector, s.Process.Machine = 0.4, 1 },
		"in work", CauseCPU, "score", "All CPUs are busy", "more or faster"},
	{"the collector while a sink waits", func(s *Job) {
		slowSink(s)
		s.Process.Collector = 0.4
	}, "in work out", CauseSink, "files", "", "faster destination"},
	{"saving state", func(s *Job) {
		for i := 1; i <= 2; i++ {
			s.Tasks[i].Lately.Working, s.Tasks[i].Lately.Saving = 0.6, 0.39
			s.Tasks[i].Governed = Governed{LastID: 7, Dirty: 1 << 20, State: 3 << 20, Last: estimate.Checkpoint{
				Capture: time.Second, Encode: 3 * time.Second}}
		}
	}, "in work", CauseCheckpoint, "score", "saves state 40% of the time, 1.0 MiB changed of 3.0 MiB", "-interval"},
	{"the barriers of other inputs", func(s *Job) {
		s.Tasks[2].Lately.Working, s.Tasks[1].Lately.Working = 0.2, 0.2
		s.Tasks[1].Lately.Aligning, s.Tasks[2].Lately.Aligning = 0.7, 0.7
	}, "in work", CauseCheckpoint, "score", "waits 70% of the time for the barriers", "-interval"},
	{"a goal", func(s *Job) {
		s.Tasks[1].Lately.Working, s.Tasks[2].Lately.Working = 0.5, 0.5
		s.Tasks[1].Governed.Reason.Conflict = governor.LatencyBelowStall
	}, "in work", CauseGoal, "score", "exceeds the latency goal", "goal"},
	{"little credit", func(s *Job) {
		s.Tasks[1].Lately.Working, s.Tasks[2].Lately.Working = 0.5, 0.5
	}, "in work", CauseWindow, "score", "Yet its senders wait for credit", "-credits"},
	{"a slow source", func(s *Job) { readOnly(s, 0.02) }, "in", CauseInput, "in",
		"waits for its readers 90% of the time, which use 0.02 CPUs: all is well", ""},
	{"a slow source on a machine that others keep busy", func(s *Job) {
		readOnly(s, 0.02)
		s.Process.Machine = 1
	}, "in", CauseInput, "in", "all is well", ""},
	{"a slow source that others keep from listening", func(s *Job) {
		readOnly(s, 0.02)
		s.Process.Machine, s.Process.Waited, s.Process.Used = 1, 0.9, 0.05
	}, "in", CauseCPU, "in", "has work for 0.9 more", "more or faster"},
	{"a source that keeps up on a machine that others keep busy", func(s *Job) {
		readOnly(s, 0.002)
		s.Process.Machine, s.Process.Waited, s.Process.Used = 1, 3, 0.004
	}, "in", CauseInput, "in", "all is well", ""},
	{"a sink that only waits on a machine that others keep busy", func(s *Job) {
		slowSink(s)
		s.Tasks[3].Lately.CPUs = 0.002
		s.Tasks[3].Costs = []Cost{{}, {Call: 10 * time.Millisecond, Record: 5 * time.Millisecond, Records: 18}}
		s.Process.Machine, s.Process.Waited, s.Process.Used = 1, 3, 0.004
	}, "in work out", CauseSink, "files", "files takes 10ms a call and 5ms a record", "faster destination"},
	{"a sink that waits beside steps that wait for CPUs", func(s *Job) {
		slowSink(s)
		s.Process.Machine, s.Process.Waited = 1, 2
	}, "in work out", CauseSink, "files", "", "faster destination"},
	{"a slow source that seldom waits for credit", func(s *Job) {
		readOnly(s, 0.02)
		s.Tasks[0].Lately.Blocked, s.Tasks[0].Lately.BlockedByOutput = 0.1, [][]float64{{0.1, 0}}
	}, "in", CauseInput, "in", "all is well", ""},
	{"slow parsing", func(s *Job) { readOnly(s, 0.88) }, "in", CauseReader, "in",
		"waits for its readers 90% of the time, which use 0.88 CPUs: they work all the time", "file.Splits"},
	{"slow parsing on a machine that others keep busy", func(s *Job) {
		readOnly(s, 0.3)
		s.Process.Machine, s.Process.Waited = 1, 0.6
	}, "in", CauseCPU, "in", "All CPUs are busy", "more or faster"},
	{"slow parsing on a machine that others keep nearly busy", func(s *Job) {
		readOnly(s, 0.4)
		s.Process.Machine, s.Process.Waited = 0.89, 0.3
	}, "in", CauseReader, "in",
		"which use 0.40 CPUs: they work all the time, or wait for a CPU", "a cheaper parse"},
	{"slow parsing that waits for CPUs", func(s *Job) {
		readOnly(s, 0.4)
		s.Process.Machine, s.Process.Waited = 0.94, 0.3
	}, "in", CauseCPU, "in", "has work for 0.3 more, and the machine's are in use 94%", "more or faster"},
	{"parsing that takes part of the time", func(s *Job) { readOnly(s, 0.3) }, "in", CauseReader, "in",
		"which use 0.30 CPUs: they work, and wait for more to read in between", "a cheaper parse"},
	{"parsing on a machine that other steps keep busy", func(s *Job) {
		readOnly(s, 0.9)
		s.Process.Used = 3.9
	}, "in", CauseCPU, "in", "most is for work (1.80), the readers of in (0.90)", `less work in "score"`},
	{"parsing on a machine that its readers keep busy", func(s *Job) {
		readOnly(s, 3.2)
		s.Process.Used = 3.9
	}, "in", CauseCPU, "in", "most is for the readers of in (3.20)", `less work in the readers of "in"`},
	{"parsing on a machine that other programs keep busy", func(s *Job) {
		readOnly(s, 0.9)
		s.Process.Used, s.Process.Machine, s.Process.MachineCPUs = 1.9, 1, 4
	}, "in", CauseCPU, "in", "uses 1.9 of 4", "other programs on the machine"},
	{"a process that may use few CPUs of a busy machine", func(s *Job) {
		s.Process.Used, s.Process.May, s.Process.Machine, s.Process.MachineCPUs = 1.9, 2, 1, 8
	}, "in work", CauseCPU, "score", "uses 1.9 of 2", `less work in "score"`},
	{"parsing that makes much garbage", func(s *Job) {
		readOnly(s, 0.88)
		s.Process.Collector = 0.5
	}, "in", CauseCollector, "in", "Garbage collection takes 50%", "more memory"},
	{"readers that cannot be measured", func(s *Job) { readOnly(s, -1) }, "in", CauseInput, "in",
		"waits for its readers 90% of the time", "if its input brings no more"},
	{"far ahead of other sources", func(s *Job) {
		readOnly(s, 0)
		s.Tasks[0].Lately.PausedByDrift = 0.8
		s.Tasks = append(s.Tasks, s.Tasks[0]) // another subtask of the same step, which must not be named
		s.Tasks[4].Subtask, s.Tasks[4].Lately.PausedByDrift = 1, 0.9
		s.Tasks = append(s.Tasks, Task{Vertex: "late", Source: true, Lately: Lately{CPUs: -1}})
	}, "in", CauseDrift, "in", "waits 80% of the time for late[0]", "dataflow.Idle"},
	{"subtasks that wait for each other", func(s *Job) {
		readOnly(s, 0.55)
		s.Tasks[0].Lately.PausedByDrift = 0.4
		s.Tasks = append(s.Tasks, s.Tasks[0])
		s.Tasks[4].Subtask = 1
	}, "in", CauseReader, "in", "waits for its readers 50% of the time, which use 0.55 CPUs", "file.Splits"},
	{"one subtask that others wait for", func(s *Job) {
		s.Tasks = append(s.Tasks, s.Tasks[0])
		readOnly(s, 0)
		s.Tasks[0].Lately.PausedByDrift = 0.8
		s.Tasks[4].Subtask = 1
	}, "in work", CauseService, "score", "works 95% of the time", "more subtasks"},
	{"subtasks that wait for each other, and one without a split", func(s *Job) {
		s.Tasks[0].Lately.Blocked, s.Tasks[0].Lately.PausedByDrift = 0.5, 0.7
		s.Tasks[0].Lately.BlockedByOutput = [][]float64{{0.25, 0.25}}
		s.Tasks = append(s.Tasks, Task{Vertex: "in", Subtask: 1, Source: true, Steps: []string{"in"},
			Outputs: s.Tasks[0].Outputs, Lately: Lately{Steps: []float64{0}, BlockedByOutput: [][]float64{{0, 0}}}})
	}, "in work", CauseService, "score", "works 95% of the time", "more subtasks"},
	{"a rate", func(s *Job) {
		readOnly(s, 0)
		s.Tasks[0].Lately.Limited = 0.8
	}, "in", CauseRate, "in", "Its policy lets it read no more 80% of the time", "-governor"},
}

func TestWhy(t *testing.T) {
	for _, test := range whyTests {
		t.Run(test.name, func(t *testing.T) {
			a := flowStats(test.change).Why()
			if len(a.Paths) == 0 || a.Checkpoint != nil || a.Measured != 10*time.Second {
				t.Fatalf("got %+v, want a path for the source", a)
			}
			c := a.Paths[0]
			var path []string
			for _, h := range c {
				path = append(path, h.Vertex)
			}
			last := c[len(c)-1]
			if got := strings.Join(path, " "); got != test.path || last.Cause != test.cause || last.Step != test.step {
				t.Errorf("got the path %q to %q in %q, want %q to %q in %q: %s",
					got, last.Cause, last.Step, test.path, test.cause, test.step, last.Why)
			}
			if !strings.Contains(last.Why, test.says) || !strings.Contains(last.Help, test.helps) {
				t.Errorf("got %q and %q, want %q and %q in them", last.Why, last.Help, test.says, test.helps)
			}
		})
	}
}

// TestWhyNamesOne changes which of two similar tasks is slightly busier. The answer must name the same one.
func TestWhyNamesOne(t *testing.T) {
	for _, waits := range [][]float64{{0.44, 0.46}, {0.46, 0.44}} {
		s := flowStats(func(s *Job) { s.Tasks[0].Lately.BlockedByOutput[0] = waits })
		if got := s.Why().Paths[0][1].Subtask; got != 0 {
			t.Errorf("waits of %v name subtask %d", waits, got)
		}
	}
}

// TestWhyHelpNamesOne changes which of two similar steps uses slightly more CPUs. The remedy must name the same
// one.
func TestWhyHelpNamesOne(t *testing.T) {
	for _, used := range []float64{1.7, 1.9} {
		s := flowStats(func(s *Job) {
			readOnly(s, used) // next to 1.8 for the other step
			s.Process.Used = 3.9
		})
		if got := s.Why().Paths[0][0].Help; !strings.HasSuffix(got, `less work in the readers of "in"`) {
			t.Errorf("with readers that use %v: got %q", used, got)
		}
	}
}

// TestWhyEnds makes two tasks wait for each other. The path must end.
func TestWhyEnds(t *testing.T) {
	s := flowStats(func(s *Job) {
		s.Tasks[1].Lately.Working, s.Tasks[1].Lately.Blocked = 0, 1
		s.Tasks[1].Outputs, s.Tasks[1].Lately.BlockedByOutput = [][]int{{0}}, [][]float64{{1}}
	})
	if got := len(s.Why().Paths[0]); got != 2 {
		t.Errorf("got %d hops, want 2", got)
	}
}

func TestWhySlowCheckpoints(t *testing.T) {
	last := Checkpoint{ID: 4, Duration: 8 * time.Second, Bytes: 1 << 20}
	tests := []struct {
		name  string
		c     Checkpoints
		cause Cause // "" for no answer
		says  string
	}{
		{"a sink's disk", withDisk(last, PartTime{7 * time.Second, "out", 0, "files"}), CauseDisk,
			"checkpoint 4 took 8s of an interval of 10s, 88% of it to write the output of files in out[0] to disk"},
		{"a task's state", withDisk(last, PartTime{7 * time.Second, "work", 1, ""}), CauseDisk, "the state of work[1]"},
		{"the list", withDisk(last, PartTime{Took: 7 * time.Second}), CauseDisk, "its manifest"},
		{"not the disk", withDisk(last, PartTime{Took: time.Second}), "", ""},
		{"seldom", Checkpoints{
			Interval: time.Minute, Last: withDisk(last, PartTime{Took: 7 * time.Second}).Last,
		}, "", ""},
		{"none yet", Checkpoints{Interval: 10 * time.Second}, "", ""},
		{"a sink's commit", withCommit(7*time.Second, 1), CauseSink,
			"files in out[0] takes 7s of an interval of 10s between checkpoints to commit its output"},
		{"a short commit", withCommit(time.Second, 1), "", ""},
		{"a commit that always takes long", withCommit(25*time.Second, 24), CauseSink, "files in out[0] takes 25s"},
		{"one that does not end", withCommit(time.Second, 25), CauseCheckpoint,
			"checkpoint 5 has been under way for 25s"},
	}
	for _, test := range tests {
		got := flowStats(func(s *Job) { s.Checkpoints = test.c }).Why().Checkpoint
		switch {
		case test.cause == "" && got != nil:
			t.Errorf("%s: got %+v, want nil", test.name, got)
		case test.cause != "" && (got == nil || got.Cause != test.cause || !strings.Contains(got.Why, test.says)):
			t.Errorf("%s: got %+v, want the cause %s and %q", test.name, got, test.cause, test.says)
		}
	}
}

// TestWhyStuckCheckpoint explains a checkpoint that does not end.
func TestWhyStuckCheckpoint(t *testing.T) {
	waitIn := func(task int, w PendingCall) func(s *Job) {
		return func(s *Job) { s.Tasks[task].PendingCall = w }
	}
	idle := func(s *Job) {
		for i := range s.Tasks {
			s.Tasks[i].Lately = Lately{}
		}
	}
	tests := []struct {
		name    string
		change  func(s *Job)
		missing []int
		cause   Cause
		step    string
		says    string
	}{
		{"a sink", waitIn(3, PendingCall{"files", "Persist"}), []int{0, 1, 3}, CauseSink, "files",
			"checkpoint 1 has been under way for 25s: it waits for the Persist of files in out[0]"},
		{"a commit", waitIn(3, PendingCall{"files", "Commit"}), []int{3}, CauseSink, "files",
			"the Commit of files in out[0]"},
		{"a disk", waitIn(2, PendingCall{Call: "write"}), []int{1, 2}, CauseDisk, "",
			"the state of work[1] to be written"},
		{"the list", nil, nil, CauseDisk, "", "its manifest"},
		{"a step", func(s *Job) { s.Tasks[2].Lately.Working = 0 }, []int{0, 1, 2, 3}, CauseCheckpoint, "score",
			"waits for work[0]. score takes"},
		{"a source that waits for credit", slowSink, []int{0}, CauseCheckpoint, "files",
			"waits for out[0]. files takes"},
		{"no single task", idle, []int{0, 1, 2, 3}, CauseCheckpoint, "", "waits for in[0], work[0], work[1], 1 more"},
	}
	for _, test := range tests {
		h := flowStats(func(s *Job) {
			if test.change != nil {
				test.change(s)
			}
			c := &s.Checkpoints
			c.InProgress, c.Pending, c.Missing = 1, 25*time.Second, test.missing
		}).Why().Checkpoint
		if h == nil || h.Cause != test.cause || h.Step != test.step || !strings.Contains(h.Why, test.says) ||
			h.Help == "" {
			t.Errorf("%s: got %+v, want %s of %q and %q", test.name, h, test.cause, test.step, test.says)
		}
	}
}

// TestOutageComesBeforeSlowBucket has a sink whose store is away, and a bucket that was slow before.
func TestOutageComesBeforeSlowBucket(t *testing.T) {
	h := flowStats(func(s *Job) {
		s.Checkpoints = withCommit(time.Second, 12)
		s.Checkpoints.Missing, s.Checkpoints.Bucket.Waited = []int{3}, 5*time.Second
		s.Waits = []Wait{{Step: "files", For: "the store s3, which answers: 503", Lasted: 12 * time.Second}}
	}).Why().Checkpoint
	if h == nil || !strings.Contains(h.Why, "the store s3, which answers: 503") || strings.Contains(h.Help, "faster") {
		t.Errorf("got %+v", h)
	}
}

func TestChainsHaveEachTaskOnce(t *testing.T) {
	text := flowStats(func(s *Job) {
		s.Tasks = append(s.Tasks, s.Tasks[0])
		s.Tasks[4].Vertex = "other"
	}).Why().Chains()
	if strings.Count(text, "would help") != 1 || !strings.Contains(text, "other[0]: waits 90% of the time") {
		t.Errorf("got\n%s", text)
	}
}

// withCommit returns checkpoints whose last commit by a sink took the given time, and with one that has been in
// progress for pending seconds.
func withCommit(took time.Duration, pending int) Checkpoints {
	c := withDisk(Checkpoint{ID: 4, Duration: time.Second}, PartTime{})
	c.Commit = PartTime{took, "out", 0, "files"}
	c.InProgress, c.Pending, c.Missing = 5, time.Duration(pending)*time.Second, []int{0}
	return c
}

// withDisk returns checkpoints of which the last one is c, with d as its slowest part.
func withDisk(c Checkpoint, d PartTime) Checkpoints {
	c.Disk = d
	return Checkpoints{Interval: 10 * time.Second, Last: c}
}
