package cluster

import (
	"context"
	"log/slog"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
)

// The engine's remedies name flags, and a service has the fields of a Config in their place. This file adapts the
// errors and the log of a job that Start runs.

// flagName matches a flag, with the character before it and a parenthesis behind it.
var flagName = regexp.MustCompile(`(^|[\s(])-([a-z]+(?:-[a-z]+)*)\b(\)?)`)

// rephrase names the fields of Config for the flags in a text. A field replaces a flag that stands alone in
// parentheses. Other flags may be part of a command or of a record, so they stay, and a note at the end explains them.
func rephrase(text string) string {
	var notes []string
	text = flagName.ReplaceAllStringFunc(text, func(match string) string {
		m := flagName.FindStringSubmatch(match)
		f, ok := reflect.TypeFor[Config]().FieldByNameFunc(func(field string) bool {
			return strings.EqualFold(field, strings.ReplaceAll(m[2], "-", ""))
		})
		switch note := "-" + m[2] + " is Config." + f.Name; {
		case !ok || f.Tag.Get("flag") == "-":
		case m[1] == "(" && m[3] == ")":
			return "(Config." + f.Name + ")"
		case !slices.Contains(notes, note):
			notes = append(notes, note)
		}
		return match
	})
	text = strings.ReplaceAll(text, "} in cluster.Options", "} in cluster.Config") // the remedy for a missing Blobs
	if len(notes) == 0 {
		return text
	}
	body := strings.TrimRight(text, "\n")
	end := text[len(body):]
	if strings.Contains(body, "\n") || strings.HasSuffix(body, ".") {
		return body + "\nFor cluster.Start, " + strings.Join(notes, ", ") + "." + end
	}
	return body + " (for cluster.Start, " + strings.Join(notes, ", ") + ")" + end
}

// An explainedError is an error with a text for a service.
type explainedError struct {
	text string
	err  error
}

// explained returns an error that wraps err, and has a text with fields for flags and without passwords.
func explained(err error, text string) error {
	return &explainedError{rephrase(redact.Text(text)), err}
}

func (e *explainedError) Error() string { return e.text }

func (e *explainedError) Unwrap() error { return e.err }

// serviceLogger wraps the service's logger, which may be nil.
func serviceLogger(l *slog.Logger) *slog.Logger {
	if l == nil {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(serviceHandler{l.Handler()})
}

// A serviceHandler masks passwords, as the command line does, and rephrases the remedies in warnings and errors.
type serviceHandler struct{ slog.Handler }

// Handle implements [slog.Handler], as do the following methods.
func (h serviceHandler) Handle(ctx context.Context, r slog.Record) error {
	adapt := redact.Text
	if r.Level >= slog.LevelWarn {
		adapt = func(text string) string { return rephrase(redact.Text(text)) }
	}
	adapted := slog.NewRecord(r.Time, r.Level, adapt(r.Message), r.PC)
	for a := range r.Attrs {
		switch v := a.Value.Any().(type) {
		case string:
			a.Value = slog.StringValue(adapt(v))
		case error:
			if text := a.Value.String(); adapt(text) != text {
				a.Value = slog.AnyValue(&explainedError{adapt(text), v})
			}
		}
		adapted.AddAttrs(a)
	}
	return h.Handler.Handle(ctx, adapted)
}

func (h serviceHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return serviceHandler{h.Handler.WithAttrs(attrs)}
}

func (h serviceHandler) WithGroup(name string) slog.Handler {
	return serviceHandler{h.Handler.WithGroup(name)}
}
