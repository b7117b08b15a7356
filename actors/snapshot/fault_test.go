package snapshot

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

// A point is a kind of call to the system or to Badger that may fail: in one phase of the scenario, for one kind of
// file.
type point struct{ phase, call, file string }

var digits = regexp.MustCompile(`[0-9]+`)

// faults makes one call fail and counts all calls by point. Volumes are sealed in the background, so several goroutines
// call its methods.
type faults struct {
	mu    sync.Mutex
	phase string
	seen  map[point]int
	at    point         // the first call at this point fails
	err   syscall.Errno // with this error; 0 for no failure
	done  bool          // the call has failed
}

func (f *faults) enter(phase string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.phase = phase
}

func (f *faults) fault(call, path string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	p := point{f.phase, call, digits.ReplaceAllString(filepath.Base(path), "N")}
	if call == "open" && strings.Contains(path, "TestFaults") && p.file == "N" {
		p.file = "state directory"
	}
	f.seen[p]++
	if p != f.at || f.done || f.err == 0 {
		return nil
	}
	f.done = true
	return f.err
}

// A scenario uses a directory from several processes in turn. After an error it continues as a flow does: it begins a
// new generation, or opens the directory again.
type scenario struct {
	t       *testing.T
	dir     string
	f       *faults
	store   *Store
	g       Generation
	refs    map[int]Ref
	next    uint64
	acked   uint64 // newest published checkpoint
	results []error
}

// do runs a phase of the scenario. If it fails, do runs it again, and then it must succeed.
func (sc *scenario) do(phase string, part func() error) {
	sc.t.Helper()
	sc.f.enter(phase)
	err := part()
	if err == nil {
		return
	}
	sc.results = append(sc.results, fmt.Errorf("%s: %w", phase, err))
	if errors.Is(err, ErrDamaged) || errors.Is(err, volume.ErrChecksum) || strings.Contains(err.Error(), "checksum") {
		sc.t.Errorf("%s: an error of the system is reported as damage: %v", phase, err)
	}
	if err := part(); err != nil {
		sc.t.Errorf("%s: after %v, once more: %v", phase, sc.results, err)
	}
}

func (sc *scenario) config() Config {
	cfg := testConfig(sc.t, sc.dir)
	cfg.disk.Fault = writers.Fault(sc.t, sc.f.fault)
	return cfg
}

// start opens the directory, unless it is open, and begins a generation.
func (sc *scenario) start() (err error) {
	if sc.store == nil {
		if sc.store, err = Open(sc.config()); err != nil {
			return err
		}
	}
	return sc.begin()
}

func (sc *scenario) begin() (err error) {
	sc.g, err = sc.store.Begin(sc.t.Context(), 0)
	sc.next = sc.store.NextCheckpoint()
	return err
}

// restore reads the newest checkpoint, from which the scenario continues. It must be the last published one or a later
// one.
func (sc *scenario) restore() error {
	m, damage, err := sc.store.Latest(nil)
	if err != nil {
		return err
	}
	if len(damage) > 0 {
		sc.t.Errorf("damage: %v", damage)
	}
	if m == nil && sc.acked == 0 {
		return nil
	}
	if m == nil || m.ID < sc.acked {
		sc.t.Errorf("Latest: got %+v, and checkpoint %d was published", m, sc.acked)
		return nil
	}

	sc.f.enter(strings.TrimSuffix(sc.f.phase, ", read") + ", read")
	sc.refs = map[int]Ref{}
	for r := range m.Refs() {
		var b []byte
		if err == nil {
			b, err = sc.store.Read(*r, nil)
		}
		if err == nil && !bytes.Equal(b, content(r.Checkpoint, int(r.KeyGroup), int(r.Bytes))) {
			sc.t.Errorf("wrong bytes for %+v", r)
		}
		sc.refs[int(r.KeyGroup)] = *r
	}
	return err
}

// checkpoint writes and publishes a checkpoint. The first one has all key groups. Later ones write a third of them and
// refer to earlier segments for the others.
func (sc *scenario) checkpoint() error {
	w, err := sc.store.NewWriter(sc.g, sc.next, "count[0]", nil)
	if err != nil {
		return errors.Join(err, sc.begin())
	}
	id := sc.next
	refs := map[int]Ref{}
	maps.Copy(refs, sc.refs)

	for g := range 12 {
		if len(sc.refs) == 12 && (uint64(g)+id)%3 > 0 {
			continue
		}
		r, err := w.Put(Segment{Step: "count", State: "n", KeyGroup: uint16(g), Entries: 1}, content(id, g, 90<<10))
		if err != nil {
			return errors.Join(err, sc.begin())
		}
		refs[g] = r
	}

	if err := w.Flush(); err != nil {
		return errors.Join(err, sc.begin())
	}
	all := slices.Collect(maps.Values(refs))
	if err := sc.store.Publish(manifestOf(sc.g, id, all)); err != nil {
		return errors.Join(err, sc.begin())
	}
	sc.refs, sc.acked, sc.next = refs, id, id+1
	return nil
}

func (sc *scenario) collect() error { return sc.store.Collect(sc.t.Context()) }

// end closes the store. A second call does nothing.
func (sc *scenario) end() error {
	if sc.store == nil {
		return nil
	}
	s := sc.store
	sc.store = nil
	return s.Close()
}

// abandon unlocks the directory without closing the store, as the end of the process would. Badger keeps its mappings,
// but no longer writes to them.
func (sc *scenario) abandon() {
	if sc.store != nil {
		if err := sc.store.unlock(); err != nil {
			sc.t.Fatal(err)
		}
	}
	sc.store = nil
}

// runScenario runs the whole scenario with at most one fault.
func runScenario(t *testing.T, f *faults) *scenario {
	sc := &scenario{t: t, dir: filepath.Join(t.TempDir(), "state"), f: f}
	sc.do("start", sc.start)
	for range 3 {
		sc.do("checkpoint", sc.checkpoint)
		sc.do("collect", sc.collect)
	}
	for range 4 {
		sc.do("checkpoint", sc.checkpoint)
	}

	sc.store.sealing.Wait()
	sc.do("restart", sc.begin)
	sc.do("restore", sc.restore)
	sc.do("collect", sc.collect)

	sc.abandon()
	sc.do("recover", sc.start)
	sc.do("restore", sc.restore)
	sc.do("checkpoint", sc.checkpoint)
	sc.do("close", sc.end)

	sc.do("reopen", sc.start)
	sc.do("restore", sc.restore)
	sc.do("checkpoint", sc.checkpoint)
	sc.do("close", sc.end)

	sc.do("after all", sc.start)
	sc.do("after all", sc.restore)
	sc.do("after all", sc.end)
	return sc
}

var allFaults = flag.Bool("faults.all", false, "TestFaults tries every point instead of a sample")

// TestFaults makes a call of every kind fail once in every phase, for every kind of file. No acknowledged checkpoint
// may be lost, no failure may be reported as damage, and the failed operation must succeed when it is tried again, in
// the same process or in the next.
func TestFaults(t *testing.T) {
	t.Parallel()
	writers.Each(t, testFaults)
}

func testFaults(t *testing.T) {
	t.Parallel()
	all := &faults{seen: map[point]int{}}
	runScenario(t, all)
	points := slices.SortedFunc(maps.Keys(all.seen), func(a, b point) int {
		return strings.Compare(fmt.Sprint(a), fmt.Sprint(b))
	})
	t.Logf("%d points", len(points))

	stride := long.Cases(32, 8, 4)
	if *allFaults {
		stride = 1
	}

	for i, p := range points {
		if strings.HasPrefix(p.phase, "after all") || i%stride > 0 {
			continue
		}
		errs := errorsOf(p.call)
		e := errs[i%len(errs)]
		t.Run(fmt.Sprintf("%s/%s %s/%v", p.phase, p.call, p.file, e), func(t *testing.T) {
			t.Parallel()
			f := &faults{seen: map[point]int{}, at: p, err: e}
			sc := runScenario(t, f)
			t.Logf("failed: %v, seen: %v", f.done, sc.results)
		})
	}
}

// errorsOf returns the errors with which a call may fail.
func errorsOf(call string) []syscall.Errno {
	switch call {
	case "open", "badger open":
		return []syscall.Errno{syscall.EIO, syscall.EMFILE}
	case "write", "reserve":
		return []syscall.Errno{syscall.EIO, syscall.ENOSPC}
	}
	return []syscall.Errno{syscall.EIO}
}
