package api

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
)

// Headers that mark errors.
const (
	// InterruptedHeader marks the error of a request that a node has not answered because it stops. The request may
	// have been carried out.
	InterruptedHeader = "Flyball-Interrupted"
	// AloneHeader marks the refusal of a request that only a node can fulfill. Without it, the code Unimplemented is
	// that of an earlier release.
	AloneHeader = "Flyball-Alone"
)

// Plain returns the error of a request without the code and the URL that came with it.
func Plain(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	if e, ok := errors.AsType[*connect.Error](err); ok {
		return errors.New(e.Message())
	}
	return err
}

// describe returns the text of an error for a client: without a code, and with passwords masked.
func describe(err error) string { return redact.Text(withoutCode(err)) }

func withoutCode(err error) string {
	if e, ok := errors.AsType[*connect.Error](err); ok {
		return e.Message()
	}
	return err.Error()
}

// intercept masks the passwords in answers, hides from viewers what is private, and converts errors.
func (s *Server) intercept(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, q connect.AnyRequest) (connect.AnyResponse, error) {
		a, err := next(ctx, q)
		if err != nil {
			return nil, s.convertError(ctx, err)
		}
		if m, ok := a.Any().(proto.Message); ok && Caller(ctx) == "" { // other nodes need the arguments of jobs
			masked := redact.Message(m) // only the fields of m may be shared with the process
			if isViewer(ctx) {
				masked = redact.Private(masked)
			}
			proto.Reset(m)
			proto.Merge(m, masked)
		}
		return a, nil
	}
}

// convertError returns the error that the caller gets. That of a node that stops sends the caller to another one, as a
// crash would.
func (s *Server) convertError(ctx context.Context, err error) error {
	switch {
	case s.Context.Err() != nil:
		return markedError(connect.CodeUnavailable, InterruptedHeader, fmt.Errorf("node %s is stopping", s.Name))
	case s.Cluster == nil && connect.CodeOf(err) == connect.CodeUnimplemented:
		return markedError(connect.CodeUnimplemented, AloneHeader, fmt.Errorf("flow %s runs alone there (-http), and "+
			"this needs a node of a cluster; ask one, or use jobs, why, savepoint, rescale, balance, tune or stop",
			s.Name))
	case Caller(ctx) != "":
		return err
	case isViewer(ctx):
		return hideError(err)
	}
	if masked := describe(err); masked != withoutCode(err) {
		return connect.NewError(connect.CodeOf(err), errors.New(masked))
	}
	return err
}

func markedError(code connect.Code, header string, err error) error {
	marked := connect.NewError(code, err)
	marked.Meta().Set(header, "true")
	return marked
}
