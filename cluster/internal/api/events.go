package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
)

// serveEvents serves the stream of a table as server-sent events.
func (s services) serveEvents(w http.ResponseWriter, req *http.Request) {
	w.Header().Set("Cache-Control", "no-store, no-transform") // a proxy that compresses would hold events back
	q, err := targetOf(req)
	switch {
	case err != nil:
	case q.Key != nil && *q.Key == "" && !req.URL.Query().Has("key"): // it would look like an empty table
		err = errors.New("the path ends with a slash; remove it to watch the table, or add ?key= for the empty key")
	default:
		q.Once, err = isOnce(req)
	}
	if err != nil {
		writeError(w, http.StatusBadRequest, err)
		return
	}

	e := events{w: w, control: http.NewResponseController(w), isHead: req.Method == http.MethodHead}
	switch err := s.watchTable(req.Context(), q, e.send); {
	case err == nil || errors.Is(err, errHead):
	case e.isOpen:
		data, _ := json.Marshal(map[string]string{"code": connect.CodeOf(err).String(), "error": describe(err)})
		fmt.Fprintf(w, "event: error\ndata: %s\n\n", data)
	default:
		writeTableError(w, err)
	}
}

// isOnce returns the parameter once, which needs no value.
func isOnce(req *http.Request) (bool, error) {
	query := req.URL.Query()
	text := query.Get("once")
	if text == "" {
		return query.Has("once"), nil
	}
	once, err := strconv.ParseBool(text)
	if err != nil {
		return false, fmt.Errorf("once=%.100q: want true or false", text)
	}
	return once, nil
}

// events writes updates as server-sent events.
type events struct {
	w       http.ResponseWriter
	control *http.ResponseController
	isHead  bool
	isOpen  bool // the header is sent
}

// errHead ends the stream of a request with the method HEAD.
var errHead = errors.New("only the header is wanted")

// eventBuffers has the buffers of writes, so that an idle client holds none.
var eventBuffers = sync.Pool{New: func() any { return new([]byte) }}

// maxPooled is the size of the largest buffer that is used again.
const maxPooled = 32 << 10

// send writes some updates, or a heartbeat if there are none. The first call sends only the header.
func (e *events) send(updates []actors.Update) error {
	if !e.isOpen {
		return e.open()
	}
	buffer := eventBuffers.Get().(*[]byte)
	defer eventBuffers.Put(buffer)
	b := (*buffer)[:0]
	for _, u := range updates {
		b = appendEvent(b, u)
	}
	if len(updates) == 0 {
		// A page could not see a comment. A client that ignores the types of events takes this for an empty update.
		b = appendEvent(append(b, "event: heartbeat\n"...), actors.Update{})
	}
	if cap(b) <= maxPooled {
		*buffer = b
	}
	if _, err := e.w.Write(b); err != nil {
		return err
	}
	return e.control.Flush()
}

// open sends the header.
func (e *events) open() error {
	e.w.Header().Set("Content-Type", "text/event-stream")
	e.w.Header().Set("X-Accel-Buffering", "no") // nginx would hold events back
	if e.isHead {
		return errHead
	}
	err := e.control.Flush()
	if errors.Is(err, http.ErrNotSupported) {
		return connect.NewError(connect.CodeInternal, errors.New("the service's middleware cannot send events at "+
			"once; give its http.ResponseWriter the method Unwrap or Flush"))
	}
	e.isOpen = true
	_, _ = io.WriteString(e.w, ":\n\n") // some proxies hold a header back until the body begins
	return cmp.Or(err, e.control.Flush())
}

// appendEvent appends an update as an event.
func appendEvent(b []byte, u actors.Update) []byte {
	b = append(b, "data: {"...)
	if u.Start {
		b = append(b, `"start":true,`...)
	}
	b = append(b, `"changes":`...)
	if u.Changes == nil {
		b = append(b, "[]"...)
	} else {
		b = append(b, u.Changes.JSON...)
	}
	if u.Commit != 0 {
		b = strconv.AppendUint(append(b, `,"commit":`...), u.Commit, 10)
	}
	return append(b, "}\n\n"...)
}
