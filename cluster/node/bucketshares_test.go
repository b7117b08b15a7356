package node

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

const (
	bulkyKeys, bulkyKeyBytes = 2000, 3 << 10
	bulkyState               = bulkyKeys * bulkyKeyBytes
	bulkyRecords             = 4 * bulkyKeys
)

type bulkyKey struct {
	Number  int64
	Padding string
}

// bulky returns a flow that counts each of many long keys at its beginning and at its end, and a short key in between.
func bulky(step string, opts ...dataflow.Option) *dataflow.Flow {
	return dataflow.Define("count", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		numbers := gen.Sequence(g, "numbers", bulkyRecords, gen.Rate[int64](500), gen.Splits[int64](1))
		byKey := dataflow.KeyBy(numbers, "by-key", func(n int64) bulkyKey {
			if bulkyKeys <= n && n < bulkyRecords-bulkyKeys {
				return bulkyKey{Number: -1}
			}
			n %= bulkyKeys
			noise := make([]byte, bulkyKeyBytes)
			_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(noise)
			return bulkyKey{n, string(noise)}
		})
		counts := dataflow.Rolling(byKey, step, agg.Count[int64](), opts...)
		file.WriteJSON(dataflow.Map(counts, "trim", func(e dataflow.Entry[bulkyKey, int64]) dataflow.Entry[int64, int64] {
			return dataflow.Entry[int64, int64]{Key: e.Key.Number, Value: e.Value}
		}), "counts", "out/counts")
	})
}

// A route is the way of one node to the bucket. It counts the bytes of packs.
type route struct {
	blob.Store
	up, down atomic.Int64
	hangsAt  atomic.Value // the beginning of requests that get no answer, such as "put packs/"
	hasHung  atomic.Bool
}

func (r *route) pass(ctx context.Context, request string, sum *atomic.Int64, n int64) {
	if at, ok := r.hangsAt.Load().(string); ok && strings.HasPrefix(request, at) {
		r.hasHung.Store(true)
		<-ctx.Done()
	} else if strings.Contains(request, "packs/") {
		sum.Add(n)
	}
}

func (r *route) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	r.pass(ctx, "put "+name, &r.up, size)
	return r.Store.Put(ctx, name, body, size)
}

func (r *route) Get(ctx context.Context, name string, offset, n int64) (io.ReadCloser, error) {
	r.pass(ctx, "get "+name, &r.down, n)
	return r.Store.Get(ctx, name, offset, n)
}

// A bulkyCluster has five nodes that keep one replica each, and a bucket.
type bulkyCluster struct {
	*testCluster
	bucket *blobtest.Memory
	routes map[string]*route
}

func newBulkyCluster(t *testing.T) *bulkyCluster {
	tc := &bulkyCluster{newCluster(t, "a", "b", "c", "d", "e"), blobtest.NewMemory(), map[string]*route{}}
	tc.renew(bulky("count"), func(*actors.Config) {})
	return tc
}

// renew starts all nodes on empty disks.
func (tc *bulkyCluster) renew(f *dataflow.Flow, change func(*actors.Config)) {
	for _, name := range tc.names {
		tc.stop(name)
		tc.deleteDisk(name)
	}
	tc.startAll(tc.apart(func(c *Config) {
		r := &route{Store: tc.bucket}
		tc.routes[c.Link.Name] = r
		c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
			_, cfg, _ := tc.buildFlow(j, log)
			cfg.Bucket = &actors.Bucket{Store: r, URL: "mem://bucket"}
			change(&cfg)
			g, err := f.In(j.Directory).Build(&struct{}{})
			return g, cfg, err
		}
	}))
}

// stopFilled stops the job when it has all keys, and returns a savepoint with them.
func (tc *bulkyCluster) stopFilled(through string) (saved uint64) {
	for tc.awaitOutput("x"); tc.countOutput("x") < bulkyKeys; {
		tc.awaitOutput("x")
	}
	saved = tc.savepoint(through, "x")
	tc.mustEnd(through, "x", stop)
	return saved
}

func (tc *bulkyCluster) checkEnd(through string, saved uint64) {
	tc.t.Helper()
	tc.awaitOutput("x")
	if got := tc.savepoints(through, "x"); !slices.Contains(got, saved) {
		tc.t.Errorf("got the savepoints %d, want %d", got, saved)
	}
	tc.awaitState(through, "x", nodev1.Job_STATE_ENDED)
	if n := tc.countOutput("x"); n != bulkyRecords {
		tc.t.Errorf("got %d counts, want %d", n, bulkyRecords)
	}
}

// written returns the bytes in all files of a node. Zeros do not count, because volumes reserve space in steps that
// are larger than this state.
func (tc *bulkyCluster) written(name string) (n int64) {
	_ = filepath.WalkDir(filepath.Join(tc.dir, name), func(path string, _ fs.DirEntry, _ error) error {
		b, _ := os.ReadFile(path) // it may be a directory, or gone
		n += int64(len(b) - bytes.Count(b, []byte{0}))
		return nil
	})
	return n
}

// checkShares checks that no node has more than a part of a whole.
func (tc *bulkyCluster) checkShares(what string, most float64, whole int64, of func(name string) int64) {
	tc.t.Helper()
	var parts []float64
	for _, name := range tc.names {
		parts = append(parts, float64(of(name))/float64(whole))
	}
	tc.t.Logf("%s: %.3f of %d bytes", what, parts, whole)
	if slices.Max(parts) > most {
		tc.t.Errorf("%s: want at most %.2f for each node", what, most)
	}
}

// checkReadsOwnDisk checks that each segment of a checkpoint is on the node that owns its key group.
func (tc *bulkyCluster) checkReadsOwnDisk(leader string, checkpoint uint64) {
	tc.t.Helper()
	m, err := tc.nodes[leader].job("x").currentStore().Load(checkpoint)
	if err != nil {
		tc.t.Fatal(err)
	}
	owners := tc.ownersOf(leader)
	for r := range m.Refs() {
		if node := owners[r.KeyGroup]; tc.nodes[node].job("x").currentStore().ID() != r.Store {
			tc.t.Fatalf("node %s owns key group %d, and lacks its state", node, r.KeyGroup)
		}
	}
}

// TestBucketHasNoFunnel resumes on empty disks. Each node moves and stores only its part, and a replica of another.
func TestBucketHasNoFunnel(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for name, c := range map[string]struct {
		flow        *dataflow.Flow
		parallelism int
	}{"same": {bulky("count"), 5}, "changed": {bulky("tally", dataflow.Alias("count")), 10}} {
		t.Run(name, func(t *testing.T) {
			if name != "changed" {
				long.Only(t)
			}
			simulateOnly(t, func(t *testing.T) {
				tc := newBulkyCluster(t)
				up := func(name string) int64 { return tc.routes[name].up.Load() }
				tc.submit("a", "x", -1)
				saved := tc.stopFilled("a")
				tc.checkShares("uploaded", 1.5/5, tc.bucket.Bytes(blobtest.Put), up)

				tc.renew(c.flow, func(cfg *actors.Config) { cfg.Parallelism = c.parallelism })
				leader := tc.submit("a", "x", -1).Lead
				for range 4 {
					tc.awaitOutput("x")
				}
				tc.awaitReady()
				tc.checkShares("on disk", 0.5, bulkyState, tc.written)
				tc.checkShares("downloaded", 1.5/5, bulkyState, func(n string) int64 { return tc.routes[n].down.Load() })
				tc.checkShares("uploaded again", 0.01, bulkyState, up)
				tc.checkReadsOwnDisk(leader, saved)
				tc.checkEnd("a", saved)
			})
		})
	}
}

// loseInTransfer submits the job, and loses one of its nodes during a request to the bucket. It returns another node.
func (tc *bulkyCluster) loseInTransfer(position int, request string) (survivor string) {
	chosen := make(chan struct{})
	tc.bucket.Before(func(_ context.Context, op blobtest.Op, _ string) error {
		if op == blobtest.Put { // the claim
			<-chosen
		}
		return nil
	})
	nodes := tc.submit("a", "x", -1).Nodes
	lost := nodes[position]
	tc.routes[lost].hangsAt.Store(request)
	close(chosen)
	tc.await("node "+lost+" tries to "+request, func() (bool, any) { return tc.routes[lost].hasHung.Load(), nil })

	tc.silence(lost)
	<-time.After(time.Second)
	tc.stop(lost)
	tc.cables.Heal()
	return nodes[position+1]
}

// TestNodeIsLostInTransfer loses a node in an upload, and another in the download of the next cluster, whose tables
// evict to the disk.
func TestNodeIsLostInTransfer(t *testing.T) {
	long.Only(t)
	t.Parallel()
	for name, c := range map[string]struct {
		position int
		request  string
	}{"leader": {0, "get packs/"}, "member": {2, "get packs/"}, "leader afterwards": {0, "put checkpoints/"}} {
		t.Run(name, func(t *testing.T) {
			simulateOnly(t, func(t *testing.T) {
				tc := newBulkyCluster(t)
				saved := tc.stopFilled(tc.loseInTransfer(2, "put packs/"))
				tc.renew(bulky("count"), func(cfg *actors.Config) {
					cfg.Goals.Memory, cfg.Goals.Disk, cfg.EvictAt = 512<<20, 1<<30, 1<<20
				})
				tc.checkEnd(tc.loseInTransfer(c.position, c.request), saved)
			})
		})
	}
}
