//go:build system

package released

import (
	"bufio"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/test/kit/port"
)

// storeWithheld kills the flow withheld when a checkpoint has all its records, and their watermark is held back.
func storeWithheld(t *testing.T) {
	prepare(t, "withheld")
	p := flow("withheld", "-interval", "250ms", "-parallelism", "2").start(t)
	p.await(t, "a withheld watermark", func() bool {
		return hasSplit("withheld", func(s snapshot.SplitOffset) bool {
			return s.Withheld == int64(599*time.Second) && s.Watermark < 0
		})
	})
	p.signal(t, syscall.SIGKILL)
}

// TestWithheld resumes a flow that gets no more records, so that only the stored watermark can end its windows. Each
// kind of watcher must see their results.
func TestWithheld(t *testing.T) {
	parallel(t)
	all := map[string]int{}
	for second := range 9 * 60 {
		all[fmt.Sprint(second/60)] += second
	}
	one := map[string]int{"1": all["1"]}

	eachRelease(t, "withheld-kill", func(t *testing.T, archive string) {
		occupy(t, "withheld")
		unpack(t, archive, "withheld")
		address := port.Reserve(t)
		p := flow("withheld", "-parallelism", "3", "-http", address).start(t)
		p.await(t, "the last window", func() bool { return succeeds(address, "/tables/minutes/8") })
		for _, prefix := range []string{"", "/jobs/withheld"} {
			for path, want := range map[string]map[string]int{
				"/watch/minutes": all, "/watch/minutes?once": all,
				"/watch/minutes/1": one, "/watch/minutes/1?once": one, "/watch/minutes?key=1&once": one,
			} {
				if got := watched(t, address, prefix+path); !maps.Equal(got, want) {
					t.Errorf("GET %s%s: got %v, want %v", prefix, path, got, want)
				}
			}
		}
		p.signal(t, syscall.SIGKILL)

		unpack(t, archive, "withheld")
		got := seventh("watch", stateOf("withheld"), fmt.Sprint(latestCheckpoint(stateOf("withheld")))).run(t)
		if want := fmt.Sprintf("Watch %v\nWatchKey %v\nWatchTable %[1]v\n", all, one); got != want {
			t.Errorf("the service prints\n%swant\n%s", got, want)
		}
	})
}

// watched returns the rows in a stream of server-sent events, up to its first commit. With the parameter once, it reads
// the stream to its end.
func watched(t *testing.T, address, path string) (rows map[string]int) {
	t.Helper()
	r, err := (&http.Client{Timeout: patience}).Get("http://" + address + path)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if kind := r.Header.Get("Content-Type"); !strings.HasPrefix(kind, "text/event-stream") {
		t.Fatalf("GET %s: got %s with %s, want events", path, r.Status, kind)
	}
	var event tableEvent
	events := bufio.NewScanner(r.Body)
	for (event.Commit == nil || strings.HasSuffix(path, "once")) && events.Scan() {
		if data, ok := strings.CutPrefix(events.Text(), "data: "); ok {
			event = tableEvent{}
			if err := json.Unmarshal([]byte(data), &event); err != nil {
				t.Fatalf("GET %s: %v: %s", path, err, data)
			}
			if event.Start {
				rows = map[string]int{}
			} else if rows == nil {
				t.Fatalf("GET %s: the first event is no start: %s", path, data)
			}
			for _, c := range event.Changes {
				rows[c.Key] = c.Row
			}
		}
	}
	if event.Commit == nil || events.Err() != nil {
		t.Fatalf("GET %s: the stream has not ended with a commit: %v", path, events.Err())
	}
	return rows
}
