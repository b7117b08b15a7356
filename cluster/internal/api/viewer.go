package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/internal/access"
	"github.com/flyball-stream/flyball/cluster/internal/overview"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A viewer is a caller without the right to inspect. It sees no key, record, flag or text of an error:
//
//   - Each status loses them as it enters the server, so all that is made from one is free of them.
//   - Each answer of a service loses its private fields as it leaves.
//   - Errors keep only their code, unless they are about the request itself.
//
// The node that a client asks does all of that, because other nodes answer it in full.
func isViewer(ctx context.Context) bool { return !access.Of(ctx).Has(access.Inspect) }

// Status returns the status of a running job, as far as the caller may see it.
func (s services) Status(ctx context.Context, q *nodev1.GetStatusRequest, patient bool) (*nodev1.Status, error) {
	m, err := s.Process.Status(ctx, q, patient)
	if err != nil {
		return nil, err
	}
	return statusFor(ctx, s.withSickNodes(m)), nil
}

// statusFor returns a status as far as the caller may see it.
func statusFor(ctx context.Context, m *nodev1.Status) *nodev1.Status {
	if isViewer(ctx) {
		return overview.Public(m)
	}
	return m
}

// A publicError has a text that viewers may see.
type publicError struct{ error }

// publicErrorf returns an error with a code, whose text viewers may see.
func publicErrorf(code connect.Code, format string, args ...any) error {
	return connect.NewError(code, publicError{fmt.Errorf(format, args...)})
}

// hiddenReason stands for the text of an error.
const hiddenReason = "the reason is shown with the token of -token, or with a certificate"

// hideError returns an error for a viewer.
func hideError(err error) error {
	code := connect.CodeOf(err)
	if _, ok := errors.AsType[publicError](err); ok || code == connect.CodeInvalidArgument {
		return err
	}
	return connect.NewError(code, fmt.Errorf("%s; %s", strings.ReplaceAll(code.String(), "_", " "), hiddenReason))
}

// An errorHider replaces the errors that routes write as plain text. It keeps refusals.
type errorHider struct {
	http.ResponseWriter
	isHiding bool
}

// WriteHeader implements [http.ResponseWriter].
func (h *errorHider) WriteHeader(code int) {
	isPlain := strings.HasPrefix(h.Header().Get("Content-Type"), "text/plain")
	if h.isHiding = isPlain && code > http.StatusForbidden; h.isHiding {
		h.Header().Del("Content-Encoding")
		http.Error(h.ResponseWriter, strings.ToLower(http.StatusText(code))+"; "+hiddenReason, code)
		return
	}
	h.ResponseWriter.WriteHeader(code)
}

// Write implements [io.Writer].
func (h *errorHider) Write(b []byte) (int, error) {
	if h.isHiding {
		return len(b), nil
	}
	return h.ResponseWriter.Write(b)
}

// Unwrap is for [http.ResponseController].
func (h *errorHider) Unwrap() http.ResponseWriter { return h.ResponseWriter }
