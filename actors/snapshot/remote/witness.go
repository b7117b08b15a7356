package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Doubts
//
// A store that has gone back is consistent in itself, so a new process cannot see the loss. But sinks elsewhere have
// the output of the lost commits, and sources have acknowledged their input. The old process may know, but it may also
// have died with the primary, or a standby may take over first.
//
// So a writer whose commits do not wait for a standby keeps a doubt in the store, which names the present timeline. It
// replaces the doubt when it finds all its writes on another timeline, and deletes it when it ends with all of them. If
// it finds a loss, it leaves a doubt that names no timeline.
//
// Invariant: a start that finds a doubt for another timeline than the store's tells the connectors that it goes back.
// The doubt stays until they have agreed.
//
// A loss goes unnoticed only if it includes the doubt itself, or if a server with synchronous standbys is restored, and
// if in either case the writer has died, too.

// A doubt is the name of an empty object in doubts/.
type doubt struct {
	generation snapshot.Generation // of the writer; 0 if a later one has acted on the loss
	timeline   string              // on which its writes are known to be whole, or lostTimeline
}

const lostTimeline = "lost"

func timelineOf(s operator.Primary) string { return fmt.Sprintf("%s.%d", s.System, s.Timeline) }

func (d doubt) String() string { return fmt.Sprintf("%s%020d-%s", doubtsDir, d.generation, d.timeline) }

// parseDoubt returns false if the name is not one that [doubt.String] returns.
func parseDoubt(name string) (d doubt, ok bool) {
	_, err := fmt.Sscanf(strings.TrimPrefix(name, doubtsDir), "%d-%s", &d.generation, &d.timeline)
	return d, err == nil && d.String() == name
}

// surveyDoubts adds the server and the doubts to a survey.
func (b *Bucket) surveyDoubts(ctx context.Context, s *Survey) (err error) {
	if !b.IsFallible() {
		return nil
	}
	if s.Server, err = b.describeServer(ctx); err != nil {
		return err
	}
	b.update(func() { b.surveyed = s.Server })
	objects, err := b.list(ctx, doubtsDir)
	for _, o := range objects {
		if d, ok := parseDoubt(o.Name); ok {
			s.doubts = append(s.doubts, d)
		}
	}
	return err
}

// HasFailedOver reports whether another server has the store than at the latest survey. Then that survey and later
// reads may be of two histories.
func (b *Bucket) HasFailedOver(ctx context.Context) bool {
	var before operator.Primary
	b.update(func() { before = b.surveyed })
	if before == (operator.Primary{}) {
		return false
	}
	now, err := b.describeServer(ctx)
	return err == nil && now.Started != before.Started
}

func (b *Bucket) describeServer(ctx context.Context) (s operator.Primary, err error) {
	err = b.repeat(ctx, "identify the server", func(ctx context.Context, _ func()) (err error) {
		s, err = b.guard.fallible.Server(ctx)
		return err
	})
	return s, err
}

// openDoubts returns the doubts that say that commits after the head may be lost.
func (s *Survey) openDoubts() []doubt {
	return slices.DeleteFunc(slices.Clone(s.doubts), func(d doubt) bool {
		isSuperseded := d.generation != 0 && d.generation < s.newest.Generation
		return isSuperseded || d.timeline == timelineOf(s.Server)
	})
}

// A Witness keeps the doubts of a writer. Any goroutine may use it.
type Witness struct {
	bucket     *Bucket
	generation snapshot.Generation
	isSilent   bool // it leaves no doubt

	mu      sync.Mutex
	found   []string // the doubts of earlier writers
	own     []string // those that it may have written
	current string   // the one of these that it has written last, or "" if it needs none
}

// Witness returns a witness for the writer. A silent one only deletes doubts. It is for a job whose state directories
// know its latest commit.
func (w *Writer) Witness(isSilent bool) *Witness {
	x := &Witness{bucket: w.bucket, generation: w.owner.generation, isSilent: isSilent}
	for _, d := range w.found.doubts {
		x.found = append(x.found, d.String())
	}
	return x
}

// NoteLoss records that the writer goes back, before its first head hides the cause.
func (x *Witness) NoteLoss(ctx context.Context) error {
	name := doubt{timeline: lostTimeline}.String()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.found = append(x.found, name)
	return x.bucket.put(ctx, name, nil)
}

// Resolve deletes the doubts of earlier writers. The connectors have agreed to the start.
func (x *Witness) Resolve(ctx context.Context) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.bucket.delete(ctx, x.found)
}

// Update records the present timeline. If its error [IsInterrupted], the writer cannot go on.
func (x *Witness) Update(ctx context.Context) error {
	server, err := x.bucket.describeServer(ctx)
	if err != nil {
		return err
	}
	if pinned := x.bucket.guard.pinned(); pinned != 0 && pinned != server.Started {
		return x.bucket.interrupted(blob.ErrReplaced)
	}
	name := doubt{x.generation, timelineOf(server)}.String()
	if server.IsSynchronous || x.isSilent {
		name = ""
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	if name == x.current {
		return x.bucket.CheckWrites(ctx)
	}
	outdated := slices.DeleteFunc(slices.Clone(x.own), func(own string) bool { return own == name })
	if name != "" {
		x.own = append(x.own, name)
		err = x.bucket.put(ctx, name, nil)
	}
	if err == nil {
		err = x.bucket.delete(ctx, outdated)
	}
	if err == nil {
		x.current = name
		x.own = slices.DeleteFunc(x.own, func(own string) bool { return own != name })
	}
	return err
}

// Leave records whether the store has all writes of the writer, which has ended. It may be repeated after an error.
func (x *Witness) Leave(ctx context.Context) (hasLost bool, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	b := x.bucket
	if err = b.CheckWrites(ctx); err == nil {
		err = b.delete(ctx, x.own)
	}
	hasLost = errors.Is(err, blob.ErrLost)
	switch {
	case hasLost && !x.isSilent:
		err = b.repeat(ctx, "note the loss", func(ctx context.Context, _ func()) error {
			return b.store.Put(ctx, doubt{x.generation, lostTimeline}.String(), strings.NewReader(""), 0)
		})
	case hasLost, errors.Is(err, ErrFenced):
		err = nil
	}
	return hasLost, err
}
