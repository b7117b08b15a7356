package http

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

const (
	maxPause      = 5 * time.Second // between repetitions, unless the receiver asks for more
	maxRetryAfter = time.Hour
	maxRedirects  = 5
	maxAnswer     = 1 << 20 // bytes that are read, for [Judge] and so that the connection can be used again
	maxQuoted     = 200     // bytes of an answer in an error
	// paceSlack is by how much a request may be late without delaying the next. Timers are too coarse for high rates.
	paceSlack = 10 * time.Millisecond
)

// A client sends the requests of one attempt.
type client struct {
	*options
	site        operator.Site
	outage      *remote.Outage
	pacing      *remote.Outage // shows the wait for the rate limit, which is no trouble
	http        http.Client
	grant       *grant // nil without OAuth
	firstLetter sync.Once

	turn      chan struct{} // has an element while a request is being admitted
	mu        sync.Mutex
	notBefore time.Time // from Retry-After and the rate limit; it holds for all requests
}

// A message has the parts of a request that are the same in each try.
type message struct {
	id          string
	target      target
	contentType string
	body        []byte
	wasDenied   bool // an access token has got 401 or 403 for it
}

// A refusal says that the body will never be accepted.
type refusal struct {
	error
	status int
}

func (e refusal) Unwrap() error { return e.error }

// post repeats a request until it is accepted, it is refused, or ctx ends.
func (c *client) post(ctx context.Context, m *message, turn outbox.Turn) error {
	if err := m.target.check(); err != nil {
		return refusal{error: err}
	}
	for pauses := (remote.Backoff{Max: maxPause}); ; {
		token, err := c.admit(turn.Context())
		if err == nil {
			if err := turn.Begin(); err != nil {
				return err
			}
			err = c.try(ctx, m, token)
		}
		if err == nil || errors.As(err, new(refusal)) || isFinal(err) {
			return err
		}
		if err := turn.Context().Err(); err != nil {
			return err
		}
		c.site.Count("retries", 1)
		if err := turn.Pause(err.Error(), pauses.Next()); err != nil {
			return err
		}
	}
}

// admit waits until a request may be sent, and returns its access token, if any. Requests are admitted one at a time.
func (c *client) admit(ctx context.Context) (token string, err error) {
	if c.interval > 0 {
		defer c.pacing.Begin("its turn under the option " + remedy.Say("RateLimit, by a higher limit or by Batch"))()
	}
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
	}
	for wait := c.delay(0); wait > 0 && ctx.Err() == nil; wait = c.delay(0) { // an answer may ask for more meanwhile
		_ = (&remote.Backoff{First: wait, Max: wait}).Pause(ctx)
	}
	if err = ctx.Err(); err == nil && c.grant != nil {
		token, err = c.accessToken(ctx)
	}
	if err == nil && c.interval > 0 {
		c.mu.Lock()
		defer c.mu.Unlock()
		if now := time.Now(); now.Sub(c.notBefore) > paceSlack {
			c.notBefore = now
		}
		c.notBefore = c.notBefore.Add(c.interval)
	}
	return token, err
}

// delay holds all requests back for at least a time, and returns for how long they are held back.
func (c *client) delay(least time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at := time.Now().Add(least); least > 0 && at.After(c.notBefore) {
		c.notBefore = at
	}
	return time.Until(c.notBefore)
}

// try sends a request once. An error that is no refusal completes the sentence "the step waits for". Errors name the
// host alone, because the rest of the URL may be a secret.
func (c *client) try(ctx context.Context, m *message, accessToken string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.to.Timeout, defaultTimeout))
	defer cancel()
	q, err := c.newRequest(ctx, m, accessToken)
	if err != nil {
		return fmt.Errorf("a usable secret (%w)", err)
	}
	if trace := c.site.Trace; trace != nil {
		_, end := trace(ctx, q.Method, q.Header.Set)
		defer func() { end(err) }()
	}
	r, err := c.http.Do(q)
	if err != nil {
		return fmt.Errorf("the receiver %s, which does not answer (%s)", q.URL.Host, causeOf(err))
	}
	defer r.Body.Close()
	a := Answer{Status: r.StatusCode, Header: r.Header}
	if a.Body, err = io.ReadAll(io.LimitReader(r.Body, maxAnswer)); err != nil && c.judge != nil {
		return fmt.Errorf("the receiver %s, whose answer is cut off (%s)", q.URL.Host, causeOf(err))
	}

	if c.grant != nil {
		a.Body = bytes.ReplaceAll(a.Body, []byte(accessToken), []byte(operator.Omitted))
		c.grant.note(accessToken, isDenial(a.Status))
		if isDenial(a.Status) && !m.wasDenied { // an old token must not make a record count as refused
			m.wasDenied = true
			c.delay(retryAfter(a.Header))
			return fmt.Errorf("the receiver %s, which answers %s", q.URL.Host, statusText(a.Status))
		}
	}
	if isCertificateDenial(a) {
		return fmt.Errorf("the receiver %s, which does not take the client's certificate; renew it", q.URL.Host)
	}
	return c.interpret(q.URL.Host, a)
}

// interpret returns the result of try for an answer.
func (c *client) interpret(host string, a Answer) error {
	verdict, status := ByStatus, statusText(a.Status)
	if c.judge != nil {
		if err := operator.Call(func() error { verdict = c.judge(a); return nil }); err != nil {
			return fmt.Errorf("option Judge: %w", err)
		}
	}
	if verdict == Refused && a.Status == http.StatusUnauthorized {
		verdict = ByStatus // the credentials are at fault, and not the record
	}
	switch code := a.Status; {
	case verdict == Repeat:
		status += " with a body for which the option Judge repeats the request"
	case verdict == Delivered, verdict != Refused && (code/100 == 2 || slices.Contains(c.accepting, code)):
		return nil
	case verdict == Refused, slices.Contains(c.refusing, code):
		quote := operator.Private(a.Body[:min(len(a.Body), maxQuoted)])
		return refusal{operator.Errorf("%s answers %s: %q", host, status, quote), code}
	case code/100 == 3:
		status += "; this redirect is not followed, so name the final URL"
	case isDenial(code) && c.grant != nil:
		status += " to a new token, too; check " + remedy.Say("Scopes, TokenParams") +
			" and the client's permissions"
	case isDenial(code):
		status += "; check the token and the secret"
	case code == http.StatusConflict:
		status += remedy.Say("; if that says that it has the record, use the option http.AcceptOn, or else " +
			"http.RefuseOn")
	case !isPassing(code):
		status += "; check the URL, or if the record is the cause" + remedy.Say(", use the option http.RefuseOn")
	}
	c.delay(retryAfter(a.Header))
	return fmt.Errorf("the receiver %s, which answers %s", host, status)
}

func statusText(code int) string { return fmt.Sprint(code, " ", http.StatusText(code)) }

func isDenial(code int) bool { return code == http.StatusUnauthorized || code == http.StatusForbidden }

// isPassing reports whether a status may change without a change of the request.
func isPassing(code int) bool {
	return code >= 500 || code == http.StatusRequestTimeout || code == http.StatusTooManyRequests
}

// newRequest builds each request to the receiver.
func (c *client) newRequest(ctx context.Context, m *message, accessToken string) (*http.Request, error) {
	u, urlErr := c.to.url()
	token, tokenErr := c.to.Token.Value()
	keys, keysErr := readStandardKeys(c.to.Secret)
	if err := errors.Join(urlErr, tokenErr, keysErr); err != nil {
		return nil, err
	}
	if c.to.Token != "" && (token == "" || !isHeaderValue(token)) {
		return nil, fmt.Errorf("secret %s is empty, or has several lines", c.to.Token)
	}
	m.target.apply(u)
	q, err := http.NewRequestWithContext(ctx, m.target.method(), u.String(), bytes.NewReader(m.body))
	if err != nil {
		return nil, errors.Unwrap(err)
	}

	q.Header = c.header.Clone()
	q.Host = cmp.Or(q.Header.Get("Host"), q.Host)
	if m.body != nil {
		q.Header.Set("Content-Type", cmp.Or(q.Header.Get("Content-Type"), m.contentType))
	}
	q.Header.Set("Idempotency-Key", m.id)
	token = cmp.Or(accessToken, token)
	if c.to.TokenHeader != "" {
		q.Header.Set(c.to.TokenHeader, token)
	} else if token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	if len(keys) > 0 {
		now := strconv.FormatInt(time.Now().Unix(), 10)
		q.Header.Set(headerID, m.id)
		q.Header.Set(headerTimestamp, now)
		q.Header.Set(headerSignature, strings.Join(sign(keys, m.id, now, m.body), " "))
	}
	return q, nil
}

// checkRedirect follows the redirects that keep method, body and encryption. Tokens stay with their host and port.
func (c *client) checkRedirect(q *http.Request, via []*http.Request) error {
	first := via[0].URL
	if q.Method != via[0].Method || len(via) > maxRedirects || first.Scheme == "https" && q.URL.Scheme != "https" {
		return http.ErrUseLastResponse
	}
	q.Header.Del("Referer") // the URL may be a secret
	if q.URL.Host != first.Host {
		q.Header.Del(cmp.Or(c.to.TokenHeader, "Authorization"))
	}
	return nil
}

// retryAfter returns the time for which a header Retry-After asks, or 0.
func retryAfter(h http.Header) (wait time.Duration) {
	if seconds, err := strconv.ParseUint(h.Get("Retry-After"), 10, 32); err == nil {
		wait = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(h.Get("Retry-After")); err == nil {
		wait = time.Until(at)
	}
	return min(wait, maxRetryAfter)
}

// causeOf describes the error of a request without its URL and ports.
func causeOf(err error) string {
	if u, ok := errors.AsType[*url.Error](err); ok {
		if u.Timeout() {
			return "timeout"
		}
		err = u.Err
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	return err.Error()
}
