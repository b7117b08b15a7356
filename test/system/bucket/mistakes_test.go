//go:build system

package bucket

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// checkUnchanged checks that the bucket has the same state as before. A claim may have added an owner.
func (w *world) checkUnchanged(before map[string][]byte) {
	w.t.Helper()
	now := w.bucket.Objects()
	maps.DeleteFunc(before, func(_ string, content []byte) bool { return len(content) == 0 })
	maps.DeleteFunc(now, func(_ string, content []byte) bool { return len(content) == 0 })
	if !maps.EqualFunc(before, now, bytes.Equal) {
		w.t.Errorf("the bucket had %q, and has %q", slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(now)))
	}
}

func withoutBucket(c *actors.Config) { c.Bucket = nil }

// withNewSink returns a world that has the same bucket, and no output yet.
func (w *world) withNewSink() *world {
	other := *w
	other.out = dataflowtest.NewCollected[count]()
	return &other
}

// takeNewPrefix gives later processes an empty bucket.
func (w *world) takeNewPrefix() { w.bucket = blobtest.NewMemory() }

// TestErrorIsNoEmptyBucket lets each request of a start fail in turn, at once or by its silence.
func TestErrorIsNoEmptyBucket(t *testing.T) {
	simulate(t, func(w *world) {
		w.start("").checkpoints(3).halt()
		objects, written := w.bucket.Objects(), len(w.out.Values())
		denied := operator.Permanent(errors.New("access denied"))
		for _, failure := range []error{denied, errAway} {
			for n := range 11 { // two surveys and the claim
				left := n
				w.bucket.Before(func(context.Context, blobtest.Op, string) error {
					left--
					if left < 0 {
						return failure
					}
					return nil
				})
				w.start("").refuses(url, failure.Error())
			}
		}
		w.bucket.Before(nil)
		w.checkUnchanged(objects)
		if len(w.out.Values()) != written {
			w.t.Error("a flow has run")
		}
		w.start("").finish()
		w.checkExact()
	})
}

func TestForeignBucket(t *testing.T) {
	simulate(t, func(w *world) {
		other := *w
		other.bucket = blobtest.NewMemory()
		second := other.start("")
		second.checkpoints(1).halt()
		other.bucket = w.bucket

		first := w.start("").checkpoints(1)
		other.start(second.dir).refuses("another run of flow", second.dir, "name a new prefix")
		other.flow = "orders"
		other.start("").refuses(`flow "count", not of "orders"`, "-copies-url")
		first.checkpoints(2) // neither has taken the bucket over
	})
}

// TestBothHaveGoneOn keeps the state that a flow has gathered without its bucket, and follows each remedy.
func TestBothHaveGoneOn(t *testing.T) {
	for remedy, keepsDir := range map[string]bool{"move that directory away": false, "name a new prefix": true} {
		t.Run(remedy, func(t *testing.T) {
			simulate(t, func(w *world) {
				p := w.start("").checkpoints(2)
				p.halt()
				onBucket := w
				if keepsDir { // the output of the abandoned run does not count
					onBucket = w.withNewSink()
				}
				onBucket.start("").checkpoints(1).halt()
				onBucket.start("").checkpoints(1).halt()
				w.start(p.dir, withoutBucket).checkpoints(2).halt()
				w.start(p.dir).refuses("another run has gone on", remedy)

				if keepsDir {
					w.takeNewPrefix()
				} else if err := os.Rename(p.dir, p.dir+".old"); err != nil {
					w.t.Fatal(err)
				}
				w.start(p.dir).finish()
				if n := w.repeats(); n > 0 == keepsDir {
					w.t.Errorf("%d records are repeated", n)
				}
			})
		})
	}
}

func TestBucketIsAddedLater(t *testing.T) {
	simulate(t, func(w *world) {
		p := w.start("", withoutBucket).checkpoints(2)
		saved, err := p.Savepoint(w.t.Context(), "before")
		if err != nil {
			w.t.Fatal(err)
		}
		p.checkpoints(4).halt()
		p = w.start(p.dir)
		<-time.After(time.Millisecond)
		p.kill()
		p = w.start("").checkpoints(1)
		if got := p.Store().List()[0]; got.ID != saved || got.Label != "before" {
			w.t.Errorf("the oldest checkpoint is %+v, want savepoint %d", got, saved)
		}
		p.finish()
		w.checkExact()
	})
}

func TestSavepoints(t *testing.T) {
	simulate(t, func(w *world) {
		w.total = 3000
		p := w.start("").checkpoints(1)
		gone, err1 := p.Savepoint(w.t.Context(), "gone")
		kept, err2 := p.checkpoints(1).Savepoint(w.t.Context(), "kept")
		if err := errors.Join(err1, err2, p.Store().Delete(gone, true)); err != nil {
			w.t.Fatal(err)
		}
		<-time.After(time.Millisecond)
		until := len(w.out.Values())
		p.checkpoints(5).halt()
		if names, _ := w.objects("savepoints/"); len(names) != 1 {
			w.t.Errorf("the bucket has the savepoints %q", names)
		}

		w.start("").checkpoints(5).halt() // a directory that never took the savepoint
		w.start("", from(gone)).refuses(snapshot.ErrNotFound.Error())
		later := len(w.out.Values()) - until
		w.start("", from(kept)).finish()
		if n := w.repeats(); n != later {
			w.t.Errorf("%d records are repeated, want the %d after the savepoint", n, later)
		}
	})
}

// TestDamage damages the newest object of each kind, and follows each remedy of the error.
func TestDamage(t *testing.T) {
	harms := map[string]func([]byte) []byte{
		"flipped":   func(b []byte) []byte { return append([]byte{b[0] ^ 1}, b[1:]...) },
		"truncated": func(b []byte) []byte { return b[:len(b)/2] },
	}
	for _, dir := range []string{"packs/", "checkpoints/"} {
		for harm, damage := range harms {
			for _, remedy := range []string{"restore", "directory", "earlier"} {
				t.Run(dir+harm+" "+remedy, func(t *testing.T) {
					simulate(t, func(w *world) { testDamage(w, dir, damage, remedy) })
				})
			}
		}
	}
}

func testDamage(w *world, dir string, damage func([]byte) []byte, remedy string) {
	w.keys = w.total // each pack stays whole
	p := w.start("").checkpoints(3)
	p.kill()
	names, _ := w.objects(dir)
	name := names[0]
	content := w.bucket.Objects()[name]
	w.bucket.Set(name, damage(content))
	objects := w.bucket.Objects()
	refused := w.start("")
	refused.refuses("checkpoint 3 is damaged", url+"/"+name, "[1 2] with -from N -allow-repeats")
	w.checkUnchanged(objects)

	switch remedy {
	case "restore":
		w.bucket.Set(name, content)
	case "directory":
		w.bucket.Set(name, nil)
		w.start(p.dir).checkpoints(1).kill()
	case "earlier":
		w.start(refused.dir, from(2)).refuses("-allow-repeats")
		w.start(refused.dir, from(2), allowRepeats).checkpoints(1).kill()
	}
	w.start("").finish()
	if n := w.repeats(); n > 0 != (remedy == "earlier") {
		w.t.Errorf("%d records are repeated", n)
	}
}

func TestDamagedSavepoint(t *testing.T) {
	simulate(t, func(w *world) {
		p := w.start("").checkpoints(1)
		if _, err := p.Savepoint(w.t.Context(), "x"); err != nil {
			w.t.Fatal(err)
		}
		p.checkpoints(2).kill()
		names, _ := w.objects("savepoints/")
		w.bucket.Set(names[0], []byte("junk"))
		p = w.start("")
		p.refuses("savepoint 2 is damaged")
		w.bucket.Set(regexp.MustCompile(`delete ` + url + `/(\S+)`).FindStringSubmatch(p.err.Error())[1], nil)
		w.start(p.dir).finish()
		w.checkExact()
	})
}

func TestHeadsAreMissing(t *testing.T) {
	simulate(t, func(w *world) {
		p := w.start("").checkpoints(2)
		p.kill()
		names, _ := w.objects("checkpoints/")
		for _, name := range names {
			w.bucket.Set(name, nil)
		}
		w.start("").refuses("none in checkpoints/", "the flow's state directory", "to start over, name a new prefix")

		anew := w.withNewSink()
		anew.takeNewPrefix()
		anew.start("").finish()
		anew.checkExact()

		w.start(p.dir).finish()
		w.checkExact()
	})
}

// TestDamagedDirectory resumes although the state directory has lost its newest manifest.
func TestDamagedDirectory(t *testing.T) {
	simulate(t, func(w *world) {
		p := w.start("").checkpoints(3)
		p.kill()
		if err := os.WriteFile(p.dir+"/checkpoint-00000003", []byte("junk"), 0o600); err != nil {
			w.t.Fatal(err)
		}
		w.start(p.dir).finish()
		w.checkExact()
	})
}

func TestOtherObjectsStay(t *testing.T) {
	simulate(t, func(w *world) {
		names := []string{"README", "packs/mine", "checkpoints/1-2-3", "owners/00000000000000000099-me"}
		for _, name := range names {
			w.bucket.Set(name, []byte("x"))
		}
		w.start("").finish()
		for _, name := range names {
			if w.bucket.Objects()[name] == nil {
				w.t.Errorf("%s is gone", name)
			}
		}
	})
}
