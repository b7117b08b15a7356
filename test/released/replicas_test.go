//go:build servers && linux

package released

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// firstReplicas is the commit that has fixed the stored formats of checkpoints in PostgreSQL, leases and unsent POSTs.
const firstReplicas version = "1e53ad9e"

// The earlier build leads, and is killed with commits in its log and a backlog of POSTs. Today's stands by.
func TestReplicas(t *testing.T) { eachOf(t, testReplicas, firstReplicas, seventhRelease) }

func testReplicas(t *testing.T, earlier version) {
	url := pgserver.Database(t)
	pgserver.SQL(t, url, "CREATE TABLE events (id int8 PRIMARY KEY, n int8)",
		"CREATE TABLE total (LIKE events INCLUDING ALL)")
	var posts receiver
	posts.isAway.Store(true)
	server := httptest.NewServer(&posts)
	defer server.Close()
	start := func(v version) *process {
		return v.withServers(t, "replicas", []string{"dataflow/postgres"}, "-copies-url", url, "-standby",
			"-interval", "1h", "-latency", "50ms", "-postgres-url", url, "-out-url", server.URL).
			with("TMPDIR=" + t.TempDir()).start(t)
	}
	var want []string
	insert := func(p *process, id int) {
		pgserver.SQL(t, url, fmt.Sprintf("INSERT INTO events VALUES (%d, 10 * %[1]d)", id))
		want = append(want, numbered(id))
		p.await(t, "the total is current", func() bool {
			return pgserver.SQL(t, url, "SELECT n = (SELECT sum(n) FROM events) FROM total") == "t"
		})
	}

	old := start(earlier)
	for id := range 6 {
		insert(old, 1+id)
	}
	old.await(t, "it posts", posts.hasRefused.Load)
	next := start(today)
	next.await(t, "it knows the leader", func() bool { return strings.Contains(next.said(), "standing by: replica") })
	if pgserver.SQL(t, url, "SELECT count(*) > 1 FROM flyball_blobs WHERE name LIKE 'log/%'") != "t" {
		t.Fatal("the log has no commit")
	}
	const doubts = "SELECT count(*) FROM flyball_blobs WHERE name LIKE 'doubts/%'"
	if earlier != firstReplicas && pgserver.SQL(t, url, doubts) == "0" {
		t.Fatal("the store has no note of a possible loss")
	}
	old.signal(t, syscall.SIGKILL)
	old.code(t)

	posts.isAway.Store(false)
	insert(next, 7)
	next.await(t, "it has posted all", func() bool { return posts.accepted.Load() >= 7 })
	next.terminate(t)
	var got []string
	for _, body := range posts.bodies.Range {
		got = append(got, body.(string))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("the idempotency keys have %q, want %q", got, want)
	}
}
