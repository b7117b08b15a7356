//go:build linux

package judge

import (
	"bytes"
	"context"
	"io"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster/command"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/port"
)

func execute(ctx context.Context, out io.Writer, args ...string) int {
	return command.Run(ctx, command.Options{
		Args: append([]string{"copy"}, args...), Stdout: out, Stderr: out, Env: func(string) string { return "" },
		Flows: []*dataflow.Flow{dataflow.Define("copy", dataflow.ExactlyOnce, copyLast)},
	})
}

// background runs a command until stop is called.
func background(t *testing.T, args ...string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		execute(ctx, t.Output(), args...)
	}()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return stop
}

// The slot outlasts a stop, and neither way to forget a flow leaves it behind.
func TestForgetDropsTheSlot(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, "CREATE TABLE large (id int PRIMARY KEY, name text); CREATE TABLE last (LIKE large)",
		"INSERT INTO large VALUES (1, 'one')")
	await := func(what string, holds func() bool) {
		for deadline := time.Now().Add(3 * time.Minute); !holds(); <-time.After(100 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("no %s", what)
			}
		}
	}
	run := func(wantSlots string, args ...string) {
		var out bytes.Buffer
		code := execute(t.Context(), &out, args...)
		const query = "SELECT count(*) FROM pg_replication_slots WHERE database = current_database()"
		if slots := db.Value(query); code != 0 || slots != wantSlots {
			t.Fatalf("%s has ended with %d, and left %s slots:\n%s", strings.Join(args, " "), code, slots, &out)
		}
	}
	hasRow := func() bool { return db.Value("DELETE FROM last RETURNING id") != "" }
	flags := []string{"-url", db.URL, "-last", "1", "-interval", "100ms"}

	local := append([]string{"-state", t.TempDir()}, flags...)
	stop := background(t, local...)
	await("row", hasRow)
	stop()
	run("1", append([]string{"plan"}, local...)...)
	var out bytes.Buffer
	elsewhere := []string{"forget", "-yes", "-state", local[1], "-url", pgtest.New(t).URL}
	code := execute(t.Context(), &out, elsewhere...)
	if code == 0 || !strings.Contains(out.String(), path.Base(db.URL)) {
		t.Errorf("forget in another database has ended with %d:\n%s", code, &out)
	}
	run("0", append([]string{"forget", "-yes"}, local...)...)
	if left, _ := filepath.Glob(filepath.Join(local[1], "history*")); left != nil {
		t.Errorf("forget has left %s", left)
	}

	stop = background(t, local...) // it starts anew
	await("row", hasRow)
	stop()
	run("0", append([]string{"forget", "-yes"}, local...)...)

	address := port.Reserve(t)
	background(t, "node", "-name", "a", "-listen", address, "-data", t.TempDir())
	await("job", func() bool {
		return execute(t.Context(), t.Output(), append([]string{"submit", "-to", address, "-apply", "copy"},
			flags...)...) == 0
	})
	await("row", hasRow)
	run("1", "cancel", "-to", address, "copy")
	run("0", "cancel", "-to", address, "-forget", "-yes", "copy")
}
