package connector

import (
	"context"
	"log/slog"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A concealer is the log handler of a connector whose records have secrets. It removes private values from errors.
type concealer struct{ slog.Handler }

func (h concealer) Handle(ctx context.Context, r slog.Record) error {
	clean := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	for a := range r.Attrs {
		clean.AddAttrs(concealAttr(a))
	}
	return h.Handler.Handle(ctx, clean)
}

func (h concealer) WithAttrs(attrs []slog.Attr) slog.Handler {
	var clean []slog.Attr
	for _, a := range attrs {
		clean = append(clean, concealAttr(a))
	}
	return concealer{h.Handler.WithAttrs(clean)}
}

func (h concealer) WithGroup(name string) slog.Handler { return concealer{h.Handler.WithGroup(name)} }

func concealAttr(a slog.Attr) slog.Attr {
	if err, ok := a.Value.Any().(error); ok {
		return slog.Any(a.Key, operator.ConcealQuoted(err))
	}
	return a
}
