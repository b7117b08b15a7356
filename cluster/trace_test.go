package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	webhooks "github.com/flyball-stream/flyball/dataflow/http"
)

// A traced is a flow that calls a function for three records and posts them. The first call fails.
type traced struct {
	flow   *dataflow.Flow
	mu     sync.Mutex
	called []string // the span of each call, as a header traceparent
	posted []string // the header of each request
}

func traceparent(c trace.SpanContext) string {
	return fmt.Sprintf("00-%s-%s-%s", c.TraceID(), c.SpanID(), c.TraceFlags())
}

func newTraced(t *testing.T) *traced {
	f, hasFailed := &traced{}, new(atomic.Bool)
	note := func(list *[]string, text string) {
		f.mu.Lock()
		defer f.mu.Unlock()
		*list = append(*list, text)
	}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		note(&f.posted, req.Header.Get("Traceparent"))
	}))
	t.Cleanup(receiver.Close)
	f.flow = dataflow.Define("traced", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		numbers := gen.Sequence(g, "numbers", 3)
		out, _ := dataflow.Call(numbers, "ask", func(ctx context.Context, n int64) (int64, error) {
			note(&f.called, traceparent(trace.SpanContextFromContext(ctx)))
			if !hasFailed.Swap(true) {
				return 0, errors.New("no route to postgres://app:hunter2@db/shop")
			}
			return n, nil
		})
		webhooks.PostJSON(out, "post", webhooks.Endpoint{URL: receiver.URL}, func(int64) string { return "" })
	})
	return f
}

// check compares the spans of a run with what the function and the receiver have seen.
func (f *traced) check(t *testing.T, spans []sdk.ReadOnlySpan) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	byName, failures := map[string][]string{}, []string{}
	for _, s := range spans {
		byName[s.Name()] = append(byName[s.Name()], traceparent(s.SpanContext()))
		if s.Status().Code == codes.Error {
			failures = append(failures, s.Name()+": "+s.Status().Description)
		}
		isPhase := slices.Contains([]string{"align", "persist", "commit"}, s.Name())
		hasFlow := slices.Contains(s.Attributes(), attribute.String("flyball.flow", "traced"))
		if s.Parent().IsValid() != isPhase || !hasFlow {
			t.Errorf("span %s has the parent %v and the attributes %v", s.Name(), s.Parent().SpanID(), s.Attributes())
		}
	}
	for name, want := range map[string][]string{"call ask": f.called, "POST": f.posted} {
		slices.Sort(want)
		if len(want) < 3 || !slices.Equal(slices.Sorted(slices.Values(byName[name])), want) {
			t.Errorf("%s: got the spans %q, want %q", name, byName[name], want)
		}
	}
	if len(byName["checkpoint"]) == 0 || len(byName["persist"]) == 0 ||
		!slices.Contains(failures, "call ask: no route to postgres://app:xxxxx@db/shop") {
		t.Errorf("got the spans %q, and the failures %q", byName, failures)
	}
}

func TestSpans(t *testing.T) {
	for name, run := range map[string]func(context.Context, *dataflow.Flow, trace.TracerProvider) error{
		"Start": func(ctx context.Context, f *dataflow.Flow, p trace.TracerProvider) error {
			job, err := cluster.Start(ctx, f, nil, cluster.Config{TracerProvider: p})
			if err != nil {
				return err
			}
			return job.Wait()
		},
		"Run": func(ctx context.Context, f *dataflow.Flow, p trace.TracerProvider) error {
			o := cluster.Options{Flows: []*dataflow.Flow{f}, Args: []string{"traced"}, Stderr: io.Discard}
			o.TracerProvider = p
			if code := cluster.Run(ctx, o); code != cluster.ExitOK {
				return fmt.Errorf("exit code %d", code)
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, spans := newTraced(t), tracetest.NewSpanRecorder()
			provider := sdk.NewTracerProvider(sdk.WithSpanProcessor(spans))
			ctx, _ := provider.Tracer("service").Start(t.Context(), "start-up") // it is no parent
			if err := run(ctx, f.flow, provider); err != nil {
				t.Fatal(err)
			}
			f.check(t, spans.Ended())
		})
	}
}

func TestNoHeaderWithoutProvider(t *testing.T) {
	f := newTraced(t)
	job, err := cluster.Start(t.Context(), f.flow, nil, cluster.Config{})
	if err != nil {
		t.Fatal(err)
	}
	if err := job.Wait(); err != nil || !slices.Equal(slices.Compact(f.posted), []string{""}) {
		t.Errorf("got %v, and the headers %q", err, f.posted)
	}
}
