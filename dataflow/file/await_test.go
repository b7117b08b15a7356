package file

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestFollowSaysWhatItAwaits reports a path without files, and then a file without a record.
func TestFollowSaysWhatItAwaits(t *testing.T) {
	for _, name := range []string{"app.log", "*.log", ""} {
		dir := t.TempDir()
		s := following(filepath.Join(dir, name))
		var log strings.Builder
		awaited := ""
		s.Start(t.Context(), operator.Site{
			Log: slog.New(slog.NewTextHandler(&log, nil)),
			Idle: func(what string) func() {
				awaited += what
				return func() { awaited = "" }
			},
		})

		splitsOf(t, s, 0)
		splitsOf(t, s, 0)
		if !strings.HasPrefix(awaited, "a file") || strings.Count(awaited, s.path) != 1 {
			t.Errorf("%q without a file: waits for %q", name, awaited)
		}
		appendTo(t, filepath.Join(dir, "app.log"), "a")
		splitsOf(t, s, 0)
		if !strings.HasPrefix(awaited, "a first record") {
			t.Errorf("%q without a line end: waits for %q", name, awaited)
		}
		appendTo(t, filepath.Join(dir, "app.log"), "\n")
		splitsOf(t, s, 1)
		if awaited != "" || strings.Count(log.String(), s.path) != 1 ||
			!strings.Contains(log.String(), "the input counts as empty") {
			t.Errorf("%q with a record: waits for %q, and has logged %q", name, awaited, &log)
		}
	}
}
