package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/nats"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// The connector's own tests have Debian's server. These have the current one, which this module embeds.

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func currentServer(t *testing.T) (nats.Server, jetstream.JetStream) {
	s, err := startServer(t.TempDir())
	check(t, err)
	t.Cleanup(s.Shutdown)
	conn, err := client.Connect(s.ClientURL())
	check(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(time.Minute))
	check(t, err)
	return nats.Server{URL: []string{s.ClientURL()}}, js
}

// runFlow runs a flow until a condition holds, and stops it.
func runFlow(t *testing.T, state string, build func(*dataflow.Graph), isDone func() (bool, any)) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
	job, err := cluster.Start(ctx, flow, nil, cluster.Config{State: state, Interval: 200 * time.Millisecond})
	check(t, err)
	err = wait.Until(nil, func() (bool, any) {
		check(t, job.Status().Err)
		return isDone()
	})
	stop()
	check(t, job.Wait())
	check(t, err)
}

// TestFiltersAndSink copies two of three subjects to another stream, in two runs.
func TestFiltersAndSink(t *testing.T) {
	t.Parallel()
	server, js := currentServer(t)
	_, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "IN", Subjects: []string{"in.>"}})
	check(t, err)
	out, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "OUT", Subjects: []string{"out"}})
	check(t, err)

	state := t.TempDir()
	var want, got []string
	for run := range 2 {
		for n := 300 * run; n < 300*(run+1); n++ {
			_, err := js.Publish(t.Context(), fmt.Sprintf("in.%d.%d", n%3, n%10), []byte(strconv.Itoa(n)))
			check(t, err)
			if n%3 != 2 {
				want = append(want, strconv.Itoa(n))
			}
		}
		runFlow(t, state, func(g *dataflow.Graph) {
			in := nats.ReadJSON[int](g, "in", server.Stream("IN", "in.0.*", "in.1.>"))
			bodies := dataflow.Map(in, "body", func(m nats.Message[int]) int { return m.Body })
			queue.WriteJSON(bodies, "out", server.Subject("out"))
		}, func() (bool, any) {
			info, err := out.Info(t.Context())
			check(t, err)
			return int(info.State.Msgs) >= len(want), info.State.Msgs
		})
	}

	info, err := out.Info(t.Context())
	check(t, err)
	for sequence := range info.State.LastSeq {
		m, err := out.GetMsg(t.Context(), sequence+1)
		check(t, err)
		got = append(got, string(m.Data))
		if m.Header.Get(jetstream.MsgIDHeader) == "" {
			t.Fatalf("the message %s has no ID", m.Data)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestBucket changes a bucket between two runs, and removes the marker of one deletion.
func TestBucket(t *testing.T) {
	t.Parallel()
	server, js := currentServer(t)
	kv, err := js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "limits"})
	check(t, err)
	put := func(key, value string) {
		_, err := kv.PutString(t.Context(), key, value)
		check(t, err)
	}

	var mu sync.Mutex
	state, rows := t.TempDir(), map[string]int{}
	awaitRows := func(want map[string]int) {
		runFlow(t, state, func(g *dataflow.Graph) {
			updates := nats.ReadTableJSON[int](g, "limits", server.Bucket("limits")).Updates()
			dataflow.Filter(updates, "see", func(u dataflow.Update[string, int]) bool {
				mu.Lock()
				defer mu.Unlock()
				rows[u.Key] = u.After
				if u.Kind == dataflow.Deleted {
					delete(rows, u.Key)
				}
				return false
			})
		}, func() (bool, any) {
			mu.Lock()
			defer mu.Unlock()
			return maps.Equal(rows, want), fmt.Sprint(rows)
		})
	}
	put("a", "1")
	put("b", "2")
	put("c", "3")
	awaitRows(map[string]int{"a": 1, "b": 2, "c": 3})

	check(t, kv.Delete(t.Context(), "b"))
	check(t, kv.PurgeDeletes(t.Context(), jetstream.DeleteMarkersOlderThan(-1)))
	check(t, kv.Delete(t.Context(), "c"))
	put("a", "4")
	put("d", "5")
	awaitRows(map[string]int{"a": 4, "d": 5})
}
