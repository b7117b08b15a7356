//go:build servers && linux

package released

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// firstTrail is the commit that has fixed the stored formats of dated prefixes, arrays of JSON and routed requests.
const firstTrail version = "7193d962"

// The earlier build is killed with a closed period, a position within an array, and routed batches in its outbox.
func TestTrail(t *testing.T) {
	t.Parallel()
	var posts receiver
	mux := http.NewServeMux()
	mux.Handle("PUT /events", &posts)
	server := httptest.NewServer(mux)
	defer server.Close()
	received := func() (all []int) {
		for _, body := range posts.bodies.Range {
			for line := range strings.FieldsSeq(body.(string)) {
				n, _ := strconv.Atoi(line) // no event is 0
				all = append(all, n)
			}
		}
		return slices.Sorted(slices.Values(all))
	}

	bucket, state := newBucket(t), t.TempDir()
	var want []int
	put := func(day, events int) {
		for range events {
			want = append(want, len(want)+1)
		}
		text, _ := json.Marshal(map[string][]int{"Records": want[len(want)-events:]})
		client(t, "put", objectStore(t), bucket, fmt.Sprintf("2020/01/%02d/log.json", day), string(text))
	}
	trail := func(v version, command string) program {
		return v.withServers(t, "trail", []string{"dataflow/objects"}, command, "-state", state, "-interval", "100ms",
			"-store-endpoint", objectStore(t), "-bucket", bucket, "-out-url", server.URL)
	}

	put(1, 2)
	put(3, 2)
	p := trail(firstTrail, "run").start(t)
	p.await(t, "it has posted two days", func() bool { return len(received()) == len(want) })
	p.awaitCheckpoints(t, 5, state)
	posts.isAway.Store(true)
	put(4, 2000)
	p.await(t, "it posts", posts.hasRefused.Load)
	p.signal(t, syscall.SIGKILL)
	if plan := trail(today, "plan").run(t); !strings.Contains(plan, ", note ") {
		t.Errorf("the checkpoint has no note:\n%s", plan)
	}

	put(5, 2)
	posts.isAway.Store(false)
	p = trail(today, "run").start(t)
	p.await(t, "it has posted all days", func() bool { return len(received()) >= len(want) })
	p.terminate(t)
	if got := received(); !slices.Equal(got, want) || posts.accepted.Load() < int64(len(want)/100) {
		t.Errorf("%d requests were accepted; their keys have %d events, want 1 to %d once: %.500s",
			posts.accepted.Load(), len(got), len(want), fmt.Sprint(got))
	}
}
