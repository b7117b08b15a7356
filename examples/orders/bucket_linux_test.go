package main

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/kit/process"
)

// A moment is a request to the store at which all processes are killed.
type moment struct {
	headsOnly bool // only requests that put a head count
	nth       int64
	passed    bool // the store has carried the request out
	starting  bool // requests count from the start of the processes, and not from their first output
}

// momentOf returns the moment of a kill. The first is between a head and its commit, the second just before a head.
func momentOf(kill int, r *rand.Rand) moment {
	if kill < 2 {
		return moment{headsOnly: true, nth: 1, passed: kill == 0}
	}
	return moment{nth: 1 + r.Int64N(14), passed: r.IntN(2) == 0, starting: r.IntN(4) == 0}
}

// killAt kills the running processes at a moment, and waits for their end.
func (x *trial) killAt(m moment) {
	x.Helper()
	if !m.starting {
		x.awaitOutput()
	}
	var requests atomic.Int64
	var killed atomic.Bool
	victims := x.running
	f := interceptor(func(w http.ResponseWriter, r *http.Request, pass http.Handler) {
		isHead := r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/checkpoints/")
		if m.headsOnly && !isHead || requests.Add(1) != m.nth {
			pass.ServeHTTP(w, r)
			return
		}
		if m.passed {
			pass.ServeHTTP(httptest.NewRecorder(), r)
		}
		for _, p := range victims {
			_ = p.Signal(os.Kill) // Wait checks it
		}
		killed.Store(true)
		panic(http.ErrAbortHandler)
	})
	x.intercept.Store(&f)
	x.await(fmt.Sprintf("the moment %+v", m), killed.Load)
	x.intercept.Store(nil)
	for _, p := range victims {
		p.Wait(x, new(int))
	}
	x.running = nil
}

// TestBucketProcess kills a process again and again, and starts it on an empty disk.
func TestBucketProcess(t *testing.T) {
	onStores(t, func(x *trial) {
		r := rand.New(rand.NewPCG(*seed, 0))
		for kill := range *kills {
			dir := x.TempDir()
			x.run(dir)
			x.killAt(momentOf(kill, r))
			must(x, os.RemoveAll(dir))
		}
		p := x.run(x.TempDir())
		x.awaitOutput()
		x.stop(p)
	})
}

// startCluster starts three nodes with empty disks, and submits the job.
func (x *trial) startCluster(dir string) {
	x.Helper()
	all := []string{x.address(0), x.address(1), x.address(2)}
	for i, address := range all {
		name := fmt.Sprint("n", i)
		x.running = append(x.running, x.spawn(child{[]string{
			"node", "-name", name, "-data", dir + "/" + name, "-listen", address,
			"-server", "-bootstrap-expect", "3", "-join", strings.Join(all, ","),
		}, secretKey}))
	}
	for _, address := range all {
		x.await("a ready cluster", func() bool {
			answer, err := http.Get("http://" + address + "/readyz")
			return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
		})
	}
	x.await("the job", func() bool { // on a busy machine the cluster may be without a leader for a moment
		answer, ok := x.ask(slices.Concat([]string{"submit", "-to", all[0], "-detach", "-apply", "sums"}, x.flags())...)
		x.Log(answer)
		return ok
	})
}

// TestBucketCluster kills all nodes at once. A new cluster with empty disks gets the same submit.
func TestBucketCluster(t *testing.T) {
	onStores(t, func(x *trial) {
		r := rand.New(rand.NewPCG(*seed, 1))
		for kill := range *clusterKills {
			dir := x.TempDir()
			x.startCluster(dir)
			x.killAt(momentOf(kill, r))
			must(x, os.RemoveAll(dir))
		}
		x.startCluster(x.TempDir())
		x.awaitOutput()
		x.killAt(moment{nth: 1, starting: true})
	})
}

// TestBucketTwoProcesses starts a second process on the prefix of a running one. Then that one sleeps, and the first
// comes back with its outdated directory.
func TestBucketTwoProcesses(t *testing.T) {
	const fenced = "let only one process or job keep its checkpoints there"
	onStores(t, func(x *trial) {
		dir := x.TempDir()
		first := x.run(dir)
		x.awaitOutput()
		second := x.run(x.TempDir())
		x.wantEnd(first, cluster.ExitFailure, fenced)
		x.awaitOutput()

		must(x, second.Signal(syscall.SIGSTOP))
		first = x.run(dir)
		x.awaitOutput()
		must(x, second.Signal(syscall.SIGCONT))
		x.wantEnd(second, cluster.ExitFailure, fenced)
		x.awaitOutput()
		x.stop(first)
	})
}

// TestBucketOutage has a store that drops connections, and then one that never answers.
func TestBucketOutage(t *testing.T) {
	onStores(t, func(x *trial) {
		p := x.run(x.TempDir(), "-http", x.address(0))
		x.awaitOutput()
		for _, isFrozen := range []bool{false, true} {
			thaw := make(chan struct{})
			f := interceptor(func(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
				if isFrozen {
					_, _ = io.Copy(io.Discard, r.Body) // then the server notices the end of the connection
					select {
					case <-thaw:
					case <-r.Context().Done():
					}
				}
				panic(http.ErrAbortHandler)
			})
			x.intercept.Store(&f)
			var why string
			began := time.Now()
			x.await("why to name the bucket", func() bool {
				why, _ = x.ask("why", "-http", x.address(0))
				return strings.Contains(why, "has waited for the bucket s3://"+x.bucket) &&
					time.Since(began) >= *outage &&
					(!isFrozen || strings.Contains(why, "does not answer") || strings.Contains(why, "no answer"))
			})
			x.Log(why)
			x.intercept.Store(nil)
			close(thaw)
			x.awaitOutput()
			x.awaitOutput()
		}
		x.stop(p, " 0 restarts")
	})
}

// objects returns the content of the bucket.
func (x *trial) objects() map[string]string {
	all := map[string]string{}
	for o := range x.ListObjects(x.Context(), x.bucket, minio.ListObjectsOptions{Recursive: true}) {
		must(x, o.Err)
		body, err := x.GetObject(x.Context(), x.bucket, o.Key, minio.GetObjectOptions{})
		must(x, err)
		content, err := io.ReadAll(body)
		must(x, err)
		must(x, body.Close())
		all[o.Key] = string(content)
	}
	return all
}

func (x *trial) put(key string, content []byte) {
	_, err := x.PutObject(x.Context(), x.bucket, key, bytes.NewReader(content), int64(len(content)),
		minio.PutObjectOptions{})
	must(x, err)
}

// wantRefusal runs a process that must fail, and may add no object but that of an owner.
func (x *trial) wantRefusal(c child, texts ...string) {
	x.Helper()
	before := x.objects()
	p := x.spawn(c)
	x.wantEnd(p, cluster.ExitFailure, texts...)
	after := x.objects()
	maps.DeleteFunc(after, func(key, _ string) bool {
		_, isOld := before[key]
		return !isOld && strings.Contains(key, "/owners/")
	})
	if !maps.Equal(after, before) {
		x.Fatalf("the objects %q have changed to %q",
			slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(after)))
	}
}

// TestBucketMistakes makes mistakes, and follows the remedies of their errors.
func TestBucketMistakes(t *testing.T) {
	onStores(t, func(x *trial) {
		bucket, dir := x.bucket, x.TempDir()
		x.bucket += "-new"
		missing := child{x.runArgs(dir), secretKey}
		x.bucket = bucket
		x.wantRefusal(missing, bucket+"-new", "create the bucket")
		x.bucket += "-new"
		x.makeBucket(x, x.bucket) // fails if the process has made it
		p := x.run(dir)
		x.awaitOutput()
		x.stop(p)

		dir = x.TempDir()
		x.wantRefusal(child{x.runArgs(dir), "wrong"}, "check the key in", "AWS_SECRET_ACCESS_KEY")
		other := []string{"run", "-flow", "large", "-keys", "1", "-out", x.TempDir() + "/", "-state", x.TempDir()}
		x.wantRefusal(child{append(other, "-copies-url", x.url(x.bucket, prefix)), secretKey},
			`flow "sums"`, "name a new prefix")

		intact := x.objects()
		for _, kind := range []string{"/checkpoints/", "/packs/"} {
			chosen := maps.Clone(intact)
			maps.DeleteFunc(chosen, func(key, _ string) bool { return !strings.Contains(key, kind) })
			for key, content := range chosen {
				x.put(key, bytes.Repeat([]byte{1}, len(content)))
			}
			x.wantRefusal(child{x.runArgs(dir), secretKey}, "damaged", kind, "restore the object")
			for key, content := range chosen {
				x.put(key, []byte(content))
			}
		}

		p = x.run(dir)
		neighbour := x.spawn(child{append(other, "-copies-url", x.url(x.bucket, prefix+"2")), secretKey})
		x.running = []*process.Process{p, neighbour}
		x.await("the other flow", func() bool { return strings.Contains(neighbour.Said(), filled) })
		x.awaitOutput()
		x.stop(neighbour)
		x.stop(p)
	})
}
