package outbox

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A spill is the [Store] of a destination that is none. It has the pieces and segments of one attempt, in the step's
// own files or in the engine's [operator.Spill].
//
// Its own files are deleted as soon as they are sent, because the same directory records that. A run from a bucket has
// no such record, so objects of the engine stay until [operator.Backlog.Release].
type spill struct {
	*files
	site     operator.Site
	isShared bool // Put goes to the engine

	mu       sync.Mutex
	refs     map[string]int  // unsent messages, by object
	pinned   int             // bytes of these objects
	garbage  map[string]bool // objects that the next checkpoint does not name
	deleting int             // releases under way
}

func newSpill(f *files, site operator.Site, hasBacklog bool) *spill {
	return &spill{
		files: f, site: site, isShared: hasBacklog || site.Spill != nil && site.Spill.HasBucket(),
		refs: map[string]int{}, garbage: map[string]bool{},
	}
}

func (s *spill) Put(ctx context.Context, id string, data []byte) error {
	if !s.isShared {
		return s.files.Put(ctx, id, data)
	}
	defer s.showWait()()
	return s.site.Spill.Put(ctx, id, data)
}

func (s *spill) Get(ctx context.Context, id string) ([]byte, error) {
	data, err := s.files.Get(ctx, id)
	if !errors.Is(err, fs.ErrNotExist) || s.site.Spill == nil {
		return data, err
	}
	defer s.showWait()()
	return s.site.Spill.Get(ctx, id)
}

// showWait reports a request to the bucket if it takes long, until done is called.
func (s *spill) showWait() (done func()) {
	if !s.site.Spill.HasBucket() {
		return func() {}
	}
	shown := make(chan func(), 1)
	timer := time.AfterFunc(5*time.Second, func() {
		shown <- s.site.Wait("the checkpoint store (-copies-url), which keeps its unsent records")
	})
	return func() {
		if !timer.Stop() {
			(<-shown)()
		}
	}
}

// track marks an object for deletion after the next checkpoint at which it is not pinned.
func (s *spill) track(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.site.Spill != nil && s.refs[name] == 0 {
		s.garbage[name] = true
	}
}

func (s *spill) pin(name string, size int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refs[name]++
	if s.refs[name] == 1 {
		s.pinned += size
		delete(s.garbage, name)
	}
}

func (s *spill) unpin(name string, size int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refs[name]--
	if s.refs[name] == 0 {
		s.pinned, s.garbage[name] = s.pinned-size, true
		delete(s.refs, name)
	}
}

func (s *spill) pinnedBytes() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pinned
}

// releaser returns a function that deletes the present garbage. It returns nil if there is none, or if a release is
// under way and a later barrier follows.
func (s *spill) releaser(b operator.Barrier) func(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.garbage) == 0 || s.deleting > 0 && !b.Last {
		return nil
	}
	names := slices.Collect(maps.Keys(s.garbage))
	return func(ctx context.Context) error {
		s.mu.Lock()
		s.deleting++
		s.mu.Unlock()
		err := s.site.Spill.Delete(ctx, names)

		s.mu.Lock()
		defer s.mu.Unlock()
		s.deleting--
		if err != nil {
			return err
		}
		for _, name := range names {
			delete(s.garbage, name)
		}
		return nil
	}
}

// sweep deletes the objects of earlier attempts that the restored checkpoint does not name. Later objects
// belong to a successor. An attempt that goes back waits for its first checkpoint, because until then the next one may
// resume from the latest.
func (s *spill) sweep(ctx context.Context) error {
	site := &s.site
	if site.Spill == nil {
		return nil
	}
	defer s.showWait()()
	names, err := site.Spill.List(ctx, stepID(site.State, site.Step))
	if err != nil {
		return err
	}
	own := attemptID(site.State, site.Step, site.Generation)
	s.mu.Lock()
	names = slices.DeleteFunc(names, func(name string) bool {
		return name >= own || s.refs[name] > 0 || s.garbage[name]
	})
	s.mu.Unlock()
	if site.Rewound() == 0 {
		return site.Spill.Delete(ctx, names)
	}
	for _, name := range names {
		s.track(name)
	}
	return nil
}
