package api

import (
	"io"
	"net/http"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
)

// MaxRequest is the largest request in bytes, before and after decompression.
const MaxRequest = 1 << 20

// Nothing limits the time of a whole request, because a drain or a stream may last for hours. Instead each wait for
// the other side has a deadline, which frees the connections of clients that have stalled.
const (
	// bodyTime is how long the body of a request may take to arrive.
	bodyTime = 5 * time.Second
	// writeTime is how long a client may take to accept a part of the response.
	writeTime = time.Minute
)

// withDeadlines sets these deadlines. HTTP/1 and HTTP/2 support them.
func withDeadlines(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		c := http.NewResponseController(w)
		if req.ContentLength != 0 {
			_ = c.SetReadDeadline(env.Clock{}.Wall().Add(bodyTime))
			req.Body = timedBody{req.Body, w}
		}
		timed := timedWriter{w, c}
		h.ServeHTTP(timed, req)
		timed.setDeadline() // for what is still buffered; the server removes it before the next request
	})
}

// timedBody is a body with a deadline. It removes the deadline at the end of the body, because the connection may have
// other requests. If the deadline is missed, the connection ends.
type timedBody struct {
	io.ReadCloser
	w http.ResponseWriter
}

// Read implements [io.Reader].
func (t timedBody) Read(b []byte) (int, error) {
	n, err := t.ReadCloser.Read(b)
	if err == io.EOF {
		_ = http.NewResponseController(t.w).SetReadDeadline(time.Time{})
	} else if err != nil {
		t.w.Header().Set("Connection", "close")
	}
	return n, err
}

// timedWriter has a deadline during each write. HTTP/2 would end a stream whose deadline passes between two writes.
type timedWriter struct {
	http.ResponseWriter
	control *http.ResponseController
}

func (t timedWriter) setDeadline() { _ = t.control.SetWriteDeadline(env.Clock{}.Wall().Add(writeTime)) }

func (t timedWriter) clearDeadline() { _ = t.control.SetWriteDeadline(time.Time{}) }

// Write implements [io.Writer].
func (t timedWriter) Write(b []byte) (int, error) {
	t.setDeadline()
	defer t.clearDeadline()
	return t.ResponseWriter.Write(b)
}

// Flush implements [http.Flusher].
func (t timedWriter) Flush() { _ = t.FlushError() } // the next write fails, too

// FlushError is for [http.ResponseController].
func (t timedWriter) FlushError() error {
	t.setDeadline()
	defer t.clearDeadline()
	return t.control.Flush()
}

// Unwrap is for [http.ResponseController].
func (t timedWriter) Unwrap() http.ResponseWriter { return t.ResponseWriter }
