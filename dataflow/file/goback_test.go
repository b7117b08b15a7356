package file

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// passCheckpoint finishes files that were open at a checkpoint, writes further ones, and goes back to the checkpoint.
func (r *rig) passCheckpoint() {
	r.start()
	var older rigCheckpoint
	for i := range 5 {
		r.write(0, 5)
		r.write(1, 4)
		r.complete(operator.Barrier{Savepoint: i >= 3})
		if i == 1 {
			older = r.durable
		}
	}
	r.durable = older
}

// runRemedy runs the commands that follow some words in the refusal of a start.
func (r *rig) runRemedy(words string) (output string) {
	r.t.Helper()
	_, commands, _ := strings.Cut(r.wantRefusal(words).Error(), words)
	out, err := exec.CommandContext(r.t.Context(), "sh", "-ec", commands).CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s: %v: %s", commands, err, out)
	}
	return string(out)
}

func (r *rig) followRemedies() {
	r.t.Helper()
	r.runRemedy("earlier records:")
	for line := range strings.Lines(r.runRemedy("This command lists them:")) {
		noError(r.t, os.Remove(strings.TrimSuffix(line, "\n")))
	}
}

func TestRollGoesBack(t *testing.T) {
	for _, compression := range []Compression{Plain, Gzip, Zstd} {
		for _, partitions := range []int{0, 3} {
			eachRig(t, func(t *testing.T, r *rig) {
				r.dir, r.partitions = filepath.Join(r.dir, "Ann's $output"), partitions
				r.passCheckpoint()
				r.followRemedies()
				r.opts = nil // the files keep their compression
				r.failOver()
				r.want(18)
			}, Roll(1<<20, time.Hour), Compress(compression))
		}
	}
}

// TestRollGoesBackAfterCuts has open files that are not the first of their checkpoint.
func TestRollGoesBackAfterCuts(t *testing.T) {
	r := &rig{t: t, dir: t.TempDir(), opts: []WriteOption{Roll(9, time.Hour)}}
	r.passCheckpoint()
	r.followRemedies()
	r.failOver()
}

// TestRollRefusesWrongSuccessor has lost the file with the earlier records, so the remedy names the next one.
func TestRollRefusesWrongSuccessor(t *testing.T) {
	eachRig(t, func(t *testing.T, r *rig) {
		r.passCheckpoint()
		noError(t, os.Remove(filepath.Join(r.dir, "out-0001-00000004-0000000.csv")))
		put(t, filepath.Join(r.dir, "out-0001-00000005-0000000.csv"), "N\n"+strings.Repeat("7\n", 100))
		r.followRemedies()
		if err := r.tryStart(); err == nil || !strings.Contains(err.Error(), "has changed") {
			t.Errorf("got %v, want a refusal", err)
		}
		r.want(0)
	}, Roll(1<<20, time.Hour))
}
