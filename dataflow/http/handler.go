package http

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	requestBytes = 16 << 10 // what a request holds besides its body
	maxID        = 256
)

// A rejection is any answer but 202.
type rejection struct {
	status int
	reason string
}

var (
	errAbsent = &rejection{http.StatusServiceUnavailable, "the flow does not run here now"}
	errFull   = &rejection{http.StatusTooManyRequests, "too many requests wait for a checkpoint"}
	errSlow   = &rejection{http.StatusServiceUnavailable, "no checkpoint has been taken in time"}
)

func (e *rejection) Error() string { return e.reason }

func (e *rejection) write(w http.ResponseWriter) {
	switch e.status {
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		w.Header().Set("Retry-After", "1")
	case http.StatusMethodNotAllowed:
		w.Header().Set("Allow", "GET, HEAD, POST")
	}
	http.Error(w, e.reason, e.status)
}

// ServeHTTP answers a request. GET shows a load balancer that this host listens.
func (r *reader) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	if q.Method == http.MethodGet || q.Method == http.MethodHead {
		fmt.Fprintln(w, "ready; send webhooks with POST")
		return
	}
	// Connections that fail these calls fail the reads and writes, too.
	control, timeout := http.NewResponseController(w), r.source.Timeout
	_ = control.SetReadDeadline(time.Now().Add(timeout))
	_ = control.SetWriteDeadline(time.Now().Add(2*timeout + headerTimeout))

	taken := &request{isSafe: make(chan bool, 1), sent: make(chan struct{})}
	defer close(taken.sent)
	e := r.receive(w, q, taken)
	if e == nil {
		e = r.await(taken)
	} else {
		r.pending.Add(-taken.bytes)
	}
	if e != nil {
		r.report(e)
		e.write(w)
		return
	}
	w.Header().Set("Content-Length", "0")
	w.WriteHeader(http.StatusAccepted)
	_ = control.Flush()
}

// report counts a rejection, and logs one of each status in a minute. Few senders show the answer to anyone.
func (r *reader) report(e *rejection) {
	r.source.site.Count("answered_"+strconv.Itoa(e.status), 1)
	minute := time.Now().Unix() / 60
	if last, _ := r.logged.Swap(e.status, minute); last != minute && e != errAbsent {
		r.source.site.Log.Warn("a webhook is turned away", "status", e.status, "why", fmt.Sprintf("%.200s", e.reason))
	}
}

func (r *reader) await(q *request) *rejection {
	r.enqueue(q)
	select {
	case isSafe := <-q.isSafe:
		if isSafe {
			return nil
		}
		return errAbsent
	case <-time.After(r.source.Timeout):
		return errSlow
	}
}

// receive reads and checks a request.
func (r *reader) receive(w http.ResponseWriter, q *http.Request, into *request) *rejection {
	l := &r.source.Listener
	c, err := l.readCredentials()
	if err != nil {
		r.unusable.Do(func() { r.source.site.Log.Warn("webhooks are turned away", "err", err) })
		return &rejection{http.StatusServiceUnavailable, "the flow cannot read its secret"}
	}
	if e := l.checkHeaders(q, c); e != nil {
		return e
	}
	body, e := r.readBody(http.MaxBytesReader(w, q.Body, l.MaxBody), into)
	if e != nil {
		return e
	}
	if err := l.verify(c.keys, q.Header, body, time.Now()); err != nil {
		return &rejection{http.StatusUnauthorized, err.Error()}
	}
	if into.body, err = r.source.decode(body); err != nil {
		return &rejection{http.StatusBadRequest, err.Error()}
	}
	into.id, into.header = toUTF8(l.idOf(q.Header)), l.keptHeaders(q.Header)
	return nil
}

func (l *Listener) checkHeaders(q *http.Request, c credentials) *rejection {
	encoding := q.Header.Get("Content-Encoding")
	switch {
	case q.Method != http.MethodPost:
		return &rejection{http.StatusMethodNotAllowed, "send webhooks with POST"}
	case !c.acceptsToken(q.Header):
		return &rejection{http.StatusUnauthorized, "the header Authorization lacks a valid bearer token"}
	case len(c.keys)+len(c.tokens) == 0 && new(http.CrossOriginProtection).Check(q) != nil:
		return &rejection{http.StatusForbidden, "pages of other origins may not send webhooks"}
	case encoding != "" && !strings.EqualFold(encoding, "identity"):
		return &rejection{http.StatusUnsupportedMediaType, "send the body without a Content-Encoding"}
	case q.ContentLength > l.MaxBody:
		return l.tooLarge()
	case len(l.idOf(q.Header)) > maxID:
		return &rejection{http.StatusBadRequest, fmt.Sprintf("the ID has more than %d bytes", maxID)}
	}
	return nil
}

func (l *Listener) tooLarge() *rejection {
	return &rejection{http.StatusRequestEntityTooLarge, fmt.Sprintf("the body has more than %d bytes", l.MaxBody)}
}

// readBody counts bytes as they arrive, so a slow sender does not hold the room that it has announced.
func (r *reader) readBody(from io.Reader, into *request) ([]byte, *rejection) {
	m := meter{from, r, into}
	if !m.charge(requestBytes) {
		return nil, errFull
	}
	switch body, err := io.ReadAll(m); {
	case err == nil:
		return body, nil
	case err == errFull:
		return nil, errFull
	case errors.As(err, new(*http.MaxBytesError)):
		return nil, r.source.tooLarge()
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, &rejection{http.StatusRequestTimeout, fmt.Sprint("the body took more than ", r.source.Timeout)}
	}
	return nil, &rejection{http.StatusBadRequest, "the body is incomplete"}
}

// A meter adds the bytes of a body to those that are pending.
type meter struct {
	from    io.Reader
	reader  *reader
	request *request
}

func (m meter) charge(n int) (fits bool) {
	m.request.bytes += int64(n)
	return m.reader.pending.Add(int64(n)) <= m.reader.source.MaxPending
}

func (m meter) Read(p []byte) (int, error) {
	n, err := m.from.Read(p)
	if n > 0 && !m.charge(n) {
		return n, errFull
	}
	return n, err
}
