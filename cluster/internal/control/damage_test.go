package control

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func entry(index, term uint64) *raft.Log {
	return &raft.Log{Index: index, Term: term, Data: fmt.Appendf(nil, "command %0100d", index)}
}

// writeSnapshot adds a snapshot with one voter.
func writeSnapshot(t *testing.T, to raft.SnapshotStore, index uint64) {
	t.Helper()
	_, transport := raft.NewInmemTransport("a")
	sink, err := to.Create(1, index, 3, firstConfiguration([]Node{{ID: "A", Name: "a"}}), 1, transport)
	must(t, err)
	_, err = sink.Write([]byte("state"))
	must(t, err, sink.Close())
}

// filledStore returns the directory of a closed store with a vote, a snapshot, and entries on several pages.
func filledStore(t *testing.T) string {
	dir := t.TempDir()
	s, err := openStore(dir)
	must(t, err)
	for i := range uint64(40) {
		must(t, s.StoreLog(entry(i+1, 3)))
	}
	writeSnapshot(t, s.snapshots, 10)
	must(t, s.DeleteRange(1, 5), s.DeleteRange(39, 40), s.Set([]byte(clusterKey), []byte("ours")),
		s.SetUint64([]byte(termKey), 3), s.SetUint64([]byte(voteTermKey), 3), s.Set([]byte(voteKey), []byte("b")),
		s.db.Close())
	return dir
}

// readAll opens a store, and returns all that raft could get from it.
func readAll(dir string) (all []any, err error) {
	s, err := openStore(dir)
	if err != nil {
		return nil, err
	}
	defer s.db.Close()
	for _, key := range []string{nodeKey, clusterKey, termKey, voteTermKey, voteKey} {
		all = append(all, s.value(key))
	}
	last, _ := s.LastIndex()
	snapshots, err := s.snapshots.List()
	if err != nil || len(snapshots) == 0 {
		return all, err
	}
	m := snapshots[0]
	state, err := s.snapshots.read(m)
	all = append(all, m.Index, m.Term, m.Configuration, m.ConfigurationIndex, m.Size, state)
	for i := m.Index + 1; i <= last; i++ {
		var l raft.Log
		err, all = errors.Join(err, s.GetLog(i, &l)), append(all, l)
	}
	return all, err
}

// TestAnyDamage flips bits in all files of a store, cuts and removes them, and blanks their pages. The store is then
// refused, or has all that it had. It never panics.
func TestAnyDamage(t *testing.T) {
	long.Gate(t)
	dir := filledStore(t)
	want, err := readAll(dir)
	must(t, err)
	paths, _ := filepath.Glob(filepath.Join(dir, snapshotsName, "*", "*"))
	for _, path := range append(paths, filepath.Join(dir, fileName)) {
		whole, err := os.ReadFile(path)
		must(t, err)
		refused := 0
		try := func(what string, content []byte) {
			must(t, os.WriteFile(path, content, 0o600))
			if content == nil {
				must(t, os.Remove(path))
			}
			got, err := readAll(dir)
			if errors.Is(err, ErrDamaged) {
				refused++
			} else if err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("%s, %s: the store has other contents, and says %v", path, what, err)
			}
		}

		page, every := os.Getpagesize(), long.Cases(40, 20, 1)
		for at := range whole {
			isDense := len(whole) < page || at%page < 96 // headers of pages
			if !isDense && (whole[at] == 0 || rand.N(every) > 0) {
				continue
			}
			changed, bit := slices.Clone(whole), byte(1)<<rand.N(8)
			changed[at] ^= bit
			try(fmt.Sprintf("bit %#x of byte %d", bit, at), changed)
		}
		for at := 0; at < len(whole); at += page {
			try(fmt.Sprint("cut at ", at), whole[:at])
			blank := slices.Clone(whole)
			clear(blank[at:min(at+page, len(whole))])
			try(fmt.Sprint("blank at ", at), blank)
		}
		try("removed", nil)
		must(t, os.WriteFile(path, whole, 0o600))
		if refused == 0 {
			t.Errorf("no damage of %s was found", path)
		}
	}
}

// asEarlierRelease changes a store as a release without checksums does.
func asEarlierRelease(t *testing.T, dir string, change func(entries, values *bbolt.Bucket) error) {
	t.Helper()
	db, err := bbolt.Open(filepath.Join(dir, "control.db"), 0o600, nil)
	must(t, err)
	must(t, db.Update(func(tx *bbolt.Tx) error {
		return change(tx.Bucket([]byte("entries")), tx.Bucket([]byte("values")))
	}), db.Close())
}

// TestWayBack lets an earlier release read a store, and go on with it. That is no damage, and what it has written gets
// checksums.
func TestWayBack(t *testing.T) {
	dir := filledStore(t)
	asEarlierRelease(t, dir, func(entries, values *bbolt.Bucket) error {
		var l raft.Log
		if err := json.Unmarshal(entries.Get(keyOf(20)), &l); err != nil || !reflect.DeepEqual(&l, entry(20, 3)) {
			t.Errorf("an earlier release reads %v: %v", l, err)
		}
		b, err := json.Marshal(entry(37, 4))
		return errors.Join(err, entries.Delete(keyOf(38)), entries.Put(keyOf(37), b),
			values.Put([]byte(termKey), keyOf(4)), values.Put([]byte(voteTermKey), keyOf(4)),
			values.Put([]byte(voteKey), []byte("a")))
	})
	files, err := raft.NewFileSnapshotStore(dir, 1, &bytes.Buffer{})
	must(t, err)
	writeSnapshot(t, files, 30)

	for range 2 {
		all, err := readAll(dir)
		if err != nil || all[4] != "a" || all[5] != uint64(30) || !reflect.DeepEqual(all[len(all)-1], *entry(37, 4)) {
			t.Fatalf("got %v, %v", all, err)
		}
	}
	replaceIn(t, filepath.Join(dir, fileName), `"Index":37,"Term":4`, `"Index":37,"Term":5`)
	if _, err := readAll(dir); !errors.Is(err, ErrDamaged) {
		t.Errorf("an entry of the earlier release has changed: got %v", err)
	}
}

// TestDamageBeforeUpgrade changes a store in ways that no release does.
func TestDamageBeforeUpgrade(t *testing.T) {
	for name, change := range map[string]func(entries, values *bbolt.Bucket) error{
		"entry":    func(e, _ *bbolt.Bucket) error { return e.Delete(keyOf(20)) },
		"term":     func(_, v *bbolt.Bucket) error { return v.Put([]byte(termKey), keyOf(2)) },
		"vote":     func(_, v *bbolt.Bucket) error { return v.Put([]byte(voteKey), []byte("c")) },
		"identity": func(_, v *bbolt.Bucket) error { return v.Put([]byte(nodeKey), []byte("other")) },
		"cluster":  func(_, v *bbolt.Bucket) error { return v.Delete([]byte(clusterKey)) },
	} {
		dir := filledStore(t)
		asEarlierRelease(t, dir, change)
		if _, err := readAll(dir); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// replaceIn replaces a text in a file, in place, as a disk would.
func replaceIn(t *testing.T, path, old, new string) {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	if !bytes.Contains(b, []byte(old)) {
		t.Fatalf("%s has no %s", path, old)
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(t, err)
	_, err = f.Write(bytes.ReplaceAll(b, []byte(old), []byte(new)))
	must(t, err, f.Close())
}

// damageEntry changes an entry in the log of a node.
func (w *testCluster) damageEntry(name string, index uint64) {
	w.t.Helper()
	entry := fmt.Sprintf(`{"Index":%d,"Term"`, index)
	replaceIn(w.t, filepath.Join(w.dir(name), fileName), entry, strings.Replace(entry, "Term", "Tern", 1))
}

// TestRejoin starts a server with a damaged log before the others, again and again, with flags that would begin a
// cluster. It begins none, gives no quorum, and votes under a new identity when it has caught up.
func TestRejoin(t *testing.T) {
	long.Gate(t)
	for name, damage := range map[string]func(w *testCluster){
		"entry": func(w *testCluster) { w.damageEntry("c", 1) },
		"empty": func(w *testCluster) { must(w.t, os.Truncate(filepath.Join(w.dir("c"), fileName), 0)) },
		"crash": func(w *testCluster) {
			must(w.t, setAside(w.dir("c"), "", ErrDamaged.Error()), os.Rename(w.dir("c"), w.dir("c")+newSuffix))
		},
	} {
		t.Run(name, func(t *testing.T) { virtual.TestOrLive(t, func(t *testing.T) { testRejoin(t, damage) }) })
	}
}

func testRejoin(t *testing.T, damage func(*testCluster)) {
	w := three(t)
	w.apply("c", job("x"))
	before := w.nodes["c"].Self()
	for _, name := range []string{"a", "b", "c"} {
		w.kill(name)
	}
	damage(w)
	w.start("c", 1, true).SetNodes(nil)
	w.kill("c")
	c := w.start("c", 1, true)
	c.SetNodes(nil)
	must(t, c.beginCluster())
	w.start("a", 3, true)
	w.exchangeNodes()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if err := c.Apply(ctx, job("y")); !errors.Is(err, ErrNoLeader) || c.Self().Server {
		t.Errorf("without a quorum of whole logs: got %v, and the node is %v", err, c.Self())
	}
	if err := fmt.Sprint(c.Ready()); !strings.Contains(err, "damaged") || !strings.Contains(err, "nodes recover") {
		t.Errorf("the node says: %s", err)
	}

	w.start("b", 3, true)
	w.await("vote for node c", func() bool {
		votes := hasVote(w.nodes["a"].raft.GetConfiguration().Configuration().Servers, c.Self())
		if votes && c.State().Jobs["x"] == nil {
			t.Fatal("the node has a vote before it has caught up")
		}
		return votes
	})
	if now := c.Self(); now.ID == before.ID || now.Cluster != before.Cluster || !exists(w.dir("c")+oldSuffix) {
		t.Errorf("node %v has become %v", before, now)
	}
}

// TestDamageWhileRunning changes an entry or the snapshot of a leader before a new node needs it. The leader fails
// instead of sending it, and the node gets it from the next one.
func TestDamageWhileRunning(t *testing.T) {
	platform.NeedUnix(t, "the rules for open files")
	inSnapshot := func(file, old, new string) func(*testCluster, string) {
		return func(w *testCluster, leader string) {
			r := w.nodes[leader].raft
			s := r.ReloadableConfig()
			s.TrailingLogs = 0
			must(w.t, r.ReloadConfig(s), r.Snapshot().Error())
			paths, _ := filepath.Glob(filepath.Join(w.dir(leader), snapshotsName, "*", file))
			replaceIn(w.t, paths[0], old, new)
		}
	}
	for name, damage := range map[string]func(w *testCluster, leader string){
		"entry":    func(w *testCluster, leader string) { w.damageEntry(leader, w.nodes[leader].State().Index) },
		"state":    inSnapshot("state.bin", "keys=100", "keys=110"),
		"metadata": inSnapshot("meta.json", `"Suffrage":0`, `"Suffrage":1`),
		"cut": func(w *testCluster, leader string) {
			must(w.t, os.Truncate(filepath.Join(w.dir(leader), fileName), 2*int64(os.Getpagesize())))
		},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.TestOrLive(t, func(t *testing.T) { testDamageWhileRunning(t, damage) })
		})
	}
}

func testDamageWhileRunning(t *testing.T, damage func(w *testCluster, leader string)) {
	w, failed := newTestCluster(t), make(chan error, 4)
	w.configure = func(c *Config) { c.Failed = func(err error) { failed <- err } }
	for _, name := range []string{"a", "b", "c"} {
		w.start(name, 3, true)
	}
	leader := w.leader(0)
	w.apply(leader, job("keys=100"))
	damage(w, leader)
	d := w.start("d", 0, false)
	w.await("failure", func() bool { return len(failed) > 0 })
	if err := <-failed; !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v", err)
	}
	w.kill(leader)

	back := w.start(leader, 3, true)
	w.await("state", func() bool {
		return d.State().Jobs["keys=100"] != nil && back.State().Jobs["keys=100"] != nil && back.Self().Server
	})
	if len(d.State().Jobs) != 1 || len(failed) > 0 {
		t.Errorf("the new node has %v, and %d more nodes have failed", d.State(), len(failed))
	}
}
