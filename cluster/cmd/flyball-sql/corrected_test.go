package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/port"
)

// uncorrected has the state of a release that passed no order on.
var uncorrected = filepath.Join(root, "test/released/testdata/sql/85edd910/order.zip")

// TestCorrectedOrder resumes that state three times. Queries that can be rebuilt must end with the result of a new job,
// and the others with that of the release.
func TestCorrectedOrder(t *testing.T) {
	t.Parallel()
	u, fresh := unpack(t, uncorrected), newUser(t)
	script := read(t, u.dir, "job.sql")
	fresh.write("job.sql", script)
	fresh.writeHalves()
	released, corrected := read(t, u.dir, "result"), fresh.finish(1)

	plan := u.run(0, "plan job.sql -state state", "its result is corrected", "cannot be rebuilt")
	compareLines(t, "filled", found(`(?m)^ *(\w+)\S* +backfill\b`, plan), found(`(rebuilt_\w+)`, script))
	for _, flags := range []string{"-parallelism 1", "-parallelism 2 -drop-state"} {
		address := port.Reserve(t)
		p := u.start("run job.sql -state state -stop-timeout 3m -http " + address + " " + flags)
		p.await(func() string { // the job takes none before its start, nor as it restarts after the backfill
			if out, err := u.shell(program + " savepoint -http " + address).CombinedOutput(); err != nil {
				return fmt.Sprintln(err, string(out))
			}
			return ""
		})
		p.awaitPage(address + "/readyz") // the backfill has ended
		p.stop()
		compareLines(t, "warned", found(`goes on as before.*? step=(\w+)`, p.said()), found(`(former_\w+)`, script))
		compareLines(t, "steps", u.keptSteps(), read(t, strings.TrimSuffix(uncorrected, ".zip")+".steps"))
	}

	const rebuilt, others = `(?m)^(rebuilt_.*)`, `(?m)^((?:kept|former|behind)_.*)`
	result := u.finish(1)
	compareLines(t, "rebuilt", found(rebuilt, result), found(rebuilt, corrected))
	compareLines(t, "others", found(others, result), found(others, released))
	for name := range strings.FieldsSeq(found(`(?m)^(\w+_\w+)`, result)) {
		rows := `(?m)^(` + name + ` .*)`
		if isSame := found(rows, released) == found(rows, corrected); isSame != strings.HasPrefix(name, "kept_") {
			t.Errorf("%s: the release and a new job agree: %v", name, isSame)
		}
	}
}

// found returns the distinct matches of a pattern's group, as sorted lines.
func found(pattern, text string) string {
	var lines []string
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		lines = append(lines, match[1]+"\n")
	}
	slices.Sort(lines)
	return strings.Join(slices.Compact(lines), "")
}
