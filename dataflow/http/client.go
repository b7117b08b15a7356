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
	"github.com/flyball-stream/flyball/dataflow/remote"
)

const (
	maxPause      = 5 * time.Second // between repetitions, unless the receiver asks for more
	maxRetryAfter = time.Hour
	maxRedirects  = 5
	maxAnswer     = 64 << 10 // bytes that are read, so that the connection can be used again
	maxQuoted     = 200      // bytes of an answer in an error
)

// A client sends the requests of one attempt.
type client struct {
	to        Endpoint
	header    http.Header
	refusing  []int
	accepting []int
	site      operator.Site
	outage    *remote.Outage
	http      http.Client

	mu        sync.Mutex
	notBefore time.Time // from Retry-After; it holds for all requests
}

// A refusal is an answer that says that the body will never be accepted.
type refusal struct{ error }

func (e refusal) Unwrap() error { return e.error }

// post repeats a request until it is accepted, it is refused, or ctx ends.
func (c *client) post(ctx context.Context, id string, body []byte) error {
	shown, end := "", func() {}
	defer func() { end() }()
	for pauses := (remote.Backoff{Max: maxPause}); ; {
		if err := c.awaitTurn(ctx); err != nil {
			return err
		}
		err := c.try(ctx, id, body)
		if err == nil || errors.As(err, new(refusal)) {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		c.site.Count("retries", 1)
		if what := err.Error(); what != shown {
			end()
			shown, end = what, c.outage.Begin(what)
		}
		if err := pauses.Pause(ctx); err != nil {
			return err
		}
	}
}

func (c *client) awaitTurn(ctx context.Context) error {
	c.mu.Lock()
	wait := time.Until(c.notBefore)
	c.mu.Unlock()
	if wait <= 0 {
		return ctx.Err()
	}
	return (&remote.Backoff{First: wait, Max: wait}).Pause(ctx)
}

// try sends a request once. An error that is no refusal completes the sentence "the step waits for". Errors name the
// host alone, because the rest of the URL may be a secret.
func (c *client) try(ctx context.Context, id string, body []byte) (err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.to.Timeout, defaultTimeout))
	defer cancel()
	q, err := c.newRequest(ctx, id, body)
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
	answer, _ := io.ReadAll(io.LimitReader(r.Body, maxAnswer))

	status := fmt.Sprint(r.StatusCode, " ", http.StatusText(r.StatusCode))
	switch code := r.StatusCode; {
	case code/100 == 2, slices.Contains(c.accepting, code):
		return nil
	case slices.Contains(c.refusing, code):
		return refusal{operator.Errorf("%s answers %s: %q", q.URL.Host, status,
			operator.Private(answer[:min(len(answer), maxQuoted)]))}
	case code/100 == 3:
		status += "; this redirect is not followed, so name the final URL"
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		status += "; check the token and the secret"
	case code == http.StatusConflict:
		status += "; if that says that it has the record, use the option http.AcceptOn, or else http.RefuseOn"
	case code/100 == 4 && code != http.StatusRequestTimeout && code != http.StatusTooManyRequests:
		status += "; check the URL, or if the record is the cause, use the option http.RefuseOn"
	}
	c.obey(r.Header.Get("Retry-After"))
	return fmt.Errorf("the receiver %s, which answers %s", q.URL.Host, status)
}

func (c *client) newRequest(ctx context.Context, id string, body []byte) (*http.Request, error) {
	u, urlErr := c.to.url()
	token, tokenErr := c.to.Token.Value()
	keys, keysErr := readStandardKeys(c.to.Secret)
	if err := errors.Join(urlErr, tokenErr, keysErr); err != nil {
		return nil, err
	}
	if c.to.Token != "" && (token == "" || !isHeaderValue(token)) {
		return nil, fmt.Errorf("secret %s is empty, or has several lines", c.to.Token)
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, u.String(), bytes.NewReader(body))
	if err != nil {
		return nil, errors.Unwrap(err)
	}

	q.Header = c.header.Clone()
	q.Host = cmp.Or(q.Header.Get("Host"), q.Host)
	q.Header.Set("Content-Type", cmp.Or(q.Header.Get("Content-Type"), "application/json"))
	q.Header.Set("Idempotency-Key", id)
	if c.to.TokenHeader != "" {
		q.Header.Set(c.to.TokenHeader, token)
	} else if token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	if len(keys) > 0 {
		now := strconv.FormatInt(time.Now().Unix(), 10)
		q.Header.Set(headerID, id)
		q.Header.Set(headerTimestamp, now)
		q.Header.Set(headerSignature, strings.Join(sign(keys, id, now, body), " "))
	}
	return q, nil
}

// checkRedirect follows the redirects that keep method, body and encryption. Tokens stay with their host and port.
func (c *client) checkRedirect(q *http.Request, via []*http.Request) error {
	first := via[0].URL
	if q.Method != http.MethodPost || len(via) > maxRedirects || first.Scheme == "https" && q.URL.Scheme != "https" {
		return http.ErrUseLastResponse
	}
	q.Header.Del("Referer") // the URL may be a secret
	if q.URL.Host != first.Host {
		q.Header.Del(cmp.Or(c.to.TokenHeader, "Authorization"))
	}
	return nil
}

// obey delays all requests as a header Retry-After asks.
func (c *client) obey(retryAfter string) {
	var wait time.Duration
	if seconds, err := strconv.ParseUint(retryAfter, 10, 32); err == nil {
		wait = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(retryAfter); err == nil {
		wait = time.Until(at)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if at := time.Now().Add(min(wait, maxRetryAfter)); at.After(c.notBefore) {
		c.notBefore = at
	}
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
