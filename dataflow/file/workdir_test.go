package file

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// addOldFiles gives the output more files of the first checkpoint.
func (r *rig) addOldFiles(n int) {
	dir := r.dir
	if r.partitions > 0 {
		dir = filepath.Join(dir, "p=0")
	}
	noError(r.t, os.MkdirAll(dir, 0o777))
	for i := range n {
		noError(r.t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("out-0001-00000001-%d.csv", 100+i)), nil, 0o666))
	}
}

// leaveWork leaves files in each phase, as a kill does.
func (r *rig) leaveWork() {
	r.write(0, 2)
	r.barrier(operator.Barrier{})
	r.save()
	r.write(1, 2)
	r.barrier(operator.Barrier{})
	r.persist()
	r.write(0, 2)
}

// TestStartListsNoOutput counts allocations, of which a listing makes several for each file.
func TestStartListsNoOutput(t *testing.T) {
	const files = 1000
	for name, r := range map[string]*rig{
		"lines": {}, "partitions": {partitions: 2}, "format": {hasFormat: true, partitions: 2},
		"roll": {opts: []WriteOption{Roll(1<<20, time.Hour)}},
	} {
		r.t, r.dir = t, t.TempDir()
		r.start()
		killAndStop := func() {
			r.leaveWork()
			r.start()
			r.write(0, 2)
			r.complete(operator.Barrier{Last: true})
			r.start()
		}
		young := testing.AllocsPerRun(1, killAndStop)
		r.addOldFiles(files)
		if old := testing.AllocsPerRun(1, killAndStop); old > young+files {
			t.Errorf("%s: %v allocations beside %d files, and %v without them", name, old, files, young)
		}
	}
}

// BenchmarkStart reports the time of a start after a kill beside 100,000 files, as a multiple of that beside none.
func BenchmarkStart(b *testing.B) {
	rigs := [2]*rig{{t: b, dir: b.TempDir()}, {t: b, dir: b.TempDir()}}
	for i, r := range rigs {
		r.start()
		r.addOldFiles(i * 100_000)
	}
	var took [2]time.Duration
	for b.Loop() {
		for i, r := range rigs {
			r.leaveWork()
			began := time.Now()
			r.start()
			took[i] += time.Since(began)
		}
	}
	b.ReportMetric(float64(took[1])/float64(took[0]), "old/young")
}

// TestOutdatedStateIsRefused resumes from a backup of the state, which knows of no later checkpoint.
func TestOutdatedStateIsRefused(t *testing.T) {
	const later = "out-0001-00000002-000.csv"
	for name, commit := range map[string]func(r *rig){
		"committed":       func(r *rig) { noError(r.t, r.commit()) },
		"by a new start":  func(r *rig) { r.start() },
		"by another host": func(r *rig) { r.sink = r.newSink(); noError(r.t, r.commit()) },
		"the work directory is gone": func(r *rig) {
			noError(r.t, r.commit())
			noError(r.t, os.RemoveAll(r.sink.workDir()))
		},
		"a power cut has kept only the final name": func(r *rig) {
			if runtime.GOOS == "windows" {
				noError(r.t, r.sink.raiseMark(2))
			}
			noError(r.t, os.Rename(filepath.Join(r.dir, "."+later+".pending"), filepath.Join(r.dir, later)))
		},
		"by an earlier release": func(r *rig) { r.startEarlierRelease() },
	} {
		t.Run(name, func(t *testing.T) {
			r := &rig{t: t, dir: t.TempDir()}
			r.start()
			r.write(0, 2)
			r.complete(operator.Barrier{})
			backup := r.durable
			r.write(0, 2)
			r.barrier(operator.Barrier{})
			r.save()
			commit(r)
			r.durable = backup
			r.wantRefusal("is from checkpoint 2")
			noError(t, os.Remove(filepath.Join(r.dir, later)))
			r.failOver()
		})
	}
}

// startEarlierRelease does to the directory what a start of 0.5.0 does.
func (r *rig) startEarlierRelease() {
	r.generation++
	for _, b := range r.durable.tokens {
		var tokens []struct{ Pending, Final string }
		noError(r.t, json.Unmarshal(b, &tokens))
		for _, k := range tokens {
			noError(r.t, os.Rename(filepath.Join(r.dir, k.Pending), filepath.Join(r.dir, k.Final)))
		}
	}
	var of struct{ Step string }
	noError(r.t, json.Unmarshal([]byte(tree(r.t, r.dir)[".out.csv.owner"]), &of))
	if of.Step != "out" {
		owner := []byte(`{"Flow":"flow","State":"state","Step":"out"}`)
		noError(r.t, os.WriteFile(filepath.Join(r.dir, ".out.csv.owner"), owner, 0o666))
	}
}

func TestRollbackAndForward(t *testing.T) {
	r := &rig{t: t, dir: t.TempDir()}
	r.start()
	r.leaveWork()
	r.startEarlierRelease()
	r.want(2)

	put(t, filepath.Join(r.dir, ".out-0002-00000001-000.csv.pending"), "N\n2\n")
	put(t, filepath.Join(r.dir, ".out-0002-00000002-000.csv.pending"), "N\n3\n")
	r.durable = rigCheckpoint{3, 3, [][]byte{fmt.Appendf(nil, `[{"Pending":".out-0002-00000001-000.csv.pending",`+
		`"Final":"out-0002-00000003-000.csv","Size":4,"CRC":%d}]`, crc32.Checksum([]byte("N\n2\n"), castagnoli))}}
	r.failOver()
}

// TestStoredOpenFiles resumes from open files and tokens in their first form, which must stay readable.
func TestStoredOpenFiles(t *testing.T) {
	r := &rig{t: t, dir: t.TempDir(), hasFormat: true, generation: 1}
	work := filepath.Join(r.dir, ".out.csv.work")
	noError(t, os.Mkdir(work, 0o777))
	put(t, filepath.Join(r.dir, ".out.csv.owner"), `{"Flow":"flow","State":"state","Sink":"out"}`)
	put(t, filepath.Join(work, ".committed-00000000"), "")
	r.durable = rigCheckpoint{id: 7, next: 4}
	for i, c := range []struct{ suffix, content, fields string }{
		{".csv", "N\n0\n", ""},
		{".csv.gz", "\x1f\x8b\b\x00\x00\x00\x00\x00\x00\xff\x00\x04\x00\xfb\xffN\n1\n",
			`,"Trailer":"AQAA//9om5BxBAAAAA=="`},
		{".csv.zst", "\x00\x00\x00\x00\x00\x00\x00\x04N\n2\n\x00\x00\x00\x00\x00\x00\x00\x04N\n3\n", `,"IsLog":true`},
	} {
		name := fmt.Sprintf(".out-0001-00000001-%03d%s.pending", i, c.suffix)
		put(t, filepath.Join(work, name), c.content+"of a later checkpoint")
		r.durable.tokens = append(r.durable.tokens, fmt.Appendf(nil,
			`[{"Pending":"","Final":"out-0001-00000007-%03d0000%s","Size":%d,"CRC":%d,"Open":%q%s}]`,
			i, c.suffix, len(c.content), crc32.Checksum([]byte(c.content), castagnoli), name, c.fields))
	}
	r.durable.tokens = append(r.durable.tokens, []byte("none"))
	r.failOver()
}

// TestRemoveCommand follows the remedy for the output of another run that was killed.
func TestRemoveCommand(t *testing.T) {
	platform.NeedUnix(t, "the shell")
	for _, partitions := range []int{0, 2} {
		r := &rig{t: t, dir: t.TempDir(), partitions: partitions}
		r.start()
		r.leaveWork()
		noError(t, r.commit())
		if r.newSink().Claim(t.Context(), recovery("other")) == nil {
			t.Fatal("another run is not refused")
		}
		noError(t, exec.Command("sh", "-c", r.sink.removeCommand()).Run())
		noError(t, r.newSink().Claim(t.Context(), recovery("other")))
	}
}

// TestPatternsMissPendingFiles matches partitions of several depths with wildcards that take hidden names.
func TestPatternsMissPendingFiles(t *testing.T) {
	r := &rig{t: t, dir: t.TempDir(), partitions: 2}
	r.start()
	r.leaveWork()
	for pattern := "*/*"; len(pattern) < 16; pattern += "/*" {
		paths, _ := filepath.Glob(filepath.Join(r.dir, pattern))
		for _, path := range paths {
			if info, err := os.Stat(path); err != nil || !info.IsDir() {
				t.Errorf("%s matches %s", pattern, path)
			}
		}
	}
}

// TestWorkDirMoves adds partitions to a sink that was killed with open files, and takes them away again.
func TestWorkDirMoves(t *testing.T) {
	eachRig(t, func(t *testing.T, r *rig) {
		r.start()
		r.leaveWork()
		r.partitions = 2
		r.start()
		r.partitions = 0
		r.want(2)
		r.failOver()
		if left, _ := os.ReadDir(r.sink.workDir()); len(left) != 1 {
			t.Errorf("the work directory has %v, want one mark", left)
		}
	}, Roll(1<<20, time.Hour))
}
