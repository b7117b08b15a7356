package draw

import (
	"context"
	"flag"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// With the setting commits=20, a flow commits between its checkpoints, at least 20 ms apart, if its sinks allow that.

var allCommit = flag.Bool("commits", false, "draw only jobs that commit between checkpoints")

// AllCommit reports whether the flag -commits is set.
func AllCommit() bool { return *allCommit }

// drawCommits draws that setting. It takes no number from the drawing, so a seed has the same run with and without it.
func (d *drawing) drawCommits() {
	choices := []string{"commits=2", "commits=20", "commits=50", "commits=150", "", ""}
	if AllCommit() {
		d.Settings, choices = without(d.Settings, "behind", "micro-batches"), choices[:4]
		if d.Settings.Has("hosts") {
			d.Settings = without(d.Settings, "bucket")
		}
	}
	r := rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(d.String()))), 8))
	allowsLog := !hasBucket(d.Settings) || d.Settings.Has("bucket") && !d.Settings.Has("hosts")
	if word := pick(r, choices); word != "" && allowsLog && !d.Settings.Has("micro-batches") {
		d.Settings = append(d.Settings, word)
	}
}

// A cheapSink takes commits between checkpoints.
type cheapSink struct{ dataflow.Sink[Event] }

func (cheapSink) CommitCost() operator.CommitCost { return operator.Cheap }
func (*mirror) CommitCost() operator.CommitCost   { return operator.Cheap }

// CommitCost lets the bucket take the commits.
func (l link) CommitCost() operator.CommitCost {
	if l.p.run.logsInBucket() {
		return operator.Cheap
	}
	return operator.Costly
}

func (r *run) logsInBucket() bool { return r.Settings.Has("bucket") && r.Settings.Has("commits") }

// lastCommitted returns the number of the latest checkpoint or commit that sinks have committed.
func (p *process) lastCommitted() uint64 {
	if !p.run.Settings.Has("commits") {
		return p.committed.Load()
	}
	return max(p.committed.Load(), p.Stats().Commits.Last)
}

// lastDurable returns the latest checkpoint or commit in the place of the log, or nil.
func (r *run) lastDurable() (m *snapshot.Manifest, err error) {
	if r.logsInBucket() {
		b, survey, err := r.surveyBucket()
		if err != nil {
			return nil, err
		}
		return b.LastCommit(context.Background(), survey)
	}
	for range 3 { // a checkpoint may cut the log meanwhile
		var all []*snapshot.Manifest
		if _, all, err = snapshot.ReadManifests(r.dir); len(all) == 0 {
			return nil, err
		}
		if m, err = snapshot.LastCommit(r.dir, all[len(all)-1]); err == nil {
			break
		}
	}
	return m, err
}

// NeedsPast makes the flow keep checkpoints and commits for a return.
func (*mirror) NeedsPast() bool { return true }

// past returns the past of the latest checkpoint.
func (r *run) past() (p snapshot.Past) {
	if _, all, _ := snapshot.ReadManifests(r.dir); len(all) > 0 {
		p = all[len(all)-1].Past
	}
	return p
}

// numberIn returns the number with which the name of a log's file or object ends.
func numberIn(name string, base int) uint64 {
	n, _ := strconv.ParseUint(name[strings.LastIndex(name, "-")+1:], base, 64) // 0 is in no past
	return n
}

// checkLogs checks that each host has at most some files of commit logs, besides the past.
func (r *run) checkLogs(most int) error {
	past := r.past()
	for _, host := range []string{"", "host-2"} {
		paths, _ := filepath.Glob(filepath.Join(r.dir, host, "log-*"))
		paths = slices.DeleteFunc(paths, func(path string) bool { return past.HasRecord(numberIn(path, 10) + 1) })
		if len(paths) > most {
			return fmt.Errorf("the commit logs %v are left, want at most %d", paths, most)
		}
	}
	return nil
}
