package command

import (
	"bytes"
	"context"
	"fmt"
	"go/version"
	"io"
	"log"
	"log/slog"
	"os"

	"github.com/flyball-stream/flyball/cluster/internal/runner"
)

// printf prints a message.
func (a *app) printf(format string, args ...any) {
	a.printMessage(slog.LevelInfo, fmt.Sprintf(format, args...))
}

// warn prints warnings.
func (a *app) warn(texts ...string) {
	for _, text := range texts {
		a.printMessage(slog.LevelWarn, text)
	}
}

// tell prints a message of a run. With -quiet it prints only results, before which the progress line ends.
func (a *app) tell(m runner.Message) {
	if m.IsResult {
		a.out.show("")
	} else if a.settings.Quiet {
		return
	}
	a.printMessage(m.Level, m.Text, m.Attrs...)
}

// printMessage prints one or more lines to standard error. Only a JSON record has the attributes.
func (a *app) printMessage(level slog.Level, text string, attrs ...any) {
	if level == slog.LevelWarn && !a.out.json {
		text = "warning: " + text
	}
	_, _ = a.out.Write(entry(a.out.json, level, text, attrs...))
}

// entry returns a message as a line of text or, for programs that collect logs, as a JSON record.
func entry(asJSON bool, level slog.Level, text string, attrs ...any) []byte {
	if !asJSON {
		return []byte(text + "\n")
	}
	var b bytes.Buffer
	newLogger(&b, "debug", "json").Log(context.Background(), level, text, attrs...)
	return b.Bytes()
}

// newLogger returns a logger for valid values of the flags -log-level and -log-format.
func newLogger(w io.Writer, level, format string) *slog.Logger {
	var minimum slog.Level
	_ = minimum.UnmarshalText([]byte(level)) // the flag accepts only names of levels
	o := &slog.HandlerOptions{Level: minimum}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(w, o))
	}
	return slog.New(slog.NewTextHandler(w, o))
}

// logAsJSON turns the program's own entries of packages slog and log into JSON records, unless it has chosen another
// handler or destination. They bypass the console, which would lose those of [log.Fatal].
func logAsJSON() {
	own := slog.Default()
	if fmt.Sprintf("%T", own.Handler()) != "*slog.defaultHandler" || log.Writer() != os.Stderr {
		return
	}
	level := slog.SetLogLoggerLevel(slog.LevelInfo) // from here on it is the level of package log's entries
	slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stderr, &slog.HandlerOptions{Level: level})))
}

// safeGo is the first release of Go 1.27 whose HTTP server a client cannot crash with one connection (CVE-2026-97032).
const safeGo = "go1.27.2"

// goVersionWarning returns a warning if a program was built with an earlier version of Go, and "" otherwise. The
// warning is for nodes: their HTTP server accepts connections from all clients, also from those without a
// certificate.
func goVersionWarning(built string) string {
	if !version.IsValid(built) || version.Compare(built, safeGo) >= 0 {
		return ""
	}
	return fmt.Sprintf("this program was built with %s: anyone who reaches its port can crash it (CVE-2026-97032); "+
		"build it with %s or later (GOTOOLCHAIN=%[2]s)", built, safeGo)
}
