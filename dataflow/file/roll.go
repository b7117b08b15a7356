package file

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// Roll lets a file collect the records of several checkpoints. It appears with the first checkpoint at which it has
// size bytes before [Compress], or has been open for the age. Until then its records are in a hidden file, which
// checkpoints name. A stop, a savepoint and a restart finish all files. The size is at most 2 GiB, because a restart
// after a failure copies the open files.
//
// A file ends with the record that brings it to the size. One of [WriteFormat] ends with a group of records, or when it
// has 10,000 groups; each checkpoint ends a group. If a subtask has files in more than 1,000 partitions, the oldest
// ones appear early.
//
// A file is named after the checkpoint of its last record. Four digits follow the number of the subtask, and count its
// files of that checkpoint.
//
// If you go back with -from, or resume from a bucket that is behind, a file may have records from before and after the
// checkpoint. The start is then refused and prints cp commands. Run them before you move later files away, and the sink
// publishes the earlier records as a file of their own. Savepoints and stops have no such files. If you then return to
// a later checkpoint of the original run, the error lists which of these files must go. With -from and
// -allow-repeats all files stay, and the later records come again in new ones.
func Roll(size int64, age time.Duration) WriteOption {
	return sinkOption(func(cfg *sinkConfig) { cfg.rolling = &rolling{size, age} })
}

// rolling says when a file is due.
type rolling struct {
	size int64
	age  time.Duration
}

const maxRolled = 2 << 30 // bytes

var (
	// maxOpen limits the open files of a writer, because each checkpoint names them all.
	maxOpen = failpoint.NewThreshold("file.max-open", 1000)
	// maxPieces limits the pieces of a file with a format, because one checkpoint joins them all.
	maxPieces = failpoint.NewThreshold("file.max-pieces", 10_000)
	// maxCuts limits the files that a writer fills between two checkpoints, so that their index has four digits.
	// Further files grow beyond their size.
	maxCuts = failpoint.NewThreshold("file.max-cuts", 9999)
)

func (s *sink) checkRolling() error {
	switch r := s.cfg.rolling; {
	case r == nil:
		return nil
	case s.stdout != nil:
		return errors.New(remedy.Say("option file.Roll") + " does not apply to standard output; give a path")
	case r.size < 1 || r.size > maxRolled || r.age <= 0:
		return fmt.Errorf(remedy.Say("option file.Roll")+": %d bytes and %v: want up to 2 GiB, and both above 0",
			r.size, r.age)
	}
	return nil
}

// A roller decides to which files the records of a writer go, and when these are finished. It does no I/O.
type roller struct {
	rolling
	open  map[string]*rolledFile // by directory
	full  []*rolledFile          // that no barrier has finished
	files uint64                 // number of files so far
}

// A rolledFile is a file that may have the records of several checkpoints.
type rolledFile struct {
	number uint64
	dir    string
	since  time.Time
	size   int64 // before compression
	pieces int   // of a file with a format
	part   *part // has the records; it is the writer's to set

	prefix container.Prefix // of the pieces in part

	hasGrown   bool   // since the latest barrier
	checkpoint uint64 // of its last record before the latest barrier, or 0
	index      int    // among the files of that checkpoint and directory
}

func newRoller(r rolling) roller { return roller{rolling: r, open: map[string]*rolledFile{}} }

// fileIn returns the open file of a directory. If there is none, it begins one at the given time.
func (r *roller) fileIn(dir string, now func() time.Time) *rolledFile {
	f := r.open[dir]
	if f == nil {
		r.files++
		f = &rolledFile{number: r.files, dir: dir, since: now()}
		r.open[dir] = f
	}
	return f
}

// grow counts new bytes of an open file, and reports whether they are its last.
func (r *roller) grow(f *rolledFile, bytes int64) (isFull bool) {
	f.size, f.hasGrown = f.size+bytes, true
	if f.size < r.size || len(r.full) == maxCuts.Get() {
		return false
	}
	delete(r.open, f.dir)
	r.full = append(r.full, f)
	return true
}

// all returns the files that no barrier has finished, oldest first.
func (r *roller) all() []*rolledFile {
	files := slices.AppendSeq(slices.Clone(r.full), maps.Values(r.open))
	slices.SortFunc(files, func(a, b *rolledFile) int { return cmp.Compare(a.number, b.number) })
	return files
}

// An action says what a checkpoint does with a file.
type action struct {
	file            *rolledFile
	isNew, finishes bool
}

// roll returns an action for each file that is or was open, oldest first. An interim barrier finishes none.
func (r *roller) roll(b operator.Barrier, now time.Time) (actions []action) {
	grown := map[string]int{} // files by directory
	for _, f := range r.all() {
		a := action{file: f, isNew: f.checkpoint == 0, finishes: !b.Interim && r.open[f.dir] != f}
		if f.hasGrown {
			f.checkpoint, f.index, f.hasGrown = b.Checkpoint, grown[f.dir], false
			grown[f.dir]++
		}
		if !b.Interim && !a.finishes && (r.isDue(f, b, now) || len(r.open) > maxOpen.Get()) {
			a.finishes = true
			delete(r.open, f.dir)
		}
		actions = append(actions, a)
	}
	if !b.Interim {
		r.full = nil
	}
	return actions
}

func (r *roller) isDue(f *rolledFile, b operator.Barrier, now time.Time) bool {
	return b.Last || b.Savepoint || f.size >= r.size || now.Sub(f.since) >= r.age || f.pieces >= maxPieces.Get()
}

// indexesPerSubtask follows from the four digits of the index in a name.
const indexesPerSubtask = 10_000

// rolledName returns the final name of a file if it gets no more records. No hyphen precedes the index,
// because earlier releases would then overlook the file when they check whether they would repeat output.
func (s *sink) rolledName(p operator.Place, f *rolledFile) string {
	return fmt.Sprintf("%s%04d%s", s.stem(p, f.checkpoint), f.index, s.suffix())
}

// rolledTokens has a token for each file that a transaction finishes or leaves open.
type rolledTokens []token

// Remainder implements [operator.Remainder].
func (tokens rolledTokens) Remainder() (open []byte, isEmpty bool) {
	left := slices.DeleteFunc(slices.Clone(tokens), func(t token) bool { return !t.isOpen() })
	if len(left) > 0 {
		open, _ = json.Marshal(left) // it has only strings and numbers
	}
	return open, len(left) == len(tokens)
}
