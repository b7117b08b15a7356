package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/objects"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/process"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

// The tests of checkpoints in buckets are in this module, because it has the clients of both Kafka and object stores.

var (
	kills        = flag.Int("kills", 2, "kills of a process in TestBucketProcess")
	clusterKills = flag.Int("cluster-kills", 1, "kills of a cluster in TestBucketCluster")
	seed         = flag.Uint64("seed", 1, "chooses the moments of kills")
	outage       = flag.Duration("outage", 0, "least time without the store in TestBucketOutage")
)

const (
	accessKey, secretKey = "flyball", "flyball-secret" // of test/servers/objects.sh
	// patience limits each wait of a test.
	patience = 3 * time.Minute
	// keys is the number of keys of the flow sums. Each is in one split, so its numbers are in order.
	keys = 24
)

// A sum is a record of the flow sums: how many numbers with a remainder there were so far, and their sum.
type sum struct {
	Key, Count, Sum int64
	Process         int
}

var sums = dataflow.Define("sums", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Topics) {
	numbers := gen.Sequence(g, "numbers", -1, gen.Rate[int64](200), gen.Splits[int64](3))
	byKey := dataflow.KeyBy(numbers, "by-key", func(n int64) int64 { return n % keys })
	rolling := dataflow.Rolling(byKey, "sum", agg.Tuple(agg.Count[int64](), agg.Sum(func(n int64) int64 { return n })))
	out := dataflow.Map(rolling, "sign", func(e dataflow.Entry[int64, agg.Pair[int64, int64]]) sum {
		return sum{e.Key, e.Value.First, e.Value.Second, os.Getpid()}
	})
	kafka.WriteJSON(out, "out", p.topic("sums"), func(s sum) string { return fmt.Sprint(s.Key) })
})

// execute runs a command line of the program under test.
func execute(ctx context.Context, out io.Writer, args []string) int {
	return cluster.Run(ctx, cluster.Options{
		Flows: []*dataflow.Flow{sums, large}, Blobs: map[string]blob.Opener{"s3": objects.Blobs},
		Args: append([]string{"program"}, args...), Stdout: out, Stderr: out, Env: func(string) string { return "" },
	})
}

// A child is a process of the program under test.
type child struct {
	Args   []string
	Secret string // of the access key
}

// exited begins the last line that a child prints.
const exited = "exit code"

func TestMain(m *testing.M) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			os.Unsetenv(name)
		}
	}
	os.Setenv("AWS_ACCESS_KEY_ID", accessKey)
	os.Setenv("AWS_SECRET_ACCESS_KEY", secretKey)
	os.Exit(process.Main(m, func(c child) (int, bool) {
		os.Setenv("AWS_SECRET_ACCESS_KEY", c.Secret)
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
		defer stop()
		code := execute(ctx, os.Stderr, c.Args)
		fmt.Fprintln(os.Stderr, exited, code)
		return code, true
	}))
}

// A store is a real object store with a bucket for the test.
type store struct {
	*minio.Client
	name, bucket string
}

// openStores makes a bucket in one of the stores, or with -long in each.
func openStores(t testing.TB) (all []store) {
	for _, entry := range long.OneOf(t, strings.Fields(os.Getenv("OBJECT_STORES"))) {
		name, endpoint, _ := strings.Cut(entry, "=http://")
		client, err := minio.New(endpoint, &minio.Options{Creds: credentials.NewStaticV4(accessKey, secretKey, "")})
		must(t, err)
		s := store{client, name, fmt.Sprint("test-", time.Now().UnixNano())}
		s.makeBucket(t, s.bucket)
		all = append(all, s)
	}
	if len(all) == 0 || os.Getenv("KAFKA_BROKERS") == "" {
		t.Fatal("OBJECT_STORES or KAFKA_BROKERS is not set; `make servers` starts servers and prints their addresses")
	}
	return all
}

func (s store) makeBucket(t testing.TB, name string) {
	must(t, s.MakeBucket(t.Context(), name, minio.MakeBucketOptions{}))
	t.Cleanup(func() {
		ctx := context.Background()
		all := s.ListObjects(ctx, name, minio.ListObjectsOptions{Recursive: true})
		for failure := range s.RemoveObjects(ctx, name, all, minio.RemoveObjectsOptions{}) {
			t.Log(failure.Err)
		}
		if err := s.RemoveBucket(ctx, name); err != nil {
			t.Log(err)
		}
	})
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// An interceptor handles a request for the store. It may call pass, which lets the store carry it out.
type interceptor func(w http.ResponseWriter, r *http.Request, pass http.Handler)

// A trial runs the flow sums with a prefix of a bucket, behind a gateway, and checks its output as it appears.
type trial struct {
	*testing.T
	store
	endpoint  string // of the gateway
	intercept atomic.Pointer[interceptor]
	topics    Topics
	consumer  *kgo.Client
	latest    [keys]sum
	port      int
	started   []*process.Process
	running   []*process.Process // that must not end
}

// onStores runs a trial on each store. Trials run one after the other, because SeaweedFS has room for few buckets.
func onStores(t *testing.T, test func(*trial)) {
	t.Parallel()
	for _, s := range openStores(t) {
		t.Run(s.name, func(t *testing.T) { test(newTrial(t, s)) })
	}
}

func newTrial(t *testing.T, s store) *trial {
	x := &trial{T: t, store: s}
	gateway := proxy.HTTP(t, s.EndpointURL(), func(w http.ResponseWriter, r *http.Request, pass http.Handler) {
		if f := x.intercept.Load(); f != nil {
			(*f)(w, r, pass)
			return
		}
		pass.ServeHTTP(w, r)
	}) // it stops after the processes
	x.endpoint, x.port = gateway.URL, gateway.Listener.Addr().(*net.TCPAddr).Port

	x.topics.Kafka.Brokers = strings.Split(os.Getenv("KAFKA_BROKERS"), ",")
	x.topics.Prefix = fmt.Sprintf("test-%d-%d-", time.Now().UnixNano(), x.port)
	var err error
	x.consumer, err = kgo.NewClient(kgo.SeedBrokers(x.topics.Kafka.Brokers...),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(100*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond))
	must(t, err)
	t.Cleanup(x.consumer.Close)
	must(t, makeTopics(t.Context(), x.consumer, x.topics.topic("sums").Name))
	x.consumer.AddConsumeTopics(x.topics.topic("sums").Name)

	t.Cleanup(func() {
		for _, p := range x.started[max(0, len(x.started)-6):] {
			_ = p.Signal(os.Kill) // fails if it has ended
			if t.Failed() {
				t.Logf("process %d has printed:\n%s", p.Pid(), p.Said())
			}
		}
	})
	return x
}

// address returns one on loopback that is free: nothing else gets the gateway's port for all addresses.
func (x *trial) address(i int) string { return fmt.Sprintf("127.0.0.%d:%d", i+2, x.port) }

func (x *trial) url(bucket, prefix string) string {
	return fmt.Sprintf("s3://%s/%s?endpoint=%s", bucket, url.PathEscape(prefix), x.endpoint)
}

// prefix is that of the flow in the bucket.
const prefix = "größe + 1%"

// flags returns the flags of the flow.
func (x *trial) flags() []string {
	return []string{
		"-kafka-brokers", os.Getenv("KAFKA_BROKERS"), "-prefix", x.topics.Prefix, "-parallelism", "3",
		"-interval", "200ms", "-copies-url", x.url(x.bucket, prefix),
	}
}

func (x *trial) spawn(c child) *process.Process {
	p := process.Start(x, c, time.Hour)
	x.started = append(x.started, p)
	return p
}

// runArgs returns the command line of a single process.
func (x *trial) runArgs(dir string, more ...string) []string {
	return slices.Concat([]string{"run", "-flow", "sums", "-state", dir, "-stop-timeout", "3m"}, x.flags(), more)
}

// run starts a single process, which is then the only one that must not end.
func (x *trial) run(dir string, more ...string) *process.Process {
	p := x.spawn(child{x.runArgs(dir, more...), secretKey})
	x.running = []*process.Process{p}
	return p
}

// await checks the output until a condition holds.
func (x *trial) await(goal string, ok func() bool) {
	x.Helper()
	for began := time.Now(); !ok(); x.poll() {
		if time.Since(began) > patience {
			x.Fatalf("waited too long for %s", goal)
		}
		for _, p := range x.running {
			if strings.Contains(p.Said(), exited) {
				x.Fatalf("process %d has ended before %s", p.Pid(), goal)
			}
		}
	}
}

// poll reads committed records for a moment. Each must be the next of its key: the key k has the numbers k, k+keys and
// so on.
func (x *trial) poll() {
	ctx, cancel := context.WithTimeout(x.Context(), 50*time.Millisecond)
	defer cancel()
	for r := range x.consumer.PollFetches(ctx).RecordsAll() {
		var got sum
		must(x, json.Unmarshal(r.Value, &got))
		last := x.latest[got.Key]
		if want := (sum{got.Key, last.Count + 1, last.Sum + got.Key + last.Count*keys, got.Process}); got != want {
			x.Fatalf("%+v follows %+v, want %+v", got, last, want)
		}
		x.latest[got.Key] = got
	}
}

// awaitOutput waits until the running processes have committed a further record of each key.
func (x *trial) awaitOutput() {
	x.Helper()
	before := x.latest
	x.await("output of each key", func() bool {
		for key, s := range x.latest {
			wrote := func(p *process.Process) bool { return p.Pid() == s.Process }
			if s == before[key] || !slices.ContainsFunc(x.running, wrote) {
				return false
			}
		}
		return true
	})
}

// wantEnd waits for the end of a process, and checks its exit code and what it has printed.
func (x *trial) wantEnd(p *process.Process, code int, texts ...string) {
	x.Helper()
	x.running = slices.DeleteFunc(x.running, func(q *process.Process) bool { return q == p })
	x.await("the end of a process", func() bool { return strings.Contains(p.Said(), exited) })
	var got int
	p.Wait(x, &got)
	for _, text := range texts {
		if got != code || !strings.Contains(p.Said(), text) {
			x.Fatalf("process %d has ended with the code %d, want %d and %q", p.Pid(), got, code, text)
		}
	}
}

// stop stops a single process with a final checkpoint.
func (x *trial) stop(p *process.Process, texts ...string) {
	x.Helper()
	must(x, p.Signal(os.Interrupt))
	x.wantEnd(p, cluster.ExitOK, append(texts, "stopped")...)
}

// ask runs a command in the test's process.
func (x *trial) ask(args ...string) (answer string, ok bool) {
	var out strings.Builder
	code := execute(x.Context(), &out, args)
	return out.String(), code == cluster.ExitOK
}
