package place

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// tryingNodes is as described, for nodes that know trials. With e* node e runs a third program, and with f! it has an
// earlier release.
func tryingNodes(text string) []Node {
	nodes := described(text)
	for i, word := range strings.Fields(text) {
		nodes[i].Tries = !strings.Contains(word, "!")
		if strings.Contains(word, "*") {
			nodes[i].Build = "third"
		}
	}
	return nodes
}

// tried returns a job on some nodes, which has left node c at checkpoint 5 for a trial on a and b in epoch 2.
func tried(nodes string, state controlv1.Trial_State, latest uint64) *controlv1.Job {
	j := runningOn(nodes, 3)
	j.Job.Run, j.Checkpoints = 2, []*controlv1.Checkpoint{{Id: latest, Run: 1, Holders: []string{"c"}}}
	if state != 0 {
		j.Trial = &controlv1.Trial{
			State: state, Build: "new", Nodes: []string{"a", "b"}, OldBuild: "old", OldNodes: []string{"c"}, Run: 2,
			Checkpoint: 5, Undoable: 5,
		}
	}
	return j
}

// TestRollout asks for the next change of a job, and which nodes make an update wait: those of a program, or all.
func TestRollout(t *testing.T) {
	for _, c := range []struct {
		job          string
		state        controlv1.Trial_State
		nodes        string
		change, held string
	}{
		{"b c", 0, "a+ b c", "", ""},
		{"c", 0, "a+ b+ c", "[a b]", "new, all"},
		{"c", 0, "a+ b+? c", "", "new, all"},
		{"c", 0, "a+ b+? c-", "[a b]", "new, all"},
		{"c", 0, "a+ b+ c!", "", ""}, // c runs an earlier release
		{"c", 0, "a+ c", "", ""},
		{"c d", 0, "a+ b+ e+ c d-", "d", "new, all"}, // the way back must not need d
		{"c", refused, "a+ b+ c", "[a b]", "new, all"},
		{"a b", trying, "a+ b+ c", "", "new, all"},
		{"a b", trying, "a+ b+ c d+", "", "new, all"}, // to add d would take a checkpoint
		{"a b", quiet, "a+ b+ c", "", ""},
		{"a b", passed, "a+ b+ c", "", ""},
		{"b", passed, "a b+ c", "[a c]", "old, all"}, // the update is rolled back
		{"c", failed, "a+ b+ c", "", "new, all"},
		{"c", failed, "a+ b+ c-", "", "new, all"},
		{"c", failed, "a* b+ c", "", "new"},
		{"c", failed, "b+ c", "", "new"}, // the program has ended the process of a
		{"c", failed, "a* b* c", "[a b]", "third, all"},
	} {
		j, nodes := tried(c.job, c.state, 5), tryingNodes(c.nodes)
		next, _ := NextChange(j, nodes, true)
		change := next.Add + next.Remove + next.Successor + strings.TrimPrefix(fmt.Sprint(next.Upgrade), "[]")
		held := ""
		for _, build := range []string{"old", "new", "third", ""} {
			if CheckRollout(j, nodes, build) != nil {
				held += cmp.Or(build, ", all")
			}
		}
		if change != c.change || held != c.held {
			t.Errorf("%+v: got %+v, %q", c, next, held)
		}
	}
}

// TestEndDuringTrial checks that a job that ends or is stopped on trial neither goes back nor halts the update.
func TestEndDuringTrial(t *testing.T) {
	j, nodes := tried("a b", trying, 5), tryingNodes("a+ c")
	for _, j.Job.State = range []nodev1.Job_State{nodev1.Job_STATE_ENDED, nodev1.Job_STATE_STOPPED} {
		if v, err := NextVerdict(j, nodes), CheckRollout(j, nodes, "new"); v != nil || err != nil {
			t.Errorf("%v: got %v, %v", j.Job.State, v, err)
		}
	}
}

// TestNoFlapping loses nodes in the middle of an update. The job gets neither a program that it has left, nor one that
// has failed.
func TestNoFlapping(t *testing.T) {
	j := tried("a", passed, 9)
	j.Trial.OldNodes = []string{"c", "d"}
	if next := Successors(j, tryingNodes("a+ c d")); next != nil {
		t.Errorf("the job goes back to %v", next)
	}
	if next := NextEpoch(tried("c", failed, 5), tryingNodes("a+ b+")); next != nil {
		t.Errorf("the job goes on with %v", next)
	}
	if next := NextEpoch(tried("c", failed, 5), tryingNodes("a+ b+ d")); !slices.Equal(next.GetNodes(), []string{"d"}) {
		t.Errorf("the job goes on with %v", next)
	}
}

func TestNextVerdict(t *testing.T) {
	for _, c := range []struct {
		job         string
		state       controlv1.Trial_State
		latest, run uint64
		nodes, want string
	}{
		{"a b", trying, 5, 2, "a+ b+ c", ""},
		{"a b", trying, 5, 2, "a+ b+ c-", ""},
		{"a b", trying, 5, 2, "a+ c", "STATE_FAILED [c]"},
		{"a b", trying, 5, 2, "c-", "STATE_FAILED [c]"},
		{"a b", trying, 5, 2, "a+- b+ c", "STATE_FAILED [c]"},
		{"a b", trying, 5, 3, "a+ b+ c", "STATE_FAILED [c]"}, // a node was started again
		{"a b", trying, 6, 2, "a+ c", ""},                    // checkpoint 6 has committed records
		{"a b", trying, 5, 2, "a+ d", ""},                    // d lacks the state
		{"a b", trying, 5, 2, "a+ b+ c+", "STATE_PASSED []"},
		{"a b", quiet, 5, 2, "a+ b+ c", ""},
		{"a b", quiet, 5, 2, "a+ b+ c-", "STATE_PASSED []"},
		{"a b", passed, 9, 2, "a+ c", ""},
		{"c", failed, 5, 3, "c", ""}, // the others may be crashing
		{"c", failed, 5, 3, "a b+ c", ""},
		{"c", failed, 5, 3, "a b* c", "STATE_UNSPECIFIED []"},
		{"c", failed, 5, 3, "a+ b+ c+", "STATE_UNSPECIFIED []"},
	} {
		j, got := tried(c.job, c.state, c.latest), ""
		j.Job.Run = c.run
		if v := NextVerdict(j, tryingNodes(c.nodes)); v != nil {
			got = fmt.Sprint(v.SetTrial.Trial.GetState(), " ", v.GetStartRun().GetNodes())
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestRetrier(t *testing.T) {
	for _, c := range []struct {
		nodes string
		edit  func(*controlv1.Job)
		want  string
	}{
		{"a+ b+ c+", nil, ""},
		{"a b+ c+", nil, ""},
		{"a b c+", nil, "a"},
		{"a? b? c+", nil, ""},
		{"a- b c", nil, "b"},
		{"a b c", func(j *controlv1.Job) { j.Job.FailedBuilds = []string{"old"} }, ""},
		{"a* b* c", func(j *controlv1.Job) { j.Job.FailedBuilds = []string{"old"} }, "a"},
		{"a b c", func(j *controlv1.Job) { j.Job.Failure = &nodev1.Failure{Stopping: true} }, ""},
		{"a b c+", func(j *controlv1.Job) { j.Job.Failure = &nodev1.Failure{Kind: EndsProcesses} }, ""},
		{"a b c", func(j *controlv1.Job) { j.Job.Failure = &nodev1.Failure{Kind: EndsProcesses} }, "a"},
		{"a b c", func(j *controlv1.Job) { j.Job.State = nodev1.Job_STATE_STOPPED }, ""},
		{"a b c", func(j *controlv1.Job) { j.Job.State = nodev1.Job_STATE_CANCELED }, ""},
		{"a b c", func(j *controlv1.Job) { j.Job.State = nodev1.Job_STATE_ENDED }, ""},
		{"a+ b+ c-", func(j *controlv1.Job) { j.Trial = tried("c", failed, 6).Trial }, "c"},
		{"a+ b+ c", func(j *controlv1.Job) { j.Trial, j.Job.Build = tried("c", failed, 6).Trial, "old" }, ""},
	} {
		j := runningOn("a b", 3)
		j.Job.State, j.Job.Build = nodev1.Job_STATE_FAILED, "new"
		if c.edit != nil {
			c.edit(j)
		}
		if got := Retrier(j, tryingNodes(c.nodes)); got != c.want {
			t.Errorf("%v on %s: got %q, want %q", j, c.nodes, got, c.want)
		}
	}
}

// TestExaminer shows a job once a second, and asks when the first finding of a kind comes.
func TestExaminer(t *testing.T) {
	for name, c := range map[string]struct {
		edit      func(s *stats.Job, second int)
		fillsFor  int
		finding   Finding
		at        int
		notBefore Finding
	}{
		"records": {edit: func(s *stats.Job, _ int) { s.Tasks[0].RecordsIn = 1 }, finding: Provable, at: 3},
		"timers":  {edit: func(s *stats.Job, _ int) { s.Tasks[0].Written = 1 }, finding: Provable, at: 3},
		"restart": {edit: func(s *stats.Job, i int) {
			s.Tasks[0].RecordsIn, s.Attempt = 1, min(i/2, 2)
		}, finding: Provable, at: 7},
		"quiet":    {edit: func(*stats.Job, int) {}, finding: Quiet, at: 10},
		"for long": {edit: func(*stats.Job, int) {}, finding: Expired, at: 3600, notBefore: Failing},
		"late record": {edit: func(s *stats.Job, i int) { s.Tasks[0].RecordsIn = int64(i / 1000) },
			finding: Provable, at: 1003, notBefore: Failing},
		"no service": {edit: func(s *stats.Job, _ int) { s.Waits = []stats.Wait{{}} },
			finding: Failing, at: 63, notBefore: Quiet},
		"no commit": {edit: func(s *stats.Job, _ int) { s.Tasks[0].RecordsIn = 1 }, finding: Failing, at: 63},
		"hangs": {edit: func(s *stats.Job, _ int) { s.Tasks[0].Lately.Working = 1 },
			finding: Failing, at: 30, notBefore: Quiet},
		"long fill": {edit: func(s *stats.Job, i int) {
			s.Tasks[0].Written, s.Checkpoints.Completed = 1, int64(i/50)
		}, fillsFor: 5001, finding: Provable, at: 5004, notBefore: Failing},
		"fill without checkpoints": {edit: func(s *stats.Job, i int) {
			s.Counters = map[stats.CounterKey]int64{{Name: stats.RowsSent}: int64(min(i, 1000))}
		}, fillsFor: 5000, finding: Failing, at: 1063, notBefore: Quiet},
		"repeated fill": {edit: func(s *stats.Job, i int) {
			s.Attempt, s.Counters = 1+i/10, map[stats.CounterKey]int64{{Name: stats.RowsSent}: int64(i)}
		}, fillsFor: 5000, finding: Failing, at: 72, notBefore: Quiet},
		"long load": {edit: func(s *stats.Job, i int) {
			s.Tasks[0].RecordsIn = int64(i)
			if i < 1000 {
				s.Holds = []stats.Hold{{Step: "feed"}}
			}
		}, finding: Provable, at: 1003, notBefore: Failing},
		"stalled load": {edit: func(s *stats.Job, _ int) { s.Holds = []stats.Hold{{Step: "feed"}} },
			finding: Failing, at: 63, notBefore: Quiet},
		"bad row": {edit: func(s *stats.Job, i int) {
			s.Tasks[0].RecordsIn, s.Holds = int64(i), []stats.Hold{{Step: "sums", BadRows: 1}}
		}, finding: Failing, at: 63, notBefore: Provable},
		"stalled fill": {edit: func(*stats.Job, int) {}, fillsFor: 5000, finding: Failing, at: 63, notBefore: Quiet},
	} {
		x := Examiner{Timeout: time.Minute}
		for i := range c.at + 1 {
			s := &stats.Job{Phase: stats.Running, Tasks: []stats.Task{{Source: true}}}
			c.edit(s, i)
			got, why := x.Observe(s, true, i < c.fillsFor, time.Unix(int64(i), 0))
			if (got == c.finding) != (i == c.at) || got != Undecided && got == c.notBefore {
				t.Errorf("%s: finding %d after %d s: %s", name, got, i, why)
				break
			}
		}
	}
}
