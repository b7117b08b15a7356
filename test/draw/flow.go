package draw

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// The input of a [Flow] comes in portions.
const (
	Portions = 400
	Portion  = 100 * time.Millisecond // the time between two for which readers are made
)

// keyGroups are few, because the cost of a checkpoint with little state follows their number.
const keyGroups = 12

// fedOptions are the choices of sources whose results do not depend on when their records come, and whose splits never
// hold each other back.
var fedOptions = [][]string{
	{"seed=*"}, {"splits=1", "splits=2", "splits=3"}, {"keys=3", "keys=8"}, {"records=50"}, {"active=4095"},
	{"", "disorder=2"}, {"", "shift=1", "shift=2"}, {"", "", "hot"}, {"", "sticky", "sticky"},
	{"", "", "", "", "", "", "Retime", "MaxBehind", "MaxAhead OnError Drop", "MaxAhead OnError To"},
	{"", "", "", "", "ReadParallelism=2"}, {"", "", "", "ReadAlias"},
}

// DrawFlow returns the sources, steps and outputs of a seed, for [NewFlow].
func DrawFlow(seed uint64) *Script {
	d := &drawing{r: rand.New(rand.NewPCG(seed, 0)), sourceOptions: fedOptions}
	for !d.drawFlow() {
	}
	shared := files
	shared.Options = files.Options[:2] // without Local: all nodes see one directory
	d.drawOutputs(pick(d.r, []Sink{Memory, Memory, shared}))
	return d.Script
}

// DrawReleases is [DrawFlow] for a flow of tables with further releases. Each can resume from the one before at any
// time and without flags.
func DrawReleases(seed uint64) *Script {
	const releases = 3
	e := &evolution{drawing: drawing{r: rand.New(rand.NewPCG(seed, 4)), sourceOptions: fedOptions}}
	for !e.drawFirst() {
	}
	for len(e.releases) < releases {
		e.drawRelease(pick(e.r, []string{"add", "add", "write", "version", "argument", "rewire"}), 0)
	}
	for i, l := range e.Sources {
		e.Sources[i].Words = without(l.Words, "closes")
	}
	for i, o := range e.Outputs {
		if o.Name == mirrors.Name {
			e.Outputs[i].Words = append(Words{"NeedsRows"}, without(o.Words, mirrors.Options[0]...)...)
		}
	}
	e.merge()
	e.Settings = Words{fmt.Sprint("releases=", releases)}
	return e.Script
}

// LastRelease returns the number of the last release of a script for [NewFlow], which has the setting releases if
// there are several.
func (s *Script) LastRelease() int { return max(s.Settings.Int("releases")-1, 0) }

// A Flow is the flow of a script with its input, its destinations and its oracle, for a caller that runs it. It
// outlives the processes that do. Besides the outputs of the script, it copies each source to a sink in memory.
//
// Any goroutine may call its methods.
type Flow struct {
	script *Script
	fed    atomic.Int64 // portions

	mu     sync.Mutex
	run    *run
	models map[int]map[string]*model // by release
}

// NewFlow returns the flow of a script whose sinks are in memory or write files. No input has come yet. The
// setting groups gives it another number of key groups.
func NewFlow(t *testing.T, s *Script) (*Flow, error) {
	all := &Script{Sources: s.Sources, Steps: s.Steps}
	for _, l := range s.Sources {
		all.Outputs = append(all.Outputs, Output{l.Name, Line{Name: Memory.Name}})
	}
	all.Outputs = append(all.Outputs, s.Outputs...)

	f := &Flow{script: s, run: &run{releases: all, t: t, inputs: map[string]*input{}}}
	f.run.keyGroups = cmp.Or(s.Settings.Int("groups"), keyGroups)
	if err := f.run.prepare([]Sink{Memory, files, mirrors}); err != nil {
		return nil, err
	}
	f.models = map[int]map[string]*model{0: f.run.models}
	for _, in := range f.run.inputs {
		in.fed = &f.fed
		for _, s := range in.splits {
			for i := range s.records {
				s.records[i].arrives = time.Duration(1+i*Portions/len(s.records)) * Portion
			}
		}
	}
	return f, nil
}

// A Program says how one process builds a [Flow].
type Program struct {
	// Build counts the programs. Steps with an alias have their other name in odd builds.
	Build int
	// Release is the release of the flow: the first one, or one that has been passed to [Flow.Expect].
	Release int
	// Write adds a sink in memory to the flow. A fork does not call it.
	Write func(s dataflow.Stream[Event], name string, to dataflow.Sink[Event])
}

// Graph builds the flow for one process.
func (f *Flow) Graph(p Program) (*plan.Graph, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := &run{
		Script: f.run.releases.inRelease(p.Release), release: p.Release, models: f.models[p.Release],
		inputs: f.run.inputs, starts: p.Build, keyGroups: f.run.keyGroups,
	}
	r.served = f.run.served
	for _, d := range f.run.destinations {
		if sink := d.memory; sink != nil {
			d = &Destination{Write: func(s events, name string) { p.Write(s, name, sink) }}
		}
		r.destinations = append(r.destinations, d)
	}
	return r.graph()
}

// Expect makes a release the one with which Check compares the output.
func (f *Flow) Expect(release int) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.run.use(release)
	f.models[release] = f.run.models
	return err
}

// Feed lets the input come up to some portion. Input that has come stays.
func (f *Flow) Feed(portions int) { f.fed.Store(max(f.fed.Load(), int64(portions))) }

// Progress returns how many records of the sources are visible in their copies, how many have come, and how many there
// are in all.
func (f *Flow) Progress() (copied, fed, all int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, l := range f.run.Sources {
		got, _ := f.run.destinations[i].Read() // from memory
		copied += len(got)
		for _, s := range f.run.inputs[l.Name].splits {
			for _, r := range s.records {
				if r.fate == "" && r.Key != beatKey {
					all++
					fed += int(bit(r.arrives <= time.Duration(f.fed.Load())*Portion))
				}
			}
		}
	}
	return copied, fed, all
}

// Check returns an error if an output has a wrong or repeated record, or a file that was visible is gone. If the flow
// has been drained after all its input, no result may be missing either.
func (f *Flow) Check(isDrained bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	due := int64(noTime)
	if isDrained {
		due = endOfTime
	}
	if err := f.run.compare(f.run.models, func(*model) int64 { return due }); err != nil {
		return err
	}
	for _, path := range f.files() {
		if _, err := os.Stat(path); err != nil {
			return fmt.Errorf("output has been withdrawn: %w", err)
		}
	}
	return nil
}

// LatestFile returns the highest checkpoint of which Check has seen a file, or 0.
func (f *Flow) LatestFile() (checkpoint uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, path := range f.files() {
		n, _ := strconv.ParseUint(checkpointOf.FindStringSubmatch(filepath.Base(path))[1], 10, 64)
		checkpoint = max(checkpoint, n)
	}
	return checkpoint
}

// files returns the files that have been visible.
func (f *Flow) files() (paths []string) {
	for _, d := range f.run.destinations {
		if d.directory != nil {
			paths = slices.AppendSeq(paths, maps.Keys(d.directory.seen))
		}
	}
	return paths
}
