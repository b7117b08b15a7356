package state

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Schema describes the entries of a stored table. A restore compares it with the schema of the table that it fills. The
// strings contain the names of struct types and fields, so do not rename the types of stored entries: after any change
// to Value, the next capture writes all entries again.
type Schema struct {
	State      string
	Key, Value string // codec.Schema in text form
	Meaning    string // TableSpec.Meaning in text form
}

// Stored is a block of a checkpoint from which a table is restored.
type Stored struct {
	Group int // key group
	Run   int // position of the block's run in the group's runs; the base has number 0
	// Entries is the number of entries in all blocks of the group, with deletions. The group gets space for them before
	// its first block is read. Without this number, the time of a restore grows with the square of the entries.
	Entries int
	Data    []byte // read only, and valid during the call it is passed to
}

// Restore reads a checkpoint for a backend.
type Restore interface {
	// Schema returns the stored schema of a state, and whether there is one.
	Schema(state string) (Schema, bool)
	// Each calls f for all blocks of a state in the backend's key groups. It may call f for blocks of other key groups,
	// too. The blocks of a group come in the order in which they were written. Each stops at the first error of f.
	Each(state string, f func(Stored) error) error
}

// Config configures a [Backend].
type Config struct {
	Step    string // for errors
	Groups  int    // key groups of the whole flow; 0 for DefaultGroups, all of them owned
	Owned   []int  // key groups of this subtask, in ascending order; ignored if Groups is 0
	Restore Restore
	// Refused makes a backend that only checks: [OpenTable] calls Refused for each state that cannot be restored,
	// reads no entries, and continues with an empty table.
	Refused func(state string, err error)
	// Now returns monotonic time in nanoseconds, for [Backend.Copying] and [DiskCounts]. It may be nil.
	Now func() int64
	// Disk, if not nil, takes the entries that do not fit into Limit. Backends that exchange key groups by Detach and
	// Attach must have the same one.
	Disk Disk
	// Limit returns the bytes that tables and derivations may take, given the bytes that they take now. A backend with
	// a Disk asks again whenever it has grown by a small part of the last answer, also during a restore.
	Limit func(has int64) int64
}

// A Backend has the tables of one subtask of one step. Only the subtask's task uses it.
type Backend struct {
	cfg       Config
	tables    []*Table
	scratch   []*Table          // see OpenScratch
	groups    map[string]string // TableSpec.Group by the name of the table
	epoch     uint32            // current epoch, which began with the last capture or commit; see meta
	captured  uint32            // the epoch that the last capture has ended
	isAborted bool              // that capture has failed
	commitBuffers
	captures     uint32    // number of captures that have begun
	copiedBefore int64     // entries that were copied on write before the latest capture
	sink         Sink      // nil if no capture is in progress
	err          error     // first error of encoding an entry; Encode returns it
	copies       stopwatch // counts and times entries that were encoded because they were about to change
	sliced       int64     // entries encoded by Encode
	isWalking    bool      // Encode is at work, and not copy-on-write
	hasPointers  bool      // result of Keeps
	storers      []func()  // see BeforeCapture
	derivations  []Derivation
	spill        spill
	openBlocks
}

// NewBackend returns an empty backend.
func NewBackend(cfg Config) *Backend {
	if cfg.Groups == 0 {
		cfg.Groups = DefaultGroups
		cfg.Owned = AllGroups(DefaultGroups)
	}
	return &Backend{
		cfg: cfg, epoch: epochFirst, captured: epochRestored,
		copies: newStopwatch(cfg.Now), groups: map[string]string{},
	}
}

// OpenTable creates the table that spec describes and fills it from the backend's checkpoint. Two tables of a step must
// not have the same name.
func OpenTable(b *Backend, spec TableSpec) (*Table, error) {
	t, err := newTable(b, spec)
	if err == nil {
		err = b.add(t, spec.Group)
	}
	if err != nil {
		return nil, fmt.Errorf("step %q: open state %q: %w", b.cfg.Step, spec.Name, err)
	}
	return t, nil
}

var errTaken = errors.New("the name is taken; give each state of a step its own name")

// add restores a new table and makes it one of the backend's.
func (b *Backend) add(t *Table, group string) error {
	if _, taken := b.groups[t.name]; taken {
		return errTaken
	}
	b.tables = append(b.tables, t) // its memory counts while it is restored
	if b.cfg.Restore != nil {
		err := t.restore(b.cfg.Restore)
		if err != nil && b.cfg.Refused == nil {
			b.tables, b.spill.loading = b.tables[:len(b.tables)-1], openBlock{}
			t.freeGroups(t.owned)
			return err
		}
		if err != nil {
			b.cfg.Refused(t.name, err)
		}
	}

	if group == "" {
		group, _, _ = strings.Cut(t.name, "/")
	}
	b.groups[t.name] = group
	return nil
}

// Schemas returns the schemas of all tables.
func (b *Backend) Schemas() []Schema {
	s := make([]Schema, len(b.tables))
	for i, t := range b.tables {
		s[i] = t.schema
	}
	return s
}

// Related lists the named state and all states that are useful only together with it; see [TableSpec.Group].
func (b *Backend) Related(name string) (names []string) {
	for _, t := range b.tables {
		if b.groups[t.name] == b.groups[name] {
			names = append(names, t.name)
		}
	}
	return names
}

// Owned returns the key groups that the backend has, in ascending order. The caller must not change the list.
func (b *Backend) Owned() []int { return b.cfg.Owned }

// Owns reports whether the backend has a key group.
func (b *Backend) Owns(group int) bool {
	_, owned := slices.BinarySearch(b.cfg.Owned, group)
	return owned
}

// Groups returns the number of key groups of the whole flow.
func (b *Backend) Groups() int { return b.cfg.Groups }

// Keeps reports whether some table keeps the memory that its values point at, such as the contents of strings. The step
// must then copy a value that points into a larger piece of memory, such as a line of a file, before it puts the value
// into a table. Otherwise the table would keep all of that memory. Tables copy keys themselves.
func (b *Backend) Keeps() bool { return b.hasPointers }

// Sizes estimates how many bytes the next capture will write, unless it is a full one, and how many bytes all tables
// have when encoded. Besides the changes, the next capture writes some older entries again to keep restores short.
func (b *Backend) Sizes() (next, all int64) {
	for _, t := range b.tables {
		n, a := t.sizes()
		next, all = next+n, all+a
	}
	return next, all
}

// Memory estimates how many bytes of memory all tables take, with the index of their evicted entries. Each call
// measures the memory behind the pointers of a few more entries, and assumes the same mean for all entries; see
// [Backend.Measure].
func (b *Backend) Memory() (bytes int64) {
	for t := range b.counted {
		bytes += t.memory()
	}
	return bytes
}

// Measure measures all entries in memory, so that the next [Backend.Memory] is exact. It takes about 10 ns for an
// entry, and more for a large one.
func (b *Backend) Measure() {
	for t := range b.counted {
		t.measure()
	}
}

// Entries returns the number of entries in all tables.
func (b *Backend) Entries() int {
	n := 0
	for _, t := range b.tables {
		n += t.live
	}
	return n
}

// Encoded returns how many entries captures have encoded so far. Copied entries were encoded because they were about to
// change, while the task processed records. Sliced entries were encoded by [Backend.Encode].
func (b *Backend) Encoded() (copied, sliced int64) { return b.copies.count, b.sliced }

// Copying estimates how many nanoseconds the encoding of copied entries has taken so far; see [Backend.Encoded].
func (b *Backend) Copying() int64 { return int64(b.copies.total) }

// A stopwatch counts an action that is frequent and short, and estimates its total time. It times one action in
// several, and assumes the average for the others. Without a clock it only counts.
type stopwatch struct {
	now     func() int64 // nanoseconds; nil if there is no clock
	count   int64        // actions
	samples float64      // actions that were timed, at most averaged
	total   float64      // nanoseconds of all actions
	average float64      // nanoseconds of one action
}

const (
	// One action in interval is timed, because reading a clock takes as long as a small copy.
	interval = 8
	// averaged is the number of samples in the average. Half of the copies of half a kilobyte take less than a
	// quarter of a microsecond and one in a hundred more than sixteen, so a mean needs thousands.
	averaged = 8192
	// guess is the first average, in nanoseconds, and guessWeight the number of samples that it counts for.
	guess, guessWeight = 1000.0, 8
	// A sample counts as at most longest times the average. If it took longer, the operating system had probably paused
	// the task, which did not happen in the other actions.
	longest = 32
)

func newStopwatch(now func() int64) stopwatch { return stopwatch{now: now, average: guess} }

// start is called before an action. It returns the current time, or -1 if this action is not timed.
func (w *stopwatch) start() int64 {
	w.count++
	if w.now == nil || w.count%interval != 0 {
		return -1
	}
	return w.now()
}

// stop is called after an action, with the result of start.
func (w *stopwatch) stop(began int64) {
	if began < 0 {
		return
	}
	took := min(float64(w.now()-began), longest*w.average)
	w.samples = min(w.samples+1, averaged)
	w.average += (took - w.average) / (w.samples + guessWeight)
	w.total += interval * w.average
}
