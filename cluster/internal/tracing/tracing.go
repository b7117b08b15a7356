// Package tracing gives the spans of a job to a provider of OpenTelemetry. It uses none of that library's globals.
//
// The package belongs to the engine: programs do not import it.
package tracing

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Add lets the job with a configuration record spans. It does nothing if the provider is nil.
func Add(cfg *actors.Config, p trace.TracerProvider, flow, job string) {
	if p == nil {
		return
	}
	t := tracer{
		p.Tracer("github.com/flyball-stream/flyball"),
		trace.WithAttributes(attribute.String("flyball.flow", flow), attribute.String("flyball.job", job)),
	}
	cfg.Tracer, cfg.Events.CheckpointRun = t.ofStep, t.recordCheckpoint
}

type tracer struct {
	trace.Tracer
	job trace.SpanStartOption // its attributes
}

// ofStep returns the tracer of a step. Each span begins a trace, because records carry none, and that of the job's
// start would never end.
func (t tracer) ofStep(step string) operator.Tracer {
	named := trace.WithAttributes(attribute.String("flyball.step", step))
	return func(ctx context.Context, name string, setHeader func(key, value string)) (context.Context, func(error)) {
		kind := trace.SpanKindInternal
		if setHeader != nil {
			kind = trace.SpanKindClient
		}
		ctx, span := t.Start(ctx, name, t.job, named, trace.WithNewRoot(), trace.WithSpanKind(kind))
		if setHeader != nil {
			headers := propagation.MapCarrier{}
			propagation.TraceContext{}.Inject(ctx, headers)
			for key, value := range headers {
				setHeader(key, value)
			}
		}
		return ctx, func(err error) {
			setError(span, err)
			span.End()
		}
	}
}

// recordCheckpoint records a checkpoint that is over, with a child for each phase that it has reached.
func (t tracer) recordCheckpoint(run stats.CheckpointRun) {
	at := run.Started
	ctx, span := t.Start(context.Background(), "checkpoint", t.job, trace.WithTimestamp(at), trace.WithAttributes(
		attribute.Int64("flyball.checkpoint.id", int64(run.ID)),
		attribute.Bool("flyball.checkpoint.savepoint", run.Savepoint),
		attribute.Int64("flyball.checkpoint.bytes", run.Bytes),
	))
	phase := func(name string, took time.Duration) {
		if took > 0 {
			_, child := t.Start(ctx, name, t.job, trace.WithTimestamp(at))
			at = at.Add(took)
			child.End(trace.WithTimestamp(at))
		}
	}
	phase("align", run.Align)
	phase("persist", run.Persist)
	phase("commit", run.Commit)
	setError(span, run.Err)
	span.End(trace.WithTimestamp(at))
}

// setError marks a span as failed, unless err is nil. Its status has neither records nor passwords.
func setError(span trace.Span, err error) {
	if err != nil {
		text, _ := operator.Redact(err)
		span.SetStatus(codes.Error, redact.Text(text))
	}
}
