//go:build servers && linux

package released

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/port"
	testprogram "github.com/flyball-stream/flyball/test/kit/program"
)

// firstServices is the commit that has fixed the stored formats of the connectors for services.
const firstServices version = "b36dc390"

// services returns the command line of testdata/servers/services, built with the version.
func (v version) services(t *testing.T, args ...string) program {
	t.Helper()
	return v.withServers(t, "services", []string{"dataflow/objects", "dataflow/parquet", "dataflow/postgres"}, args...)
}

// withServers returns the command line of a program in testdata/servers, built with the version of some connectors.
func (v version) withServers(t *testing.T, name string, connectors []string, args ...string) program {
	t.Helper()
	source, dir := v.source(t), filepath.Join(v.cache(t), name)
	module, file := filepath.Join(dir, "module"), filepath.Join(dir, name)
	once(t, dir, func() error {
		err := newModule(module, "servers/"+name, source, connectors...)
		if err == nil {
			_, err = output(module, "go", "build", "-mod=mod", "-buildvcs=false", testprogram.Tags(), "-ldflags=-w",
				"-o", file, ".")
		}
		return err
	})
	return program{path: file, args: args}.with("AWS_ACCESS_KEY_ID=flyball", "AWS_SECRET_ACCESS_KEY=flyball-secret")
}

// A receiver has the body of each idempotency key, also of the requests that it has refused.
type receiver struct {
	bodies             sync.Map
	isAway, hasRefused atomic.Bool
	accepted           atomic.Int64
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, err := io.ReadAll(q.Body)
	if err != nil {
		return
	}
	r.bodies.Store(q.Header.Get("Idempotency-Key"), string(body))
	if r.isAway.Load() {
		r.hasRefused.Store(true)
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	r.accepted.Add(1)
}

func numbered(id int) string { return fmt.Sprintf(`{"ID":%d,"N":%d}`, id, 10*id) }

// sendWebhook repeats a request until it is accepted.
func (r *process) sendWebhook(t *testing.T, address string, id int) {
	t.Helper()
	r.await(t, "it accepts a webhook", func() bool {
		q, _ := http.NewRequestWithContext(t.Context(), "POST", "http://"+address, strings.NewReader(numbered(id)))
		q.Header.Set("Idempotency-Key", fmt.Sprint(id))
		answer, err := http.DefaultClient.Do(q)
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusAccepted
	})
}

// The earlier build is killed with a position in a slot and in a bucket, the ID of a webhook, an open object, and full
// outboxes.
func TestServices(t *testing.T) { eachOf(t, testServices, firstServices, seventhRelease) }

func testServices(t *testing.T, earlier version) {
	url, hooks := pgserver.Database(t), port.Reserve(t)
	pgserver.SQL(t, url, "CREATE TABLE received (id int8 PRIMARY KEY, n int8)",
		"CREATE TABLE copied (LIKE received INCLUDING ALL)", "CREATE TABLE archived (LIKE received)")
	rows := func(table string) string { return pgserver.SQL(t, url, "TABLE "+table+" ORDER BY id") }
	var posts receiver
	server := httptest.NewServer(&posts)
	defer server.Close()
	args := []string{
		"-interval", "100ms", "-parallelism", "1", "-postgres-url", url, "-hooks-address", hooks,
		"-store-endpoint", objectStore(t), "-bucket", newBucket(t), "-out-url", server.URL,
	}
	forth := append([]string{"-flow", "forth", "-state", t.TempDir()}, args...)
	back := append([]string{"-flow", "back", "-state", t.TempDir()}, args...)

	p, reader := earlier.services(t, forth...).start(t), earlier.services(t, back...).start(t)
	p.sendWebhook(t, hooks, 1)
	reader.await(t, "it has read its first object", func() bool { return rows("archived") != "" })
	posts.isAway.Store(true)
	pgserver.SQL(t, url, "INSERT INTO received VALUES (2, 20)")
	p.await(t, "it posts", posts.hasRefused.Load)
	for _, r := range []*process{p, reader} {
		r.signal(t, syscall.SIGKILL)
		r.code(t)
	}
	pgserver.SQL(t, url, "INSERT INTO received VALUES (3, 30)")

	posts.isAway.Store(false)
	p, reader = today.services(t, forth...).start(t), today.services(t, back...).start(t)
	p.sendWebhook(t, hooks, 1)
	p.sendWebhook(t, hooks, 4)
	reader.await(t, "it has read all objects", func() bool { return strings.Count(rows("archived"), "|") >= 4 })
	p.terminate(t)
	reader.terminate(t)

	for _, table := range []string{"received", "copied", "archived"} {
		if got, want := rows(table), "1|10\n2|20\n3|30\n4|40"; got != want {
			t.Errorf("table %s has %q, want %q", table, got, want)
		}
	}
	var got []string
	for _, body := range posts.bodies.Range {
		got = append(got, body.(string))
	}
	slices.Sort(got)
	want := []string{numbered(1), numbered(2), numbered(3), numbered(4)}
	if !slices.Equal(got, want) || posts.accepted.Load() < 4 {
		t.Errorf("%d requests were accepted, and their keys have %q, want %q", posts.accepted.Load(), got, want)
	}
}
