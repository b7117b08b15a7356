package volume

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/dgraph-io/badger/v4"

	"github.com/flyball-stream/flyball/dataflow/durable"
)

// must returns a function that returns v, or ends a test with err.
func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func TestLinkedBadger(t *testing.T) {
	mod := must(os.ReadFile("../../../go.mod"))(t)
	if !bytes.Contains(mod, []byte(badgerModule+" "+testedBadger+"\n")) {
		t.Errorf("go.mod does not require Badger %s; change testedBadger", testedBadger)
	}
	dir := t.TempDir()
	for range 30 { // Badger writes a transaction in the order of a map
		if err := (Disk{}).tryBadger(filepath.Join(dir, trialDir), testLog(t)); err != nil {
			t.Fatal(err)
		}
	}
	if left := must(os.ReadDir(dir))(t); len(left) > 0 {
		t.Errorf("the trial has left %v", left)
	}

	for want, m := range map[string]*debug.Module{
		"v4.99.0":               {Path: badgerModule, Version: "v4.99.0"},
		"v4.1.0":                {Path: badgerModule, Replace: &debug.Module{Path: badgerModule, Version: "v4.1.0"}},
		"from ../fork":          {Path: badgerModule, Version: testedBadger, Replace: &debug.Module{Path: "../fork"}},
		"of an unknown version": {Path: "example.com/other", Version: testedBadger},
	} {
		if got := badgerOf(&debug.BuildInfo{Deps: []*debug.Module{m}}); got != want {
			t.Errorf("got Badger %s, want %s", got, want)
		}
	}
}

// TestOtherFormats changes each log between its writing and its reading, as a Badger with another format would.
func TestOtherFormats(t *testing.T) {
	for _, name := range []string{filepath.Join(workDir, keyLogName), valueLog} {
		dir, changed := filepath.Join(t.TempDir(), trialDir), false
		d := Disk{Fault: func(call, _ string) error {
			if call != "read" || changed {
				return nil
			}
			changed = true
			f := must(os.OpenFile(filepath.Join(dir, name), os.O_WRONLY, 0))(t)
			defer f.Close()
			_, err := f.WriteAt([]byte{1}, logHeader+1)
			return err
		}}
		if err := d.tryBadger(dir, testLog(t)); !changed || err == nil || FailedIO(err) {
			t.Errorf("%s, changed %v: got %v, want an error of the format", name, changed, err)
		}
	}
}

// TestBadgerOpensVolumes reads each kind of stored volume with Badger's own API, and with this package.
func TestBadgerOpensVolumes(t *testing.T) {
	testBadgerOpensVolumes(t, t.TempDir())
}

func TestBadgerOpensVolumesOfPlainWriter(t *testing.T) {
	root := t.TempDir()
	defer durable.MarkTemporary(root)()
	testBadgerOpensVolumes(t, root)
}

func TestTablesPassTheirTrial(t *testing.T) {
	if err := tryTables(); err != nil {
		t.Error(err)
	}
}

func testBadgerOpensVolumes(t *testing.T, root string) {
	replica := dirReplica{t, t.TempDir()}
	replicas := &Replicas{Root: root}
	replicas.Add(replica)
	v := must(Create(Disk{Replicas: replicas}, filepath.Join(replicas.Root, "v"), 4<<20, 1<<20, testLog(t)))(t)
	fill(t, v, 0, 50)
	checkWhole(t, v, 50)
	dirs := map[string]string{
		"crashed": crashed(t, v), "sealed after a crash": crashed(t, v), "open replica": copyOf(t, replica.dir+"/v"),
		"sealed": v.dir, "sealed replica": replica.dir + "/v",
	}
	if err := v.Close(); err != nil {
		t.Fatal(err)
	}
	checkWhole(t, must(Open(Disk{}, dirs["sealed after a crash"], testLog(t)))(t), 50)
	for _, archive := range must(filepath.Glob("../../../test/released/testdata/state/*/windows-*.tar.gz"))(t) {
		dirs[archive] = firstVolume(t, archive)
	}
	_, err := os.Stat("../../../.git") // only a clone has the stored releases
	if err == nil && len(dirs) < 5+6 {
		t.Fatalf("there are only %d volumes: the state of the releases has moved", len(dirs))
	}

	for kind, dir := range dirs {
		theirs := readWithBadger(t, copyOf(t, dir))
		ours, stored := map[string]string{}, must(Open(Disk{}, dir, testLog(t)))(t)
		if err := stored.EachKey(func(key []byte) { ours[string(key)] = "" }); err != nil {
			t.Fatal(err)
		}
		for key := range ours {
			ours[key] = string(must(stored.Get([]byte(key), nil))(t))
		}
		if err := stored.Close(); err != nil || len(ours) == 0 || !maps.Equal(ours, theirs) {
			t.Errorf("%s: %d records differ from the %d that Badger reads; error %v", kind, len(ours), len(theirs), err)
		}
	}
}

// readWithBadger returns the records of a volume, and may change its files.
func readWithBadger(t *testing.T, dir string) map[string]string {
	keys := dir
	if _, err := os.Stat(filepath.Join(dir, sealName)); err != nil {
		keys = filepath.Join(dir, workDir)
	}
	db := must(badger.Open(badger.DefaultOptions(keys).WithValueDir(dir).WithLogger(nil).
		WithMemTableSize(8 << 20).WithValueLogFileSize(1 << 20).WithBlockCacheSize(1 << 20)))(t)
	defer db.Close()
	txn := db.NewTransaction(false)
	defer txn.Discard()
	it := txn.NewIterator(badger.DefaultIteratorOptions)
	defer it.Close()

	records := map[string]string{}
	for it.Rewind(); it.Valid(); it.Next() {
		records[string(it.Item().Key())] = string(must(it.Item().ValueCopy(nil))(t))
	}
	return records
}

func copyOf(t *testing.T, dir string) string { return crashed(t, &Volume{dir: dir}) }

// firstVolume unpacks the first volume of an archive.
func firstVolume(t *testing.T, archive string) string {
	dir, first := t.TempDir(), ""
	files := tar.NewReader(must(gzip.NewReader(bytes.NewReader(must(os.ReadFile(archive))(t))))(t))
	for h, err := files.Next(); err != io.EOF; h, err = files.Next() {
		_, rest, _ := strings.Cut(must(h, err)(t).Name, "volume-")
		volume, name, _ := strings.Cut(rest, "/")
		if name != "" && h.Typeflag == tar.TypeReg && (first == "" || first == volume) {
			first = volume
			writeAt(t, filepath.Join(dir, name), 0, files)
		}
	}
	return dir
}

func writeAt(t *testing.T, path string, offset int64, body io.Reader) {
	must(0, os.MkdirAll(filepath.Dir(path), 0o700))(t)
	f := must(os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600))(t)
	defer f.Close()
	must(io.Copy(io.NewOffsetWriter(f, offset), body))(t)
}

// A dirReplica applies changes to a directory.
type dirReplica struct {
	t   *testing.T
	dir string
}

func (r dirReplica) Apply(c Change) {
	if c.Op == Remove {
		must(0, os.RemoveAll(filepath.Join(r.dir, c.Path)))(r.t)
		return
	}
	defer c.Body.Close()
	writeAt(r.t, filepath.Join(r.dir, c.Path), c.Offset, io.NewSectionReader(c.Body, 0, c.Length))
}

func (dirReplica) Sync() error { return nil }
