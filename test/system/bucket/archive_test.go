//go:build system

package bucket

import (
	"context"
	"io"
	"iter"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow/blob"
)

// An archive is a store with a lifecycle rule that archives objects.
type archive struct {
	blob.Store
	archived sync.Map // false for an object that has been restored
}

func (a *archive) Get(ctx context.Context, name string, offset, n int64) (io.ReadCloser, error) {
	if isCold, _ := a.archived.Load(name); isCold == true {
		return nil, blob.ErrArchived
	}
	return a.Store.Get(ctx, name, offset, n)
}

func (a *archive) List(ctx context.Context, prefix string) iter.Seq2[blob.Object, error] {
	return func(yield func(blob.Object, error) bool) {
		for o, err := range a.Store.List(ctx, prefix) {
			_, o.IsArchived = a.archived.Load(o.Name)
			if !yield(o, err) {
				return
			}
		}
	}
}

func (a *archive) use(c *actors.Config) { c.Bucket.Store = a }

func (a *archive) setPacks(w *world, isCold bool) {
	names, _ := w.objects("packs/")
	for _, name := range names {
		a.archived.Store(name, isCold)
	}
}

func TestStopReplacesPacks(t *testing.T) {
	for name, spoil := range map[string]func(*world, *archive){
		"archived": func(w *world, a *archive) { a.setPacks(w, true) },
		"deleted": func(w *world, _ *archive) {
			names, _ := w.objects("packs/")
			for _, name := range names {
				w.bucket.Set(name, nil)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.total = 600
				a := &archive{Store: w.bucket}
				p := w.start("", a.use).checkpoints(3)
				spoil(w, a)
				p.halt()
				w.start("", a.use).finish()
				w.checkExact()
			})
		})
	}
}

// TestArchivedWhileStopped follows the remedy. The next run must not build on objects that will be cold again.
func TestArchivedWhileStopped(t *testing.T) {
	simulate(t, func(w *world) {
		w.total = 800
		a := &archive{Store: w.bucket}
		w.start("", a.use).checkpoints(3).halt()
		a.setPacks(w, true)
		w.start("", a.use).refuses("packs/", "archived", "restore the object")

		a.setPacks(w, false)
		p := w.start("", a.use).checkpoints(1)
		p.Cancel()
		_ = p.wait()
		a.archived.Range(func(name, _ any) bool { a.archived.Store(name, true); return true })
		w.start("", a.use).finish()
		w.checkExact()
	})
}
