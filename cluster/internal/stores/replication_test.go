package stores

import (
	"fmt"
	"strings"
	"testing"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	storesv1 "github.com/flyball-stream/flyball/proto/stores/v1"
)

// TestJudgeCopies changes the answers about a job whose state is on node a, with a replica on b. Its latest checkpoint
// is 7, with a log of 100 bytes.
func TestJudgeCopies(t *testing.T) {
	type dir = storesv1.StateDir
	for _, c := range []struct {
		name   string
		change func(s *survey, original, replica *dir)
		want   string
	}{
		{"all is well", func(*survey, *dir, *dir) {}, "a CURRENT, b CURRENT"},
		{"the job goes on", func(_ *survey, o, r *dir) {
			o.Checkpoints[0].LogBytes, r.Checkpoints = 500, []*storesv1.Checkpoint{{Id: 9}}
		}, "a CURRENT, b CURRENT"},
		{"a short log", func(_ *survey, _, r *dir) { r.Checkpoints[0].LogBytes = 60 }, "a CURRENT, b BEHIND 40"},
		{"an old checkpoint, though the sender is content", func(_ *survey, _, r *dir) { r.Checkpoints[0].Id = 3 },
			"a CURRENT, b BEHIND"},
		{"an old original", func(_ *survey, o, _ *dir) { o.Checkpoints[0].Id = 3 }, "a BEHIND, b CURRENT"},
		{"a wiped disk", func(s *survey, _, _ *dir) { s.answers["b"].Dirs = nil }, "a CURRENT, b MISSING"},
		{"a silent replica", func(s *survey, _, _ *dir) { delete(s.answers, "b") },
			"a CURRENT, b AWAY; no answer from b"},
		{"a silent owner", func(s *survey, _, _ *dir) { delete(s.answers, "a") },
			"a AWAY, b CURRENT; no answer from a"},
		{"a rebuild", func(_ *survey, o, _ *dir) { o.Targets[0] = &storesv1.Target{Node: "b", UnsentBytes: 5} },
			"a CURRENT, b REBUILDING 5"},
		{"damage", func(_ *survey, _, r *dir) { r.Damage = "a checksum" }, "a CURRENT, b DAMAGED"},
		{"no quorum", func(s *survey, _, _ *dir) { s.isConfirmed = false }, "a UNSPECIFIED, b UNSPECIFIED; no quorum"},
		{"an owner of an earlier release", func(s *survey, o, _ *dir) {
			o.Targets, o.Replicas, s.answers["a"].Surveyed = nil, 2, false
		}, "a CURRENT, b CURRENT,  MISSING; the earlier release on a"},
		{"a log on an earlier release", func(s *survey, _, r *dir) {
			r.Checkpoints[0].LogBytes, s.answers["b"].Surveyed = 0, false
		}, "a CURRENT, b UNSPECIFIED; the earlier release on b"},
	} {
		newDir := func(node string) *dir {
			latest := []*storesv1.Checkpoint{{Id: 7, Stores: []string{"A"}, LogBytes: 100}}
			return &dir{Node: node, Store: "A", Own: node == "a", Replicas: 1, Checkpoints: latest}
		}
		original, replica := newDir("a"), newDir("b")
		original.Targets = []*storesv1.Target{{Node: "b", Complete: true}}
		s := &survey{
			job: &controlv1.Job{
				Job:         &nodev1.Job{Nodes: []string{"a"}, Run: 1, State: nodev1.Job_STATE_RUNNING},
				Checkpoints: []*controlv1.Checkpoint{{Id: 7, Run: 1}},
			},
			isConfirmed: true, known: []string{"a", "b"},
			answers: map[string]*storesv1.ListStateDirsResponse{
				"a": {Dirs: []*dir{original}, Surveyed: true}, "b": {Dirs: []*dir{replica}, Surveyed: true},
			},
		}
		s.markLogs()
		c.change(s, original, replica)

		var copies []string
		r := s.replication()
		for _, found := range r.Copies {
			text := found.Node + " " + strings.TrimPrefix(found.Status.String(), "STATUS_")
			if found.BehindBytes > 0 {
				text += fmt.Sprint(" ", found.BehindBytes)
			}
			copies = append(copies, text)
		}
		wantCopies, wantNote, _ := strings.Cut(c.want, "; ")
		got, notes := strings.Join(copies, ", "), strings.Join(r.Notes, "\n")
		if got != wantCopies || !strings.HasPrefix(notes, wantNote) || wantNote == "" && notes != "" {
			t.Errorf("%s: got %s; %s\nwant %s", c.name, got, notes, c.want)
		}
	}
}
