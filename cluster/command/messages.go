package command

import (
	"bytes"
	"context"
	"fmt"
	"go/version"
	"io"
	"log/slog"
)

// printf prints a message.
func (a *app) printf(format string, args ...any) {
	a.printMessage(slog.LevelInfo, fmt.Sprintf(format, args...))
}

// warn prints warnings.
func (a *app) warn(texts ...string) {
	for _, text := range texts {
		if !a.out.json {
			text = "warning: " + text
		}
		a.printMessage(slog.LevelWarn, text)
	}
}

// printMessage prints one or more lines to standard error.
func (a *app) printMessage(level slog.Level, text string) {
	_, _ = a.out.Write(entry(a.out.json, level, text))
}

// entry returns a message as a line of text or, for programs that collect logs, as a JSON record.
func entry(asJSON bool, level slog.Level, text string) []byte {
	if !asJSON {
		return []byte(text + "\n")
	}
	var b bytes.Buffer
	newLogger(&b, "debug", "json").Log(context.Background(), level, text)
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

// safeGo is the first version of Go whose HTTP server a client cannot crash with one connection (CVE-2026-97032).
const safeGo = "go1.26.9"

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
