//go:build system

package released

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/test/kit/port"
)

var (
	// overwrittenLog has had overwrittenTexts, one after the other. The last begins like the first.
	overwrittenLog   = filepath.Join(place, "follow", "in", "overwritten.log")
	overwrittenTexts = []string{lines("first", 30), lines("second", 20), lines("first", 1) + lines("third", 10)}
	// syncedLog was replaced by a longer copy, as rsync does it.
	syncedLog   = filepath.Join(place, "follow", "in", "synced.log")
	syncedTexts = []string{lines("synced", 30), lines("longer", 10)}
)

// copied returns the sorted lines that the flow follow has read.
func copied(t *testing.T) (all []string) {
	t.Helper()
	for _, line := range written(t, "follow", func(path string) bool { return strings.Contains(path, "copy-") }) {
		_, text, _ := strings.Cut(line, " ")
		all = append(all, text+"\n")
	}
	return all
}

// storeReplaced kills the flow follow when it has read files that were written over and replaced.
func storeReplaced(t *testing.T) {
	prepare(t, "follow")
	if err := os.Mkdir(filepath.Dir(syncedLog), 0o777); err != nil {
		t.Fatal(err)
	}
	write(t, syncedLog, os.O_CREATE, syncedTexts[0])
	p, n := flow("follow", "-interval", "250ms", "-parallelism", "2").start(t), 0
	await := func(text string) {
		n += strings.Count(text, "\n")
		p.await(t, "the new lines", func() bool { return len(copied(t)) >= n })
	}
	await(syncedTexts[0])
	for _, text := range overwrittenTexts {
		write(t, overwrittenLog, os.O_CREATE|os.O_TRUNC, text)
		await(text)
	}
	longer := filepath.Join(place, "follow", "longer")
	write(t, longer, os.O_CREATE, strings.Join(syncedTexts, ""))
	if err := os.Rename(longer, syncedLog); err != nil {
		t.Fatal(err)
	}
	await(syncedTexts[1])
	p.signal(t, syscall.SIGKILL)

	if !hasSplit("follow", func(s snapshot.SplitOffset) bool {
		var piece struct{ Round int }
		return json.Unmarshal(s.Payload, &piece) == nil && piece.Round == 2 && strings.HasSuffix(s.ID, "-2")
	}) {
		t.Fatal("the checkpoint has no position in the third text of the file")
	}
}

// TestReplacedFiles resumes a flow that has several positions for each of its files. It must go on at the latest ones.
func TestReplacedFiles(t *testing.T) {
	parallel(t)
	eachRelease(t, "replaced-kill", func(t *testing.T, archive string) {
		occupy(t, "follow")
		unpack(t, archive, "follow")
		more := []string{lines("more", 10), lines("again", 10)}
		write(t, overwrittenLog, os.O_APPEND, more[0])
		write(t, syncedLog, os.O_APPEND, more[1])
		want := slices.Sorted(strings.Lines(strings.Join(slices.Concat(overwrittenTexts, syncedTexts, more), "")))

		address := port.Reserve(t)
		p := flow("follow", "-interval", "300ms", "-http", address).start(t)
		p.await(t, "all lines are copied", func() bool { return len(without(want, copied(t))) == 0 })
		flows("stop", "-drain", "-http", address).run(t)
		p.succeed(t)
		report(t, "too many", without(copied(t), want))
	})
}
