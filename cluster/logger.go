package cluster

import (
	"context"
	"log/slog"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
)

// serviceLogger wraps the service's logger, which may be nil.
func serviceLogger(l *slog.Logger) *slog.Logger {
	if l == nil {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(serviceHandler{l.Handler()})
}

// A serviceHandler masks passwords, as the command line does. It changes nothing else.
type serviceHandler struct{ slog.Handler }

// Handle implements [slog.Handler], as do the following methods.
func (h serviceHandler) Handle(ctx context.Context, r slog.Record) error {
	masked := slog.NewRecord(r.Time, r.Level, redact.Text(r.Message), r.PC)
	for a := range r.Attrs {
		switch v := a.Value.Any().(type) {
		case string:
			a.Value = slog.StringValue(redact.Text(v))
		case error:
			if text := a.Value.String(); redact.Text(text) != text {
				a.Value = slog.AnyValue(explained(v, text))
			}
		}
		masked.AddAttrs(a)
	}
	return h.Handler.Handle(ctx, masked)
}

func (h serviceHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return serviceHandler{h.Handler.WithAttrs(attrs)}
}

func (h serviceHandler) WithGroup(name string) slog.Handler {
	return serviceHandler{h.Handler.WithGroup(name)}
}
