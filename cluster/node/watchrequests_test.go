package node

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

func TestWatchRequests(t *testing.T) {
	long.Gate(t)
	simulate(t, testWatchRequests)
}

func testWatchRequests(t *testing.T) {
	tc := startCluster(t, "a", "b")
	check := func(path string, want int, words string) {
		t.Helper()
		for _, name := range tc.names {
			tc.await("GET "+path, func() (bool, any) {
				code, text := call(t, tc.http, "GET http://"+tc.address(name)+path+"?once", "")
				return code == want && strings.Contains(text, words), []any{code, text}
			})
		}
	}
	submit := func(name string) {
		if _, err := tc.trySubmit("a", name, "serve", -1); err != nil {
			t.Fatal(err)
		}
	}
	tc.submit("a", "other", -1)
	submit("x")
	check("/watch/latest/7", 200, `{"start":true,"changes":[{"key":"7","row":`)
	check("/watch/latest/10", 200, `{"start":true,"changes":[],"commit":`)
	check("/watch/latest", 403, "is not listable")
	check("/watch/latest/seven", 400, "is no key of type int64")
	check("/watch/rows/7", 404, `no running job serves a table "rows"`)
	check("/jobs/x/watch/rows/7", 404, "serves latest")
	check("/jobs/z/watch/latest/7", 404, `no job "z"`)

	submit("y")
	check("/watch/latest/7", 400, "the jobs x, y serve")
	check("/jobs/y/watch/latest/7", 200, `"commit":`)
	tc.mustEnd("a", "y", nodev1.StopJobRequest_HOW_UNSPECIFIED)
	check("/jobs/y/watch/latest/7", 503, "does not run")
}

// A stream through another node outlasts the deadline of its request, and ends with a reason when the leader is lost.
func TestWatchLosesLeader(t *testing.T) {
	long.Gate(t)
	simulate(t, testWatchLosesLeader)
}

func testWatchLosesLeader(t *testing.T) {
	names := []string{"a", "b", "c"}
	tc := startCluster(t, names...)
	tc.interval = 500 * time.Millisecond
	job, err := tc.trySubmit("a", "x", "serve", -1)
	if err != nil {
		t.Fatal(err)
	}
	other := names[slices.IndexFunc(names, func(name string) bool { return name != job.Lead })]
	var latest uint64
	follow := func(d time.Duration, then func()) error {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		stream, err := tc.client(other).WatchTable(ctx, &nodev1.WatchTableRequest{Table: "latest", Key: new("3")})
		if err != nil {
			return err
		}
		for began := time.Now(); stream.Receive(); {
			for _, u := range stream.Msg().Updates {
				if u.Commit < latest {
					t.Errorf("commit %d follows %d", u.Commit, latest)
				}
				latest = u.Commit
			}
			if time.Since(began) > d {
				if then == nil {
					return nil
				}
				then()
				then, d = nil, time.Hour
			}
		}
		return stream.Err()
	}

	hasStopped := false
	err = follow(20*time.Second, func() { tc.stop(job.Lead); hasStopped = true })
	if !hasStopped || connect.CodeOf(err) != connect.CodeUnavailable {
		t.Fatalf("the stream ends with %v; the leader has stopped: %v", err, hasStopped)
	}
	before := latest
	tc.await("a stream from the next leader", func() (bool, any) {
		err := follow(time.Second, nil)
		return err == nil && latest > before, err
	})
}
