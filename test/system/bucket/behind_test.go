//go:build system

package bucket

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
)

// TestBehindKeepsItsWindow loses the disk at some time of an outage, or while uploads are slow.
func TestBehindKeepsItsWindow(t *testing.T) {
	const lag = 8 * time.Second
	for seed := range stories() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, func(w *world) {
				r := rand.New(rand.NewPCG(seed, 0))
				w.total, w.config.Retain, w.config.Bucket = 5000, 1, &actors.Bucket{Lag: lag}
				p := w.start("").checkpoints(3)
				delay := time.Duration(r.IntN(5000)) * time.Millisecond
				w.bucket.Before(func(ctx context.Context, _ blobtest.Op, _ string) error {
					select {
					case <-time.After(delay):
					case <-ctx.Done():
					}
					return nil
				})
				if seed%2 == 0 {
					w.bucket.Before(away)
				}
				before := len(w.out.Values())
				<-time.After(lag / 2)
				if len(w.out.Values()) == before {
					w.t.Error("output waits within the lag")
				}
				<-time.After(time.Duration(r.IntN(20_000)) * time.Millisecond)
				p.kill()
				w.bucket.Before(nil)

				objects := w.bucket.Objects()
				if p = w.start(""); p.wait() == nil { // the bucket had caught up
					w.checkExact()
					return
				}
				p.refuses(url, "-allow-repeats")
				w.checkUnchanged(objects)
				w.start(p.dir).refuses("-allow-repeats")
				w.start("", allowRepeats).finish()
				if n := w.repeats(); float64(n) > w.rate*(lag+100*time.Millisecond).Seconds() {
					w.t.Errorf("%d records are repeated, more than those of %v", n, lag)
				}
			})
		})
	}
}

// TestBehindRepeatsNothingWithoutNeed resumes after a stop, and from the disk after a kill.
func TestBehindRepeatsNothingWithoutNeed(t *testing.T) {
	simulate(t, func(w *world) {
		w.config.Bucket = &actors.Bucket{Lag: time.Minute}
		w.start("").checkpoints(3).halt()
		p := w.start("").checkpoints(3)
		p.kill()
		p = w.start(p.dir).checkpoints(3)
		if _, err := p.Savepoint(w.t.Context(), "now"); err != nil {
			w.t.Fatal(err)
		}
		p.kill()
		w.start("").finish()
		w.checkExact()
	})
}

// TestBehindAnotherDisk resumes from a disk whose checkpoint is the head, after another process has gone on from it.
func TestBehindAnotherDisk(t *testing.T) {
	simulate(t, func(w *world) {
		w.config.Bucket = &actors.Bucket{Lag: time.Minute}
		first := w.start("").checkpoints(3)
		first.halt()
		w.bucket.Before(func(_ context.Context, _ blobtest.Op, name string) error {
			if strings.HasPrefix(name, "packs/0") && name > "packs/00000000000000000002" {
				return errAway
			}
			return nil
		})
		second := w.start("").checkpoints(3)
		second.kill()
		w.start(first.dir).refuses("-allow-repeats", "run with the flow's latest state directory")
		w.bucket.Before(nil)
		w.start(second.dir).finish()
		w.checkExact()
	})
}
