package control

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/golden"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// put returns the command that submits a job at a time.
func put(name, identity string, at int64, run uint64, nodes ...string) *controlv1.Command {
	return &controlv1.Command{Decision: &controlv1.Command_PutJob{PutJob: &controlv1.PutJob{
		Identity: identity, Job: &nodev1.Job{
			Name: name, Flow: "flow", Submitted: &timestamppb.Timestamp{Seconds: at},
			Run: run, Lead: nodes[0], Nodes: nodes, State: nodev1.Job_STATE_RUNNING,
		},
	}}}
}

func start(name string, expect uint64, nodes ...string) *controlv1.Command {
	return &controlv1.Command{Decision: &controlv1.Command_StartRun{StartRun: &controlv1.StartRun{
		Name: name, ExpectRun: expect, Lead: nodes[0], Nodes: nodes}}}
}

func complete(name string, run, checkpoint uint64) *controlv1.Command {
	return &controlv1.Command{Decision: &controlv1.Command_CompleteCheckpoint{
		CompleteCheckpoint: &controlv1.CompleteCheckpoint{Name: name, Run: run, Checkpoint: checkpoint}}}
}

func end(name string, run uint64, state nodev1.Job_State) *controlv1.Command {
	return &controlv1.Command{Decision: &controlv1.Command_EndJob{EndJob: &controlv1.EndJob{
		Name: name, Run: run, State: state}}}
}

func forget(name string, run uint64) *controlv1.Command {
	return &controlv1.Command{Decision: &controlv1.Command_ForgetJob{ForgetJob: &controlv1.ForgetJob{
		Name: name, Run: run}}}
}

// TestStories replays the stories in testdata: a command on each line, "----", and the resulting state and errors.
func TestStories(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no stories: %v", err)
	}
	for _, name := range files {
		t.Run(strings.TrimSuffix(filepath.Base(name), ".txt"), func(t *testing.T) {
			data, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			golden.Compare(t, filepath.Base(name), play(t, string(data)))
		})
	}
}

func play(t *testing.T, story string) string {
	s, out := &controlv1.State{}, []string{}
	for part := range strings.SplitSeq(strings.TrimSpace(story), "\n\n") {
		input, _, found := strings.Cut(part, "\n----")
		out = append(out, input)
		if !found {
			out = append(out, "") // a comment
			continue
		}
		out = append(out, "----")
		for line := range strings.SplitSeq(input, "\n") {
			var err error
			if s, err = NextState(s, s.Index+1, command(t, line)); err != nil {
				out = append(out, err.Error())
			}
		}
		out = append(out, describeState(s), "")
	}
	return strings.TrimSpace(strings.Join(out, "\n")) + "\n"
}

func command(t *testing.T, line string) *controlv1.Command {
	var name, nodes string
	var a, b uint64
	word, rest, _ := strings.Cut(line, " ")
	scan := func(format string, into ...any) {
		if _, err := fmt.Sscanf(rest, format, into...); err != nil {
			t.Fatalf("line %q: %v", line, err)
		}
	}
	switch word {
	case "put", "back":
		scan("%s %d %d %s", &name, &a, &b, &nodes)
		c := put(name, "", int64(a), b, strings.Split(nodes, ",")...)
		if word == "back" {
			c.GetPutJob().Job.State = nodev1.Job_STATE_STOPPED
		}
		return c
	case "start":
		scan("%s %d %s", &name, &a, &nodes)
		return start(name, a, strings.Split(nodes, ",")...)
	case "complete":
		scan("%s %d %d", &name, &a, &b)
		return complete(name, a, b)
	case "stop":
		scan("%s %d", &name, &a)
		return end(name, a, nodev1.Job_STATE_STOPPED)
	case "forget":
		scan("%s %d", &name, &a)
		return forget(name, a)
	}
	t.Fatalf("unknown line %q", line)
	return nil
}

func describeState(s *controlv1.State) string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(s.Jobs)) {
		j := s.Jobs[name]
		line := fmt.Sprintf("job %s, epoch %d: %v", name, j.Job.Run, j.Job.State)
		if j.Job.Lead != "" {
			line += fmt.Sprintf(" on %v", j.Job.Nodes)
		}
		for _, c := range j.Checkpoints {
			line += fmt.Sprintf(", checkpoint %d of epoch %d", c.Id, c.Run)
		}
		lines = append(lines, line)
	}
	return strings.Join(append(lines, "."), "\n")
}

// TestRandomWalk applies random commands in random order. Nothing is committed twice.
func TestRandomWalk(t *testing.T) {
	seeds := uint64(long.Cases(100, 1000, 10_000))
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 0))
		w := &walk{s: &controlv1.State{Cluster: "x"}, runs: map[string]uint64{}}
		w.restored = w.s
		for range 25 {
			if err := w.step(w.choose(r)); err != nil {
				t.Fatalf("seed %d: %v\nafter %v", seed, err, w.log)
			}
			if r.IntN(20) == 0 {
				w.restored = restore(t, w.restored)
			}
		}
		if !proto.Equal(w.s, w.restored) {
			t.Fatalf("seed %d: restored from snapshots, %v is %v", seed, w.s, w.restored)
		}
	}
}

// TestRulesStay replays a stored log of each format. The resulting states must never change, because nodes with an
// older program have them, and so do snapshots.
func TestRulesStay(t *testing.T) {
	for i, want := range []string{
		"1ed0f1f8f18d47d2", "ad7bfa810402cfcc", "63f642538be482e2", "f352f0524d2ffd3b", "4d82ca562518ce6d",
	} {
		log, s, sum := storedLog(t, uint32(i+1)), &controlv1.State{Cluster: "x"}, sha256.New()
		for i, c := range log {
			s, _ = NextState(s, uint64(i+1), c) // it has refused commands, too
			fmt.Fprintln(sum, canonical(t, s))
		}
		if got := fmt.Sprintf("%x", sum.Sum(nil)[:8]); got != want {
			t.Errorf("the log of format %d comes to the states %s, want %s: give corrected rules a format of their own",
				i+1, got, want)
		}
	}
}

// storedLog reads the log of a format. If there is none, it makes one.
func storedLog(t *testing.T, format uint32) (log []*controlv1.Command) {
	path := fmt.Sprintf("testdata/format%d.log", format)
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		data = randomLog(t, format)
		t.Errorf("commit the new log %s", path)
		err = os.WriteFile(path, data, 0o666)
	}
	if err != nil {
		t.Fatal(err)
	}
	for in := bytes.NewReader(data); in.Len() > 0; {
		c := &controlv1.Command{}
		if err := protodelim.UnmarshalFrom(in, c); err != nil {
			t.Fatal(err)
		}
		log = append(log, c)
	}
	return log
}

// randomLog returns random commands, each after its length.
func randomLog(t *testing.T, format uint32) []byte {
	r, out := rand.New(rand.NewPCG(uint64(format), 0)), &bytes.Buffer{}
	begin := &controlv1.State{Cluster: "x", Format: format} // a refused command would change the format
	w := &walk{s: begin, restored: begin, runs: map[string]uint64{}}
	for range 300 {
		c := w.choose(r)
		if format > 1 && r.IntN(5) == 0 {
			c = removal(string(rune('a'+r.IntN(3))), r.IntN(3) == 0)
		}
		if start := c.GetStartRun(); format > 3 && start != nil && r.IntN(3) > 0 {
			c = changeOf(start.Name, start.ExpectRun, string(rune('a'+r.IntN(3))), start.Nodes...)
		}
		if format > 4 && r.IntN(3) == 0 {
			c = withRandomTrial(r, w.s, c)
		}
		c.Format = format
		if err := w.step(c); err != nil {
			t.Fatal(err)
		}
		if _, err := protodelim.MarshalTo(out, c); err != nil {
			t.Fatal(err)
		}
	}
	return out.Bytes()
}

// canonical returns a state as text that does not depend on the version of a library.
func canonical(t *testing.T, s *controlv1.State) string {
	text, err := protojson.Marshal(s)
	var fields any
	if err == nil {
		err = json.Unmarshal(text, &fields)
	}
	if err == nil {
		text, err = json.Marshal(fields)
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func restore(t *testing.T, s *controlv1.State) *controlv1.State {
	data, err := proto.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	again := &controlv1.State{}
	if err := proto.Unmarshal(data, again); err != nil {
		t.Fatal(err)
	}
	return again
}

type walk struct {
	s        *controlv1.State
	restored *controlv1.State  // the same, with snapshots in between
	runs     map[string]uint64 // highest run of each job
	log      []*controlv1.Command
}

// choose returns a command that some node might apply. The node may not know the current state.
func (w *walk) choose(r *rand.Rand) *controlv1.Command {
	if len(w.log) > 0 && r.IntN(6) == 0 {
		return w.log[r.IntN(len(w.log))] // late, or again
	}
	name := string(rune('x' + r.IntN(2)))
	run := w.runs[name]
	if r.IntN(4) == 0 {
		run -= min(run, r.Uint64N(3))
	}
	nodes := [][]string{{"a", "b"}, {"b", "a"}, {"c"}}[r.IntN(3)]
	switch r.IntN(10) {
	case 0, 1:
		c := put(name, []string{"", "", "", "other"}[r.IntN(4)], int64(len(w.log)), run+r.Uint64N(3), nodes...)
		c.GetPutJob().Job.State = []nodev1.Job_State{nodev1.Job_STATE_RUNNING, nodev1.Job_STATE_STOPPED}[r.IntN(2)]
		return c
	case 2, 3:
		return start(name, run, nodes...)
	case 4, 5, 6:
		last := LatestCheckpoint(w.s.Jobs[name]).GetId()
		return complete(name, run, last+r.Uint64N(3))
	case 7, 8:
		return end(name, run, nodev1.Job_State(r.IntN(8)))
	}
	return forget(name, run)
}

// step applies a command, and checks the invariants.
func (w *walk) step(c *controlv1.Command) error {
	before := w.s
	index := before.Index + 1
	after, err := NextState(before, index, c)
	w.log, w.s = append(w.log, c), after
	w.restored, _ = NextState(w.restored, index, c)
	after.Index = before.Index
	changed := !proto.Equal(before, after)
	after.Index = index
	if err != nil && changed {
		return fmt.Errorf("%v was refused and changed %v to %v", c, before, after)
	}
	if changed {
		if again, err := NextState(after, index, c); err != nil || !proto.Equal(again, after) {
			return fmt.Errorf("%v again changed %v to %v: %w", c, after, again, err)
		}
	}
	if name, run, ok := epochOf(c); ok && run != before.Jobs[name].GetJob().GetRun() && changed {
		return fmt.Errorf("%v of another run changed %v to %v", c, before, after)
	}
	for name, j := range after.Jobs {
		if j.Job.Run < w.runs[name] {
			return fmt.Errorf("run %d of job %s follows run %d", j.Job.Run, name, w.runs[name])
		}
		w.runs[name] = j.Job.Run
		if err := checkOrder(j.Checkpoints, j.Job.Run); err != nil {
			return fmt.Errorf("job %s: %w", name, err)
		}
	}
	return nil
}

// epochOf returns the epoch that a command is for.
func epochOf(c *controlv1.Command) (name string, run uint64, ok bool) {
	switch d := c.Decision.(type) {
	case *controlv1.Command_StartRun:
		return d.StartRun.Name, d.StartRun.ExpectRun, true
	case *controlv1.Command_CompleteCheckpoint:
		return d.CompleteCheckpoint.Name, d.CompleteCheckpoint.Run, true
	case *controlv1.Command_EndJob:
		return d.EndJob.Name, d.EndJob.Run, true
	case *controlv1.Command_ForgetJob:
		return d.ForgetJob.Name, d.ForgetJob.Run, true
	}
	return "", 0, false
}

// checkOrder checks that leaders have completed checkpoints one after the other.
func checkOrder(all []*controlv1.Checkpoint, run uint64) error {
	for i, c := range all {
		if c.Run > run || i > 0 && (c.Id <= all[i-1].Id || c.Run < all[i-1].Run) {
			return errors.New("checkpoints are out of order")
		}
	}
	return nil
}

// TestStateStays checks that a job that is submitted again has the state that it had, whichever node submits it.
func TestStateStays(t *testing.T) {
	s := &controlv1.State{}
	for i, step := range []struct {
		*controlv1.Command
		refused bool
	}{
		{put("x", "id", 1, 1, "a"), false}, {complete("x", 1, 7), false},
		{end("x", 1, nodev1.Job_STATE_CANCELED), false},
		{put("x", "other", 2, 2, "b"), true}, // by a node that did not know of the first one
		{put("x", "", 3, 2, "b"), false},
	} {
		next, err := NextState(s, s.Index+1, step.Command)
		s = next
		if (err != nil) != step.refused {
			t.Errorf("step %d: %v", i, err)
		}
	}
	if j := s.Jobs["x"]; j.Identity != "id" || LatestCheckpoint(j).GetId() != 7 {
		t.Errorf("the job has the state %s with checkpoint %v", j.Identity, LatestCheckpoint(j))
	}
}

// TestRefusalsHold checks that refusals of a job count until another node leads for another reason, or the job is
// submitted again.
func TestRefusalsHold(t *testing.T) {
	refused := func(by string, expect uint64, nodes ...string) *controlv1.Command {
		c := start("x", expect, nodes...)
		c.GetStartRun().Refusal = &controlv1.Refusal{Node: by}
		return c
	}
	s := &controlv1.State{}
	for i, step := range []struct {
		*controlv1.Command
		want string
	}{
		{put("x", "id", 1, 1, "a", "b", "c", "d"), ""},
		{refused("d", 1, "a", "b", "c"), "d"},
		{refused("a", 2, "b", "c"), "da"},
		{refused("d", 3, "b", "c", "e"), "ad"},
		{start("x", 4, "b", "c"), "ad"},
		{start("x", 5, "c"), ""},
		{refused("b", 6, "c"), "b"},
		{end("x", 7, nodev1.Job_STATE_STOPPED), "b"},
		{put("x", "", 2, 8, "b"), ""},
	} {
		var err error
		if s, err = NextState(s, s.Index+1, step.Command); err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
		got := ""
		for _, r := range s.Jobs["x"].Refusals {
			got += r.Node
		}
		if got != step.want {
			t.Errorf("step %d: refused by %q, want %q", i, got, step.want)
		}
	}
}

// TestImport adds a job with its state that does not run, which only commands of format 3 can do. It runs when it is
// submitted.
func TestImport(t *testing.T) {
	imports := func(identity string, run uint64) *controlv1.Command {
		c := put("x", identity, 1, run, "a", "b")
		c.GetPutJob().Job.State = nodev1.Job_STATE_STOPPED
		c.GetPutJob().Checkpoint = &controlv1.Checkpoint{Id: 7}
		c.Format = formatOf(c)
		return c
	}
	old := imports("id", 3)
	old.Format = 2
	s := &controlv1.State{Forgotten: 2}
	for i, step := range []struct {
		*controlv1.Command
		refused bool
	}{
		{old, true}, {imports("id", 2), true}, {imports("id", 3), false}, {imports("id", 3), false},
		{imports("other", 4), true}, {put("x", "", 2, 4, "a", "b"), false},
	} {
		next, err := NextState(s, s.Index+1, step.Command)
		s = next
		if (err != nil) != step.refused {
			t.Errorf("step %d: %v", i, err)
		}
	}
	if j := s.Jobs["x"]; j.Identity != "id" || LatestCheckpoint(j).GetId() != 7 || j.Job.Run != 4 {
		t.Errorf("got %v", j)
	}
}

// TestCheckpointCopiesOneJob checks that a checkpoint leaves the state before it alone, and copies no other job.
func TestCheckpointCopiesOneJob(t *testing.T) {
	s, _ := NextState(&controlv1.State{RemovedNodes: []string{"z"}}, 1, put("x", "id-x", 1, 1, "a"))
	s, _ = NextState(s, 2, put("y", "id-y", 1, 1, "a"))
	before := proto.CloneOf(s)
	next, err := NextState(s, 3, complete("x", 1, 7))
	if err != nil || LatestCheckpoint(next.Jobs["x"]).GetId() != 7 || len(next.RemovedNodes) != 1 {
		t.Fatalf("got %v, %v", next, err)
	}
	if !proto.Equal(s, before) {
		t.Errorf("the state before has changed to %v", s)
	}
	if next.Jobs["y"] == nil || next.Jobs["y"] != s.Jobs["y"] {
		t.Error("job y is copied")
	}
}
