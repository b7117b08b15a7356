//go:build servers

package released

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/port"
)

const fileName = "scan.bin"

// A route has a file in a directory, the topics that it passes, and the directories of both ends.
type route struct {
	content          []byte
	topic            string
	from, to, states string
}

func newRoute(t *testing.T, size int) route {
	t.Helper()
	r := route{make([]byte, size), newTopic(t, uniqueName(), 1), t.TempDir(), t.TempDir(), t.TempDir()}
	newTopic(t, r.topic+"-status", 1)
	_, _ = rand.Read(r.content) // it never fails
	if err := os.WriteFile(filepath.Join(r.from, fileName), r.content, 0o666); err != nil {
		t.Fatal(err)
	}
	return r
}

// end returns the command line of up or down. Its state is in the default directory for its topic and its directory,
// which each version must find.
func (r route) end(t *testing.T, v version, args ...string) program {
	t.Helper()
	return v.transfer(t, args...).with("XDG_STATE_HOME="+r.states, "FLYBALL_TOPIC="+r.topic,
		"FLYBALL_KAFKA_BROKERS="+broker(t), "FLYBALL_INTERVAL=300ms", "FLYBALL_STOP_TIMEOUT="+patience.String())
}

func (r route) up(t *testing.T, v version, flags ...string) program {
	t.Helper()
	return r.end(t, v, append([]string{"up", "-dir", r.from, "-settle", "0"}, flags...)...)
}

func (r route) down(t *testing.T, v version, flags ...string) program {
	t.Helper()
	return r.end(t, v, append([]string{"down", "-dir", r.to}, flags...)...)
}

// downToBucket returns the command line of a receiver that writes to the object store at a URL.
func (r route) downToBucket(t *testing.T, v version, url, bucket string, flags ...string) program {
	t.Helper()
	return r.down(t, v, append(flags, "-bucket", bucket)...).with("FLYBALL_STORE_ENDPOINT="+url,
		"FLYBALL_STORE_ACCESS_KEY=flyball", "FLYBALL_STORE_SECRET_KEY=env:SECRET", "SECRET=flyball-secret")
}

// A chunk has fields of the header flyball-chunk.
type chunk struct {
	Version      uint64
	Index, Count int
	Offset       int64
}

// chunks returns the committed chunks of the topic.
func (r route) chunks(t *testing.T) (all []chunk) {
	t.Helper()
	for _, record := range consume(t, r.topic, "committed") {
		var c chunk
		if err := json.Unmarshal([]byte(record.Headers["flyball-chunk"]), &c); err != nil {
			t.Fatalf("%v: %v", record, err)
		}
		all = append(all, c)
	}
	return all
}

// unfinished returns the file that a receiver has under way, or nil.
func (r route) unfinished() os.FileInfo {
	files, _ := filepath.Glob(filepath.Join(r.to, ".flyball", "*", "*"))
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
			return info
		}
	}
	return nil
}

// chunkSize is that of flyball-transfer.
const chunkSize = 512 << 10

// TestMiddleOfFile stops the sender of an earlier release in the middle of a file, and kills its receiver there.
// Today's programs must send and receive the rest, and only that.
func TestMiddleOfFile(t *testing.T) {
	eachLiveRelease(t, func(t *testing.T, release version) {
		r, proxy := newRoute(t, 40<<20+123), newBrokerProxy(t) // far more than a sender buffers
		sent := stopSender(t, r, release, proxy)

		// The topic has only a part of the file, so the receiver cannot get further.
		p := r.down(t, release).start(t)
		p.await(t, "the first chunks", func() bool {
			info := r.unfinished()
			return info != nil && info.Size() == int64(sent)*chunkSize
		})
		// The first may have begun before these chunks, and the second is published when the third has a manifest.
		p.awaitCheckpoints(t, 3, receiverState(t, r))
		p.signal(t, syscall.SIGKILL)
		begun := r.unfinished()

		total := resumeSender(t, r, proxy, sent)
		address, file := port.Reserve(t), filepath.Join(r.to, fileName)
		p = r.down(t, today, "-http", address).start(t)
		p.await(t, "the file", func() bool { return exists(file) })
		var read float64
		p.await(t, "metrics of the rest", func() bool {
			read = measured(address, "flyball_task_records_in_total", `step="topic`)
			return read >= float64(total-sent)
		})
		p.terminate(t)
		if read != float64(total-sent) {
			t.Errorf("the receiver has read %.0f chunks, want the last %d of %d", read, total-sent, total)
		}
		if info, err := os.Stat(file); err != nil || !os.SameFile(info, begun) {
			t.Errorf("the receiver has not finished the file that was under way: %v", err)
		}
		if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, r.content) {
			t.Errorf("the received file differs: it has %d bytes of %d: %v", len(got), len(r.content), err)
		}
	})
}

// TestUnchangedFiles continues with the journal and the reports of an earlier release. Today's sender must not send
// the old file again, and today's receiver must replace it as its own.
func TestUnchangedFiles(t *testing.T) {
	eachLiveRelease(t, func(t *testing.T, release version) {
		r := newRoute(t, 100)
		received := filepath.Join(r.to, fileName)
		r.up(t, release, "-once").run(t)
		p := r.down(t, release).start(t)
		p.await(t, "the file", func() bool { return exists(received) })
		p.terminate(t)

		r.up(t, today, "-once").run(t)
		if chunks := r.chunks(t); len(chunks) != 1 {
			t.Errorf("the topic has the chunks %+v, want one", chunks)
		}
		if err := os.WriteFile(filepath.Join(r.from, fileName), []byte("changed"), 0o666); err != nil {
			t.Fatal(err)
		}
		r.up(t, today, "-once").run(t)
		r.down(t, today, "-once").run(t)
		if got, err := os.ReadFile(received); string(got) != "changed" {
			t.Errorf("the receiver has %q, %v; want the new version", got, err)
		}
		r.end(t, today, "status", "-check").run(t)
	})
}

// firstMarkers is the commit that has fixed the stored formats of markers.
const firstMarkers version = "e36464fb"

// TestHeldMarker leaves a marker waiting for a refused file. Today's receiver must store it after that file, and
// remember the other one, which a pipeline has taken away.
func TestHeldMarker(t *testing.T) {
	t.Parallel()
	r := newRoute(t, 100)
	received, taken, marker := filepath.Join(r.to, fileName), filepath.Join(r.to, "taken"), filepath.Join(r.to, "done")
	for _, file := range []string{filepath.Join(r.from, "taken"), filepath.Join(r.from, "done"), received} {
		if err := os.WriteFile(file, []byte("other"), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	r.up(t, firstMarkers, "-once", "-marker", "done").run(t)
	for _, v := range []version{firstMarkers, today} {
		p := r.down(t, v, "-once", "-drop").start(t)
		if p.code(t) != 1 || !strings.Contains(p.said(), `have not been stored: "`+fileName+`"`) || exists(marker) {
			t.Fatalf("the receiver of %q does not hold the marker:\n%s", v, p.said())
		}
	}

	if err := errors.Join(os.Remove(received), os.Remove(taken)); err != nil {
		t.Fatal(err)
	}
	r.up(t, today, "-once", "-marker", "done", "-again", fileName).run(t)
	r.down(t, today, "-once").run(t)
	if !exists(received) || !exists(marker) || exists(taken) {
		t.Errorf("the archive has %q, want the marker and %s", glob(t, filepath.Join(r.to, "*")), fileName)
	}
}

// receiverState returns the state directory that the receiver has made.
func receiverState(t *testing.T, r route) string {
	t.Helper()
	dirs, _ := filepath.Glob(filepath.Join(r.states, "flyball-transfer", "down-*"))
	if len(dirs) != 1 {
		t.Fatalf("the receiver has the state directories %v, want one", dirs)
	}
	return dirs[0]
}

// stopSender stops a sender while backpressure keeps it in the file. It returns the number of committed chunks.
func stopSender(t *testing.T, r route, release version, proxy *brokerProxy) int {
	t.Helper()
	address := port.Reserve(t)
	proxy.hold(func(q brokerRequest) bool { return q.key() == produceKey && len(q) > chunkSize })
	p := r.up(t, release, "-kafka-brokers", proxy.Address, "-interval", "5m", "-http", address).start(t)
	p.await(t, "the first chunk", proxy.isHolding)
	if err := p.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.await(t, "the final checkpoint", func() bool {
		return measured(address, "flyball_checkpoint_in_progress", "") > 0
	})
	proxy.release()
	p.succeed(t)

	var chunks []chunk
	poll(t, "the commit is visible", func() bool {
		chunks = r.chunks(t)
		return len(chunks) > 0
	})
	if len(chunks) >= chunks[0].Count {
		t.Fatalf("the sender has stopped after all %d chunks, want it in the middle", len(chunks))
	}
	t.Logf("the sender has stopped after %d of %d chunks", len(chunks), chunks[0].Count)
	return len(chunks)
}

// resumeSender lets today's sender go on after some chunks, and returns the number of all.
func resumeSender(t *testing.T, r route, proxy *brokerProxy, sent int) int {
	t.Helper()
	address, rest := port.Reserve(t), float64(len(r.content)-sent*chunkSize)
	p := r.up(t, today, "-kafka-brokers", proxy.Address, "-http", address).start(t)
	p.await(t, "the end of the file", func() bool {
		return measured(address, "flyball_step_events_total", `event="files"`) > 0
	})
	if got := measured(address, "flyball_step_events_total", `event="bytes"`); got != rest {
		t.Errorf("the sender has read %.0f bytes, want the last %.0f", got, rest)
	}
	// The metrics count chunks that are read but not yet sent, so wait for the topic before the stop.
	total := (len(r.content) + chunkSize - 1) / chunkSize
	p.await(t, "the last chunk", func() bool {
		return slices.ContainsFunc(r.chunks(t), func(c chunk) bool { return c.Index == total-1 })
	})
	p.terminate(t)

	chunks := r.chunks(t)
	for i, c := range chunks {
		if want := (chunk{chunks[0].Version, i, total, int64(i) * chunkSize}); c != want {
			t.Fatalf("record %d of the topic is chunk %+v, want %+v", i, c, want)
		}
	}
	return total
}

// TestOpenUpload kills the receiver of an earlier release while it has a multipart upload open. Today's build must
// complete an upload that a checkpoint has, and abort any other.
func TestOpenUpload(t *testing.T) {
	eachLiveRelease(t, func(t *testing.T, release version) {
		for _, c := range []struct {
			name                      string
			holds                     func(storeRequest) bool
			completes, aborts, starts int // requests of today's build for the open upload, and new uploads
		}{
			{"before the commit", func(q storeRequest) bool { return q.action == completeUpload }, 1, 0, 0},
			{"between parts", func(q storeRequest) bool { return q.part == "2" }, 0, 1, 1},
		} {
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				r, bucket, proxy := newRoute(t, 17<<20), newBucket(t), newStoreProxy(t) // two parts
				uploads := func() []string {
					return strings.Fields(client(t, "uploads", objectStore(t), bucket, fileName))
				}
				objects := func() string { return client(t, "objects", objectStore(t), bucket) }
				before := r.downToBucket(t, release, proxy.url, bucket)
				after := r.downToBucket(t, today, proxy.url, bucket)
				r.up(t, release, "-once").run(t)

				proxy.hold(c.holds)
				p := before.start(t)
				p.await(t, "the held request", proxy.isHolding)
				p.signal(t, syscall.SIGKILL)
				upload := proxy.held().upload
				proxy.drop()
				if open, visible := uploads(), objects(); len(open) != 1 || visible != "" {
					t.Fatalf("the bucket has the uploads %v and the objects %q, want one upload only", open, visible)
				}

				created := proxy.count(createUpload, "")
				p = after.start(t)
				p.await(t, "an object, and no upload", func() bool { return objects() != "" && len(uploads()) == 0 })
				p.terminate(t)
				if got, want := objects(), fmt.Sprintf("%s %x\n", fileName, sha256.Sum256(r.content)); got != want {
					t.Errorf("the bucket has %q, want %q", got, want)
				}
				completes, aborts := proxy.count(completeUpload, upload), proxy.count(abortUpload, upload)
				starts := proxy.count(createUpload, "") - created
				if completes < c.completes || aborts < c.aborts || starts != c.starts {
					t.Errorf("%d completions and %d aborts of the open upload, and %d new uploads; want %d, %d and %d",
						completes, aborts, starts, c.completes, c.aborts, c.starts)
				}
			})
		}
	})
}

// connectorSeries matches the events and measures of steps in an answer to /metrics.
var connectorSeries = regexp.MustCompile(`(?m)^(flyball_step_\w+)\{([^}]*)\} `)

// TestConnectorMetrics sends a file to a bucket. Both ends must have the events and measures of earlier releases. With
// -store it stores those of a release.
func TestConnectorMetrics(t *testing.T) {
	t.Parallel()
	r, bucket, up, down := newRoute(t, 1<<20), newBucket(t), port.Reserve(t), port.Reserve(t)
	sender := r.up(t, examined(), "-http", up).start(t)
	receiver := r.downToBucket(t, examined(), objectStore(t), bucket, "-http", down).start(t)
	receiver.await(t, "the object", func() bool { return client(t, "objects", objectStore(t), bucket) != "" })

	m, want := metrics{}, added(t, "connectors.txt")
	// A measure appears some time after the start of its step.
	eventually(func() bool {
		for _, s := range connectorSeries.FindAllStringSubmatch(scrape(up)+scrape(down), -1) {
			m[s[1]+" "+s[2]] = true
		}
		return !slices.ContainsFunc(want, func(row string) bool { return !m[row] })
	})
	sender.terminate(t)
	receiver.terminate(t)
	if *store != "" {
		storeTable(t, "connectors.txt", m.rows(), want)
		return
	}
	m.keep(t, want)
}
