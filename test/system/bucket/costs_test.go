//go:build system

package bucket

import (
	"fmt"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

func TestRequestsAndSpace(t *testing.T) {
	for keys, hosts := range map[int64]int{300: 1, 4000: 3, 1 << 20: 1} {
		t.Run(fmt.Sprintf("%d hosts, %d keys", hosts, keys), func(t *testing.T) {
			if hosts == 1 {
				long.Only(t)
			}
			simulate(t, func(w *world) {
				w.total, w.keys, w.rate, w.config.Hosts, w.config.Parallelism = 25_000, keys, 500, hosts, 3
				p := w.start("").checkpoints(1)
				for range 40 {
					before := w.bucket.Requests()
					p.checkpoints(1)
					<-time.After(time.Millisecond) // old objects are deleted
					if n := w.bucket.Requests() - before; n > 4 {
						w.t.Fatalf("a checkpoint made %d requests", n)
					}
					if _, size := w.objects("packs/"); 2*size > 5*w.stateBytes(p.dir) {
						w.t.Fatalf("the bucket has %d bytes for checkpoints of %d", size, w.stateBytes(p.dir))
					}
				}
				records, _ := w.objects("checkpoints/")
				if owners, _ := w.objects("owners/"); len(records) != 3 || len(owners) != 1 {
					w.t.Errorf("the bucket has %q and %q", records, owners)
				}
				p.kill()
				w.start("").finish()
				w.checkExact()
			})
		})
	}
}

// TestNothingIsUploadedAgain resumes from the bucket and from the disk. Neither uploads a segment that the bucket has.
func TestNothingIsUploadedAgain(t *testing.T) {
	simulate(t, func(w *world) {
		// Smaller key groups would be rewritten, and compaction would then copy the rest of their packs.
		w.total, w.rate = 40_000, 2000
		w.keys, w.config.CheckpointInterval = w.total, time.Hour
		p := w.start("")
		<-time.After(10 * time.Second)
		p.halt()
		for _, keepsDisk := range []bool{false, true, false} {
			dir := ""
			if keepsDisk {
				dir = p.dir
			}
			_, before := w.objects("packs/")
			p = w.start(dir)
			<-time.After(time.Second)
			p.halt()
			if _, after := w.objects("packs/"); after-before != p.Stats().Checkpoints.Last.Bytes {
				w.t.Errorf("%d bytes were added for a checkpoint of %d", after-before, p.Stats().Checkpoints.Last.Bytes)
			}
		}
	})
}

func TestIdleFlowWritesNothing(t *testing.T) {
	for _, lag := range []time.Duration{0, time.Hour} {
		t.Run(fmt.Sprint("lag ", lag), func(t *testing.T) {
			simulate(t, func(w *world) {
				w.total, w.rate, w.config.Bucket = 10, 0.01, &actors.Bucket{Lag: lag}
				p := w.start("")
				for len(w.out.Values()) == 0 {
					<-time.After(time.Second)
				}
				p.checkpoints(3)
				before, taken := w.bucket.Requests(blobtest.Put, blobtest.Delete), p.Stats().Checkpoints.Completed
				<-time.After(20 * time.Second)
				taken = p.Stats().Checkpoints.Completed - taken
				if n := w.bucket.Requests(blobtest.Put, blobtest.Delete) - before; n != 0 || taken < 17 {
					w.t.Errorf("%d checkpoints made %d requests that write", taken, n)
				}
			})
		})
	}
}
