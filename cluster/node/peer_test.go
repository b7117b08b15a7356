package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/link"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// watch opens a stream of the status of job x, and returns a function that reads it until a condition holds.
func (tc *testCluster) watch(through string) (await func(what string, ok func(*nodev1.Status) bool) *nodev1.Status) {
	q := &nodev1.WatchStatusRequest{Name: "x", PeriodNanos: int64(200 * time.Millisecond)}
	stream, err := tc.client(through).WatchStatus(tc.t.Context(), q)
	if err != nil {
		tc.t.Fatal(err)
	}
	tc.t.Cleanup(func() { _ = stream.Close() })
	return func(what string, ok func(*nodev1.Status) bool) *nodev1.Status {
		tc.t.Helper()
		for stream.Receive() {
			if m := stream.Msg().Status; ok(m) {
				return m
			}
		}
		tc.t.Fatalf("watching until the job %s: %v", what, stream.Err())
		return nil
	}
}

func hasRead(m *nodev1.Status) bool { return m.Stats != nil && m.Job.Figures.RecordsRead > 0 }

// TestStreamThroughAnotherNode reads the stream of a job's leader through another node, also when the leader stops.
func TestStreamThroughAnotherNode(t *testing.T) {
	long.Gate(t)
	simulate(t, testStreamThroughAnotherNode)
}

func testStreamThroughAnotherNode(t *testing.T) {
	tc := startCluster(t, "a", "b", "c")
	tc.run("a", "x")
	await := tc.watch("c")
	await("reads", hasRead)
	tc.stop("a")
	await("has another leader", func(m *nodev1.Status) bool { return hasRead(m) && m.Job.Lead != "a" })
	tc.finish("b", "x")
	if last := await("is over", func(m *nodev1.Status) bool { return isOver(m.Job) }); last.Job.Summary == "" {
		t.Errorf("got %v", last)
	}
}

// TestStreamEndsWithLink reads a stream between two nodes, which a buffered response could not be. It ends with their
// link, although its own connection still works.
func TestStreamEndsWithLink(t *testing.T) {
	long.Gate(t)
	simulate(t, testStreamEndsWithLink)
}

func testStreamEndsWithLink(t *testing.T) {
	var isCut atomic.Bool
	tc := startClusterWith(t, func(c *Config) {
		dial := c.Link.Dial
		c.Link.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if isCut.Load() {
				return nil, errors.New("no route")
			}
			return dial(ctx, network, address)
		}
	}, "a", "b")
	tc.run("a", "x")
	stream, err := tc.nodes["b"].apiOf("a").WatchStatus(t.Context(), &nodev1.WatchStatusRequest{Name: "x"})
	if err != nil || !stream.Receive() || !hasRead(stream.Msg().Status) {
		t.Fatalf("got %v, %v, %v", err, stream.Msg(), stream.Err())
	}
	defer stream.Close()

	isCut.Store(true)
	defer isCut.Store(false)
	tc.nodes["b"].network.Lose("a", errors.New("as the test says"))
	for i := 0; stream.Receive(); i++ {
		if i > 60 {
			t.Fatal("the stream outlasts its link")
		}
	}
	checkRefused(t, stream.Err(), connect.CodeUnavailable, `host "a"`)
}

// TestManyRequestsAtOnce sends more requests at once than a node accepts new connections.
func TestManyRequestsAtOnce(t *testing.T) { simulate(t, testManyRequestsAtOnce) }

func testManyRequestsAtOnce(t *testing.T) {
	tc := startCluster(t, "a", "b")
	var all sync.WaitGroup
	for range 200 {
		all.Go(func() {
			_, err := tc.nodes["a"].apiOf("b").CloseJob(t.Context(), &nodev1.CloseJobRequest{Name: "x"})
			if err != nil { // also if b takes a for a client
				t.Error(err)
			}
		})
	}
	all.Wait()
}

// serviceless is a connection on which a hello for the service apiService asks for one that no node has.
type serviceless struct{ net.Conn }

func (c serviceless) Write(b []byte) (int, error) {
	field := fmt.Sprintf("\x5a%c", len(apiService)) // Hello.service
	return c.Conn.Write([]byte(strings.Replace(string(b), field+apiService, field+strings.ToUpper(apiService), 1)))
}

// TestNodeWithoutService asks a leader that refuses connections for requests, as those of earlier releases do.
func TestNodeWithoutService(t *testing.T) { simulate(t, testNodeWithoutService) }

func testNodeWithoutService(t *testing.T) {
	tc := newCluster(t, "a", "b")
	tc.start("a", nil)
	b := tc.start("b", func(c *Config) {
		c.program = func() (string, error) { return "later", nil }
		c.Link.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := tc.dial(ctx, network, address)
			return serviceless{conn}, err
		}
	})
	tc.submit("a", "x", -1)
	tc.await("b has a link", func() (bool, any) {
		all := b.network.Peers()
		return slices.ContainsFunc(all, func(s link.State) bool { return s.Connected }), all
	})
	tc.savepoint("b", "x")
	tc.watch("b")("reads", hasRead)
	if status, text := call(t, tc.http, "GET http://"+tc.address("b")+"/jobs/x/", ""); status != http.StatusOK {
		t.Errorf("the page: got %d, %s", status, text)
	}
	tc.finish("b", "x")
	tc.awaitLog("a", "has no service", 1)
}
