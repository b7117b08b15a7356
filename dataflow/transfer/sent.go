package transfer

import (
	"context"
	"sync"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// WhenSent calls a function when a checkpoint is complete that has all files of the directory, and
// again after later files. A program can then stop the flow, and start it again to send new files.
// In contrast, a flow that has ended by [UntilEnd] sends nothing more with the same state directory.
//
// The function is called on the machine that reads the directory, and must not wait.
func WhenSent(f func()) dataflow.ReadOption[Chunk] {
	return option("WhenSent", func(d *directory) error { d.whenSent = f; return nil })
}

// WhenUnsent calls a function just before that of [WhenSent] if files or directories cannot be read,
// and are therefore not in the checkpoint. The function gets their number and the reasons of the
// first ones. It must not wait.
func WhenUnsent(f func(count int, reasons []error)) dataflow.ReadOption[Chunk] {
	return option("WhenUnsent", func(d *directory) error { d.whenUnsent = f; return nil })
}

// idleLanes has the lanes without files to send: their readers have sent all versions of a complete
// journal. For each idle lane it has the last version that was sent.
type idleLanes struct {
	mu       sync.Mutex
	versions map[int]uint64
	reported bool // match has returned true since the latest file
}

func (i *idleLanes) add(lane int, last uint64) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.versions[lane] = last
}

func (i *idleLanes) remove(lane int) {
	i.mu.Lock()
	defer i.mu.Unlock()
	delete(i.versions, lane)
	i.reported = false
}

// match reports whether all lanes are idle, and a checkpoint has their last versions. It returns true
// once until another file is sent, because a second interrupt would abort the program that stops.
func (i *idleLanes) match(positions []operator.Committed) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.reported {
		return false
	}
	for _, p := range positions {
		l, err1 := parseLane(p.Split)
		at, err2 := parsePosition(p.Offset)
		last, ok := i.versions[l.Lane]
		if err1 != nil || err2 != nil || !ok || at.Done != last || at.Version != 0 {
			return false
		}
	}
	i.reported = len(positions) == lanes
	return i.reported
}

// Committed implements [operator.Committer].
func (d *directory) Committed(_ context.Context, _ uint64, positions []operator.Committed) error {
	s := d.attempt.scanner.Load()
	if s == nil {
		return nil // no reader is open yet
	}
	_ = s.Journal.Commit() // stores the digests of the files that were sent; the readers get its error
	err := removeSentManifests(s.Manifests, positions)
	if !d.attempt.idle.match(positions) {
		return err
	}
	if problems := s.LatestProblems(); problems.Count > 0 && d.whenUnsent != nil {
		d.whenUnsent(problems.Count, problems.Errors())
	}
	if d.whenSent != nil {
		d.whenSent()
	}
	return err
}
