package crash

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

const (
	lifeFile   = "life.json"
	outputFile = "output"
	deathsFile = "deaths.json"
)

var (
	writing  = failpoint.New("crash.write")
	rebooted = failpoint.New("crash.rebooted")
)

// A Process identifies a process of a node.
type Process struct {
	Node    string
	Started int64 // in nanoseconds since 1970
	Build   string
}

// A life is what a process says of itself.
type life struct {
	Process
	Machine machine // at the last sign of life
	Visits  []visit // the latest last
}

// A visit is a [place.Visit] that goes on, or has ended. The job may have left goroutines behind then.
type visit struct {
	place.Visit
	Began time.Time
	Ended bool `json:",omitempty"`
	calls int  // of Enter that have not left
}

// endedMemory is the time after its beginning at which a visit that has ended is dropped.
const endedMemory = 24 * time.Hour

// maxEnded is the number of such visits that are kept. Each start of a job writes all of them.
const maxEnded = 64

// A Recorder keeps the files of one process. Any goroutine may call its methods.
type Recorder struct {
	dir     string
	machine func() machine

	mu       sync.Mutex // is held while files are written
	life     life
	isStored bool // the file has life
}

// NewRecorder returns the recorder of a process. It touches no file.
func NewRecorder(dir string, p Process) *Recorder {
	return &Recorder{dir: dir, machine: readMachine, life: life{Process: p}}
}

func (r *Recorder) path(name string) string { return filepath.Join(r.dir, name) }

// Begin takes the place of the process before. It returns the deaths that the node knows of, and among them that of
// this predecessor, or nil. Both are valid despite an error.
func (r *Recorder) Begin(now time.Time) (known []place.Death, own *place.Death, err error) {
	err = errors.Join(os.MkdirAll(r.dir, 0o777), r.read(deathsFile, &known))
	own, unread := r.examine(now)
	if own != nil {
		known = place.MergeDeaths(known, []place.Death{*own})
		err = errors.Join(err, r.Keep(known))
	}
	return known, own, errors.Join(err, unread, r.remove(outputFile), r.Beat(now, nil))
}

// examine returns the death of the process before, or nil if it has closed or ended with its machine.
func (r *Recorder) examine(now time.Time) (*place.Death, error) {
	var l life
	info, err := os.Stat(r.path(lifeFile))
	if err != nil {
		return nil, nil // if the directory has failed, the next write says so
	}
	if err := r.read(lifeFile, &l); err != nil {
		return nil, err
	}
	output, _ := readStart(r.path(outputFile)) // without it the death is silent
	report, m := parse(output), r.machine()
	switch {
	case report.reason != "":
	case m.Boot != l.Machine.Boot:
		rebooted.Hit()
		return nil, nil
	case m.OOMKills > l.Machine.OOMKills:
		report.reason, report.isOutOfMemory = "out of memory: the kernel has killed a process", true
	}

	d := &place.Death{
		Node: l.Node, Started: l.Started, Build: l.Build, At: info.ModTime(), Reason: report.reason, Line: report.line,
		IsOutOfMemory: report.isOutOfMemory,
	}
	if d.At.After(now) {
		d.At = now
	}
	named := l.find(report.job)
	for i, v := range l.Visits {
		if v.Named = i == named; v.Named || !v.Ended {
			v.Age = max(0, d.At.Sub(v.Began))
			d.Visits = append(d.Visits, v.Visit)
		}
	}
	return d, nil
}

// find returns the index of the latest visit of a job, preferably one that goes on, or -1.
func (l *life) find(job string) int {
	found := -1
	for i, v := range l.Visits {
		if v.Job == job && (found < 0 || !v.Ended || l.Visits[found].Ended) {
			found = i
		}
	}
	return found
}

// dropEnded drops the visits that have ended and are too old or too many.
func (l *life) dropEnded(now time.Time) {
	ended := 0
	for i := len(l.Visits) - 1; i >= 0; i-- {
		if !l.Visits[i].Ended {
			continue
		}
		ended++
		if ended > maxEnded || now.Sub(l.Visits[i].Began) > endedMemory {
			l.Visits = slices.Delete(l.Visits, i, i+1)
		}
	}
}

// Enter records that the process is about to run code of a job. The visit lasts until leave is called, and then while
// [Recorder.Beat] hears that the job runs. Leave is valid despite an error.
func (r *Recorder) Enter(v place.Visit, now time.Time) (leave func(), err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := visit{Visit: v, Began: now, calls: 1}
	r.life.Visits = slices.DeleteFunc(r.life.Visits, func(old visit) bool {
		if old.Submission == v.Submission {
			next.calls += old.calls
		}
		return old.Submission == v.Submission || old.Job == v.Job && old.Ended
	})
	r.life.Visits = append(r.life.Visits, next)

	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		i := slices.IndexFunc(r.life.Visits, func(o visit) bool { return o.Submission == v.Submission })
		r.life.Visits[i].calls--
	}, r.store(now)
}

// Beat gives a sign of life, and ends the visits of jobs that no longer run. The ages of visits are as exact as it is
// frequent.
func (r *Recorder) Beat(now time.Time, runs func(place.Submission) bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.life.Visits {
		v := &r.life.Visits[i] // a submission builds the flow some time before the job runs
		if ended := v.calls == 0 && !runs(v.Submission); ended != v.Ended {
			v.Ended, r.isStored = ended, false
		}
	}
	r.life.dropEnded(now)
	if m := r.machine(); m != r.life.Machine {
		r.life.Machine, r.isStored = m, false
	}
	if r.isStored && os.Chtimes(r.path(lifeFile), now, now) == nil {
		return nil
	}
	return r.store(now)
}

// store writes the life. If it cannot, it removes the outdated one, which might blame another job.
func (r *Recorder) store(now time.Time) error {
	err := r.write(lifeFile, r.life)
	if err == nil {
		err = os.Chtimes(r.path(lifeFile), now, now)
	}
	if r.isStored = err == nil; !r.isStored {
		_ = r.remove(lifeFile)
	}
	return err
}

// Keep stores the deaths that the node knows of.
func (r *Recorder) Keep(known []place.Death) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.write(deathsFile, known)
}

// Close records that the end of the process is no death.
func (r *Recorder) Close() error { return r.remove(lifeFile) }

// write replaces a file at once. Only its owner may read it, because a panic may quote a record.
func (r *Recorder) write(name string, v any) error {
	path := r.path(name)
	data, err := json.Marshal(v)
	if err == nil {
		err = writing.At(path)
	}
	if err == nil {
		err = os.WriteFile(path+".new", data, 0o600)
	}
	if err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// read decodes a file, if there is one.
func (r *Recorder) read(name string, v any) error {
	data, err := os.ReadFile(r.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(data, v)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("read %s: %w", r.path(name), err), r.remove(name))
	}
	return nil
}

func (r *Recorder) remove(name string) error {
	if err := os.Remove(r.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
