package file

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// passCheckpoint finishes files that were open at a checkpoint, writes further ones, and goes back to the checkpoint.
func (r *rig) passCheckpoint() (latest rigCheckpoint) {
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
	latest = r.durable
	r.durable, r.kept = older, []uint64{older.id, latest.id}
	return latest
}

// runRemedy runs the commands that follow some words in the refusal of a start.
func (r *rig) runRemedy(words string) (output string) {
	platform.NeedUnix(r.t, "the shell")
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

// TestGoesBackWithRepeats keeps all files, even if they were open at the checkpoint, and writes new ones.
func TestGoesBackWithRepeats(t *testing.T) {
	for _, opts := range [][]WriteOption{nil, {Roll(1<<20, time.Hour)}} {
		eachRig(t, func(t *testing.T, r *rig) {
			latest := r.passCheckpoint()
			first := r.durable.next
			r.wantRefusal("start with -from 2 -allow-repeats (")
			r.consent.Repeats = true
			r.start()
			r.start()
			r.want(latest.next)

			r.write(0, latest.next-first)
			r.complete(operator.Barrier{Savepoint: true})
			r.kept, r.consent = nil, operator.Consent{}
			r.start()
			var want []int
			for n := range latest.next {
				want = append(want, n)
				if n >= first {
					want = append(want, n)
				}
			}
			if got, _ := r.visible(); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
				t.Errorf("visible are %v, want %v", got, want)
			}
		}, opts...)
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

// TestRollUndoesGoingBack returns to the checkpoint that it has abandoned, and puts the later files back.
func TestRollUndoesGoingBack(t *testing.T) {
	eachRig(t, func(t *testing.T, r *rig) {
		r.partitions = 3
		latest := r.passCheckpoint()
		original := tree(t, r.dir)
		r.followRemedies()
		r.start()
		r.start() // publishes nothing, and must keep the fork

		for name, content := range original {
			if name[0] != '.' {
				put(t, filepath.Join(r.dir, name), content)
			}
		}
		r.durable = latest
		_, list, _ := strings.Cut(r.wantRefusal("roll back to checkpoint 2 again").Error(), "these:\n")
		for line := range strings.Lines(list) {
			noError(t, os.Remove(strings.TrimSpace(line)))
		}
		r.failOver()

		r.complete(operator.Barrier{})
		r.kept = []uint64{r.durable.id}
		r.start()
		if w, err := r.sink.readWork(); err != nil || len(w.forks) > 0 {
			t.Errorf("got the forks %v and the error %v, want none", w.forks, err)
		}
	}, Roll(1<<20, time.Hour))
}

// TestRollKeepsUnchangedFile undoes going back while a file is open with the same records at both checkpoints.
func TestRollKeepsUnchangedFile(t *testing.T) {
	eachRig(t, func(_ *testing.T, r *rig) {
		r.start()
		r.write(0, 3)
		r.complete(operator.Barrier{})
		older := r.durable
		r.complete(operator.Barrier{})
		r.kept = []uint64{1, 2}
		for _, r.durable = range []rigCheckpoint{older, r.durable} {
			r.start()
			r.want(3)
		}
	}, Roll(1<<20, time.Hour))
}
