//go:build system

package released

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/port"
)

// queuedNumbers is how many numbers the broker of the flow queued has. It delivers each of them twice.
const queuedNumbers = 500

// emptyQueue resumes the flow queued, and drains it when it has acknowledged all messages. It must have dropped the
// repeats, and published each sum under one ID.
func emptyQueue(t *testing.T, parallelism string) {
	t.Helper()
	address, dir := port.Reserve(t), filepath.Join(place, "queued")
	p := flow("queued", "-parallelism", parallelism, "-http", address).start(t)
	p.await(t, "all messages are acknowledged", func() bool {
		text, _ := os.ReadFile(filepath.Join(dir, "acknowledged"))
		return string(text) == strconv.Itoa(2*queuedNumbers)
	})
	sixth("stop", "-drain", "-http", address).run(t)
	p.succeed(t)

	var got, want []string
	for n := range queuedNumbers {
		want = append(want, strconv.Itoa(n*(n+1)/2))
	}
	for _, file := range glob(t, filepath.Join(dir, "out", "*")) {
		body, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, string(body))
	}
	slices.Sort(got)
	slices.Sort(want)
	report(t, "missing", without(want, got))
	report(t, "too many", without(got, want))
}
