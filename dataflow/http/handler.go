package http

import (
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"math"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

const (
	requestBytes = 16 << 10 // what a request holds besides its body
	maxID        = 256
)

// A rejection is the answer to a request that is not accepted.
type rejection struct {
	status        int
	reason        string
	header, value string // that RFC 9110 has for the status, or empty
}

func reject(status int, reason string) *rejection { return &rejection{status: status, reason: reason} }

// with adds a header to a new rejection.
func (e *rejection) with(header, value string) *rejection {
	e.header, e.value = header, value
	return e
}

var (
	errAbsent = reject(http.StatusServiceUnavailable, "the flow does not run here now")
	errFull   = reject(http.StatusTooManyRequests, "too many requests wait for a checkpoint")
	errSlow   = reject(http.StatusServiceUnavailable, "the flow has not committed the request in time")
)

func (e *rejection) Error() string { return e.reason }

func (e *rejection) write(w http.ResponseWriter) {
	if e.status == http.StatusServiceUnavailable || e.status == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", "1")
	}
	if e.header != "" {
		w.Header().Set(e.header, e.value)
	}
	http.Error(w, e.reason, e.status)
}

// ServeHTTP answers a request.
func (r *reader) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	// Connections that fail these calls fail the reads and writes, too.
	control, timeout := http.NewResponseController(w), r.source.Timeout
	_ = control.SetReadDeadline(time.Now().Add(timeout))
	_ = control.SetWriteDeadline(time.Now().Add(2*timeout + headerTimeout))

	taken := &request{isSafe: make(chan bool, 1), sent: make(chan struct{})}
	defer close(taken.sent)
	var e *rejection
	if err := operator.Call(func() error { e = r.receive(w, q, taken); return nil }); err != nil {
		e = reject(http.StatusInternalServerError, "a function of the flow has failed")
		if r.mayLog("panic") {
			r.source.site.Log.Error("a function has failed on a webhook", "err", err)
		}
	}
	if e == nil && taken.count > 0 {
		e = r.await(taken)
	} else {
		r.pending.Add(-taken.bytes)
	}
	if e != nil {
		r.report(e)
		e.write(w)
		return
	}
	if a := taken.answer; a.Status >= http.StatusBadRequest {
		r.report(reject(a.Status, string(a.Body)))
	} else if q.Method == http.MethodPost { // the probes of a load balancer say nothing about senders
		r.noteAccepted()
	}
	taken.answer.write(w)
	_ = control.Flush()
}

// report counts a rejection, and logs one of each status in a minute.
func (r *reader) report(e *rejection) {
	r.source.site.Count("answered_"+strconv.Itoa(e.status), 1)
	if e == errAbsent {
		return
	}
	r.noteRefused(e)
	if r.mayLog(e.status) {
		r.source.site.Log.Warn("a webhook is turned away", "status", e.status, "why", fmt.Sprintf("%.200s", e.reason))
	}
}

// mayLog returns true once in a minute for each topic.
func (r *reader) mayLog(topic any) bool {
	minute := time.Now().Unix() / 60
	last, _ := r.logged.Swap(topic, minute)
	return last != minute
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

// receive reads and checks a request. Unless it rejects it, it sets the answer and any records.
func (r *reader) receive(w http.ResponseWriter, raw *http.Request, into *request) *rejection {
	s := &r.source
	q := &Request{Method: raw.Method, Query: raw.URL.Query(), Header: raw.Header}
	if into.isAnsweredBy(s.sender.Handshake, q) {
		return nil
	}
	if q.Method == http.MethodGet || q.Method == http.MethodHead { // shows a load balancer that this host listens
		into.answer.Body = []byte("ready; send webhooks with POST\n")
		return nil
	}
	c, err := s.readCredentials(&s.sender)
	if err != nil {
		r.troubles.Renew(s.site, "secret", "webhooks are turned away: "+err.Error(), "restore the secret")
		return reject(http.StatusServiceUnavailable, "the flow cannot read its secret")
	}
	r.troubles.End("secret")
	e := s.checkHeaders(raw, c)
	if e == nil {
		q.Body, e = r.readBody(http.MaxBytesReader(w, raw.Body, s.MaxBody), into, "the body is incomplete")
	}
	if e != nil {
		return e
	}
	if err := s.verify(&s.sender, q, c.keys); err != nil {
		return reject(http.StatusUnauthorized, err.Error()).with("WWW-Authenticate", `Signature realm="webhooks"`)
	}

	select {
	case r.decoding <- struct{}{}:
		defer func() { <-r.decoding }()
	case <-raw.Context().Done():
		return reject(http.StatusServiceUnavailable, "the sender has left while other bodies were decoded")
	}
	if e := r.decompress(q, into); e != nil || into.isAnsweredBy(s.sender.Challenge, q) {
		return e
	}
	if e := r.decode(q, into); e != nil {
		return e
	}
	if s.sender.Accept != nil {
		into.answer = s.sender.Accept(q)
	}
	into.answer.Status, into.header = cmp.Or(into.answer.Status, s.Status), s.keptHeaders(q.Header)
	return r.identify(q, into)
}

// isAnsweredBy calls a function, unless it is nil, and reports whether that has set the answer.
func (q *request) isAnsweredBy(answer func(*Request) *Answer, sent *Request) bool {
	if answer == nil {
		return false
	}
	a := answer(sent)
	if a != nil {
		q.answer = *a
	}
	return a != nil
}

// decompress replaces the body by its content.
func (r *reader) decompress(q *Request, into *request) (e *rejection) {
	encoding := encodingOf(q.Header)
	open, damaged := decompressors[encoding], "the body is not valid "+encoding
	if open == nil {
		return nil
	}
	content, err := open(q.Body, r.source.MaxBody)
	if err != nil {
		return r.unreadable(err, damaged)
	}
	defer content.Close()
	q.Body, e = r.readBody(http.MaxBytesReader(nil, content, r.source.MaxBody), into, damaged)
	return e
}

// decode sets the records of a request.
func (r *reader) decode(q *Request, into *request) *rejection {
	s := &r.source
	size := max(1, int64(s.record.Size()))
	q.maxRecords = int(min(max(1, (s.MaxPending-requestBytes)/size), math.MaxInt32))
	records, n, err := s.decode(q)
	if e, ok := errors.AsType[*rejection](err); ok {
		return e
	}
	switch {
	case err != nil:
		reason, _ := operator.Redact(operator.ConcealInput(err, s.record, q.Body))
		if operator.IsUnavailable(err) || operator.IsPermanent(err) {
			return reject(http.StatusServiceUnavailable, reason)
		}
		return reject(http.StatusBadRequest, reason)
	case n > q.maxRecords:
		return manyRecords()
	case n > 1 && !r.hold(into, int64(n)*size):
		return errFull
	}
	into.records, into.count = records, n
	return nil
}

// identify sets the ID of a request.
func (r *reader) identify(q *Request, into *request) *rejection {
	s, own := &r.source, ""
	if s.sender.ID != nil {
		own = s.sender.ID(q)
	}
	id := cmp.Or(own, s.idOf(q.Header))
	if len(id) > maxID {
		return reject(http.StatusBadRequest, fmt.Sprintf("the ID has more than %d bytes", maxID))
	}
	into.id = toUTF8(id)
	if own != "" && !s.RefuseReusedIDs {
		return nil // Stripe, for example, changes counters in the body when it repeats an event
	}
	return r.checkID(into.id, q.Header, q.Body)
}

// checkID reports a request that will be dropped although it is no repetition, and one whose repetitions will pass.
func (r *reader) checkID(id string, h http.Header, body []byte) *rejection {
	const shopifyID = "X-Shopify-Webhook-Id"
	s := &r.source
	if s.Remember < 0 {
		return nil
	}
	if id == "" {
		if s.IDHeader == "" && h.Get(shopifyID) != "" && r.mayLog(shopifyID) {
			r.troubles.Renew(s.site, shopifyID, "repeated webhooks of Shopify are not dropped",
				"set "+remedy.Say("IDHeader")+" to "+shopifyID)
		}
		return nil
	}
	hash := maphash.Bytes(seed, body)
	r.mu.Lock()
	isReused := r.recent.isReused(id, hash, r.now(), s.Remember)
	r.mu.Unlock()
	if !isReused {
		return nil
	}
	s.site.Count("reused_ids", 1)
	if s.RefuseReusedIDs {
		return reject(http.StatusUnprocessableEntity, fmt.Sprintf("the ID %q has come with another body", id))
	}
	if r.mayLog("reused") {
		what := fmt.Sprintf("a webhook has the known ID %q and another body, and is dropped", id)
		r.troubles.Renew(s.site, "reused", what, "have its sender give each event its own ID; to tell it, set "+
			remedy.Say("RefuseReusedIDs"))
	}
	return nil
}

func (s *source) checkHeaders(q *http.Request, c credentials) *rejection {
	if q.Method != http.MethodPost {
		return reject(http.StatusMethodNotAllowed, "send webhooks with POST").with("Allow", "GET, HEAD, POST")
	}
	if e := s.checkToken(q, c.tokens); e != nil {
		return e
	}
	// A browser adds a password that it knows to the requests of any page.
	isOpen := !s.checksSenders(&s.sender) || s.User != ""
	switch _, isKnown := decompressors[encodingOf(q.Header)]; {
	case isOpen && new(http.CrossOriginProtection).Check(q) != nil:
		return reject(http.StatusForbidden, "pages of other origins may not send webhooks")
	case !isKnown:
		return errEncoding
	case q.ContentLength > s.MaxBody:
		return s.tooLarge()
	}
	return nil
}

func (l *Listener) tooLarge() *rejection {
	return reject(http.StatusRequestEntityTooLarge,
		fmt.Sprintf("the body has more than %d bytes; raise "+remedy.Say("MaxBody")+", or send smaller batches",
			l.MaxBody))
}

// readBody counts bytes as they arrive, so a slow sender does not hold the room that it has announced.
func (r *reader) readBody(from io.Reader, into *request, damaged string) ([]byte, *rejection) {
	if !r.hold(into, 0) {
		return nil, errFull
	}
	body, err := io.ReadAll(&meter{from: from, reader: r, request: into})
	if err != nil {
		return nil, r.unreadable(err, damaged)
	}
	return body, nil
}

// unreadable returns the answer for an error of reading a body.
func (r *reader) unreadable(err error, damaged string) *rejection {
	switch {
	case err == errFull:
		return errFull
	case errors.As(err, new(*http.MaxBytesError)):
		return r.source.tooLarge()
	case errors.Is(err, os.ErrDeadlineExceeded):
		return reject(http.StatusRequestTimeout, fmt.Sprint("the body took more than ", r.source.Timeout))
	}
	return reject(http.StatusBadRequest, damaged)
}

// hold counts a request as pending with the largest of its forms: as it came, decompressed, and as records.
func (r *reader) hold(q *request, bytes int64) (fits bool) {
	more := max(0, requestBytes+bytes-q.bytes)
	q.bytes += more
	return more == 0 || r.pending.Add(more) <= r.source.MaxPending
}

// A meter holds the bytes of a body as they are read.
type meter struct {
	from    io.Reader
	reader  *reader
	request *request
	bytes   int64
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.from.Read(p)
	if m.bytes += int64(n); !m.reader.hold(m.request, m.bytes) {
		return n, errFull
	}
	return n, err
}
