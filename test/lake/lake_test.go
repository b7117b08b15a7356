//go:build linux

package lake

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/objects"
	"github.com/flyball-stream/flyball/dataflow/parquet"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/process"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

var (
	kills = flag.Int("kills", 9, "number of kills of each flow")
	away  = flag.Duration("away", 0, "time for which the store stays away after the steps have reported it")
)

func TestMain(m *testing.M) {
	os.Setenv("OBJECT_STORE_SECRET", "flyball-secret")
	os.Exit(process.Main(m, func(c child) (string, bool) {
		if err := c.run(); err != nil {
			return err.Error(), false
		}
		return "", true
	}))
}

// onStores runs a test with a bucket in one of the stores, or with -long in each.
func onStores(t *testing.T, test func(t *testing.T, b objects.Bucket, c *minio.Client)) {
	if os.Getenv("OBJECT_STORES") == "" || os.Getenv("PYARROW_PYTHON") == "" {
		t.Fatal("OBJECT_STORES or PYARROW_PYTHON is not set; `make servers` prints them")
	}
	for _, entry := range long.OneOf(t, strings.Fields(os.Getenv("OBJECT_STORES"))) {
		name, endpoint, _ := strings.Cut(entry, "=")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := objects.Store{
				Endpoint: endpoint, Region: "us-east-1", AccessKey: "flyball", SecretKey: "env:OBJECT_STORE_SECRET",
			}
			b := store.Bucket(fmt.Sprint("lake-", rand.Uint64()))
			c, err := minio.New(strings.TrimPrefix(endpoint, "http://"), &minio.Options{
				Creds: credentials.NewStaticV4("flyball", "flyball-secret", ""), Region: store.Region,
			})
			must(t, err)
			must(t, c.MakeBucket(t.Context(), b.Name, minio.MakeBucketOptions{}))
			t.Cleanup(func() {
				all := minio.RemoveBucketOptions{ForceDelete: true}
				_ = c.RemoveBucketWithOptions(context.Background(), b.Name, all)
			})
			test(t, b, c)
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type sale struct {
	N      int64
	At     time.Time
	Noise  []byte // makes some objects too large for a checkpoint
	Region string `parquet:"-"`
}

var regions = []string{"north/east", "a=b c"}

// saleOf returns a sale of which each hour has a thousand.
func saleOf(n int64) sale {
	s := sale{n, time.UnixMilli(3600 * n).UTC(), make([]byte, 400), regions[n%2]}
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8), byte(n >> 16)}).Read(s.Noise)
	return s
}

var byTime = dataflow.EventTime(func(s sale) time.Time { return s.At }, 0)

func archive(sales dataflow.Stream[sale], b objects.Bucket, prefix string) {
	objects.Write(sales, "out", b, parquet.Format[sale](), objects.Prefix(prefix), objects.PartitionByTime(time.Hour),
		objects.PartitionBy("region", func(s sale) string { return s.Region }), objects.Roll(100<<10, time.Hour),
		objects.MarkSuccess())
}

func read(g *dataflow.Graph, b objects.Bucket, prefix string, opts ...dataflow.ReadOption[sale]) dataflow.Stream[sale] {
	region := objects.FromPartition("region", func(s *sale, region string) { s.Region = region })
	opts = append(opts, region, objects.RowGroups[sale]())
	return objects.Read(g, "in", b.At(prefix), parquet.Format[sale](), opts...)
}

func newJob(c actors.Config, build func(g *dataflow.Graph)) (*actors.Job, error) {
	flow := dataflow.Define("lake", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	g, err := flow.Build(flow.Params())
	if err != nil {
		return nil, err
	}
	c.CheckpointInterval = 30 * time.Millisecond
	return actors.New(g, c)
}

// A child is a flow in a separate process. It writes sales below "a", or copies them from there to "b".
type child struct {
	Bucket      objects.Bucket
	Sales       int64
	Copies      bool
	State       string
	Parallelism int
	Death       process.Death
}

func (c child) run() error {
	config := actors.Config{Dir: c.State, Parallelism: c.Parallelism, Faults: c.Death.Hook()}
	j, err := newJob(config, func(g *dataflow.Graph) {
		if c.Copies {
			slowly := dataflow.Map(read(g, c.Bucket, "a", byTime), "slowly", func(s sale) sale {
				if s.N%10 == 0 {
					<-time.After(2 * time.Millisecond) // so that checkpoints fall within objects
				}
				return s
			})
			archive(slowly, c.Bucket, "b")
			return
		}
		archive(gen.Records(g, "in", c.Sales, saleOf, gen.Splits[sale](1), gen.Rate[sale](3000), byTime), c.Bucket, "a")
	})
	if err != nil {
		return err
	}
	return errors.Join(j.Run(context.Background()), j.Close())
}

// killOften runs a child to its end, and kills it at the points of checkpoints and starts. It calls check after each
// kill.
func killOften(t *testing.T, c child, check func()) {
	points := []string{
		env.AfterPublish, env.BeforeRecover, env.BeforePersist, env.AfterPersist, env.AfterCommit, env.AfterRecover,
		env.BeforePublish, env.BeforeCommit, env.BeforeRecommit,
	}
	killed := 0
	for i := 0; i <= *kills; i++ {
		c.Parallelism, c.Death = 1+i%3, process.Death{}
		if i < *kills {
			c.Death = process.Death{Point: points[i%len(points)], Nth: 1}
			if !strings.Contains(strings.ToLower(c.Death.Point), "reco") {
				c.Death.Nth += i % 4
			}
		}
		p := process.Start(t, c, 5*time.Minute)
		var failure string
		p.Wait(t, &failure)
		if failure != "" {
			t.Fatalf("after %d kills: %s", killed, failure)
		}
		if p.Killed {
			killed++
			check()
		}
	}
	t.Logf("%d kills", killed)
	if killed == 0 {
		t.Error("the flow was never killed")
	}
}

func keysOf(t *testing.T, c *minio.Client, b objects.Bucket, prefix string) (keys []string) {
	for o := range c.ListObjectsIter(t.Context(), b.Name, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		must(t, o.Err)
		if !strings.HasSuffix(o.Key, "/") {
			keys = append(keys, o.Key)
		}
	}
	return keys
}

// judge prints the rows of a directory, those with different numbers, and those in the right partitions, for both
// peers.
const judge = `
import duckdb, pyarrow.dataset, sys
for directory in sys.argv[1:]:
    by_pyarrow = pyarrow.dataset.dataset(directory, partitioning="hive").to_table()
    for table in "by_pyarrow", f"'{directory}/**/*.parquet'":
        print(*duckdb.sql(f"""SELECT count(*), count(DISTINCT N), count(*) FILTER (epoch_ms("At") = 3600 * N AND
            date::DATE = DATE '1970-01-01' + (N // 24000)::INT AND hour::INT = N // 1000 % 24 AND
            region = ['north/east', 'a=b c'][N % 2 + 1] AND octet_length(Noise) = 400) FROM {table}""").fetchall()[0])
`

// TestKills writes sales through kills, and copies them through kills. An hour with a mark gets no further object.
func TestKills(t *testing.T) {
	onStores(t, func(t *testing.T, b objects.Bucket, c *minio.Client) {
		sales := int64(*kills/3+1) * 1000
		marked := map[string]int{} // number of keys by directory
		checkMarks := func() {
			keys := keysOf(t, c, b, "a/date")
			for _, key := range keys {
				dir, isMark := strings.CutSuffix(key, "_SUCCESS")
				n := strings.Count(strings.Join(keys, " "), dir)
				if isMark && marked[dir] != 0 && marked[dir] != n {
					t.Errorf("%s had %d objects with its mark, and has %d now", dir, marked[dir], n)
				} else if isMark {
					marked[dir] = n
				}
			}
		}
		killOften(t, child{Bucket: b, Sales: sales, State: t.TempDir()}, checkMarks)
		checkMarks()
		if len(marked) != int(sales/1000) {
			t.Errorf("%d hours have a mark, want %d", len(marked), sales/1000)
		}
		killOften(t, child{Bucket: b, Copies: true, State: t.TempDir()}, func() {})

		dir := t.TempDir()
		for _, key := range keysOf(t, c, b, "") {
			if strings.Contains(key, "_temporary") {
				t.Errorf("%s is left behind", key)
			}
			must(t, c.FGetObject(t.Context(), b.Name, key, filepath.Join(dir, key), minio.GetObjectOptions{}))
		}
		python := filepath.Join(os.Getenv("PYARROW_PYTHON"), "bin", "python")
		out, err := exec.Command(python, "-c", judge, dir+"/a", dir+"/b").CombinedOutput()
		if want := strings.Repeat(fmt.Sprintln(sales, sales, sales), 4); err != nil || string(out) != want {
			t.Errorf("got\n%s%v, want\n%s", out, err, want)
		}
	})
}

// TestPeriods has no other partitions, so the sink takes whole batches unless they cross the edge of an hour.
func TestPeriods(t *testing.T) {
	onStores(t, func(t *testing.T, b objects.Bucket, _ *minio.Client) {
		const sales = 2500
		dataflowtest.Run(t, func(g *dataflow.Graph) {
			objects.Write(gen.Records(g, "in", sales, saleOf, gen.Splits[sale](1), byTime), "out", b,
				parquet.Format[sale](), objects.PartitionByTime(time.Hour))
		})
		var out *dataflowtest.Collected[sale]
		dataflowtest.Run(t, func(g *dataflow.Graph) {
			hour := objects.FromPartition("hour", func(s *sale, hour string) { s.Region = hour })
			out = dataflowtest.Collect(objects.Read(g, "in", b.At(""), parquet.Format[sale](), hour), "out")
		})
		isMisplaced := func(s sale) bool { return s.Region != fmt.Sprintf("%02d", s.N/1000) }
		if all := out.Values(); len(all) != sales || slices.ContainsFunc(all, isMisplaced) {
			t.Errorf("got %d sales, want %d, each in its hour", len(all), sales)
		}
	})
}

// TestFollowSmallObjects adds objects with one record each. Their event time must complete the hours before it.
func TestFollowSmallObjects(t *testing.T) {
	onStores(t, func(t *testing.T, b objects.Bucket, c *minio.Client) {
		j, err := newJob(actors.Config{Dir: t.TempDir(), Parallelism: 2}, func(g *dataflow.Graph) {
			follow := objects.Follow[sale](time.Millisecond)
			archive(objects.Read(g, "in", b.At("in"), format.JSONLines[sale](), follow, byTime), b, "a")
		})
		must(t, err)
		defer j.Close()
		ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
		ended := make(chan error, 1)
		go func() { ended <- j.Run(ctx) }()
		defer func() { stop(); t.Log(<-ended) }()
		for hour, want := range []string{"a/_temporary/", "a/date=1970-01-01/hour=00/_SUCCESS"} {
			line := strings.NewReader(fmt.Sprintf(`{"At":"1970-01-01T%02d:30:00Z"}`, hour))
			_, err := c.PutObject(ctx, b.Name, fmt.Sprint("in/", hour), line, line.Size(), minio.PutObjectOptions{})
			must(t, err)
			for ; len(keysOf(t, c, b, want)) == 0; <-time.After(50 * time.Millisecond) {
				if len(ended) > 0 || ctx.Err() != nil {
					t.Fatalf("the flow has ended without %s", want)
				}
			}
		}
	})
}

// TestStoreAway takes the store from a flow that writes sales and follows them. Both steps name it, and nothing
// restarts.
func TestStoreAway(t *testing.T) {
	onStores(t, func(t *testing.T, b objects.Bucket, _ *minio.Client) {
		direct, store := b, proxy.New(t, strings.TrimPrefix(b.Store.Endpoint, "http://"))
		b.Store.Endpoint = "http://" + store.Address
		config := actors.Config{Dir: t.TempDir(), Parallelism: 2, StopTimeout: time.Minute}
		j, err := newJob(config, func(g *dataflow.Graph) {
			archive(gen.Records(g, "sales", 1e9, saleOf, gen.Splits[sale](1), gen.Rate[sale](200), byTime), b, "a")
			dataflowtest.Collect(read(g, b, "other", objects.Follow[sale](time.Millisecond)), "none")
		})
		must(t, err)
		defer j.Close()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		ended := make(chan error, 1)
		go func() { ended <- j.Run(ctx) }()
		await := func(isMet func(s stats.Job) bool) {
			for !isMet(j.Stats()) {
				select {
				case err := <-ended:
					t.Fatalf("the flow has ended: %v", err)
				case <-time.After(10 * time.Millisecond):
				}
			}
		}
		waits := func(s stats.Job, step string) bool {
			return slices.ContainsFunc(s.Waits, func(w stats.Wait) bool {
				return w.Step == step && strings.Contains(w.For, store.Address) && w.Lasted >= *away
			})
		}

		_, err = j.Savepoint(ctx, "")
		for ; err != nil && len(ended) == 0; _, err = j.Savepoint(ctx, "") { // until the flow runs
			<-time.After(10 * time.Millisecond)
		}
		store.Stop()
		await(func(s stats.Job) bool { return waits(s, "in") && waits(s, "out") })
		store.Start()
		await(func(s stats.Job) bool { return len(s.Waits) == 0 })
		s := j.Stats()
		stop()
		if err := <-ended; s.Restarts() > 0 || err != nil && !errors.Is(err, context.Canceled) {
			t.Fatalf("the flow has restarted %d times, and ends with %v", s.Restarts(), err)
		}

		var out *dataflowtest.Collected[sale]
		dataflowtest.Run(t, func(g *dataflow.Graph) { out = dataflowtest.Collect(read(g, direct, "a"), "out") })
		if len(out.Values()) == 0 {
			t.Error("the bucket has no sales")
		}
		byNumber := func(a, b sale) int { return int(a.N - b.N) }
		for n, s := range slices.SortedFunc(slices.Values(out.Values()), byNumber) {
			if s.N != int64(n) {
				t.Fatalf("sale %d is in place of %d", s.N, n)
			}
		}
	})
}
