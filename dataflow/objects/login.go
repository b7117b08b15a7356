package objects

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// loginFailure describes a store with which the client cannot log in. It returns "" for other errors. A missing
// permission is one of those: the store has accepted the key, and sinks do without some permissions.
func loginFailure(err error) string {
	switch answer := answerOf(err); {
	case isUntrusted(err):
		return "whose certificate is not trusted"
	case errors.Is(err, http.ErrSchemeMismatch):
		return "which answers without TLS"
	case answer.wantsTLS:
		return "which demands TLS"
	case slices.Contains(keyRefusals, answer.Code), answer.Code == clockSkewed:
		return "which refuses the login: " + answer.Code
	}
	return ""
}

func isUntrusted(err error) bool { return errors.As(err, new(*tls.CertificateVerificationError)) }

// loginCause returns what a request waits for if it has no keys or cannot log in again, and otherwise the zero value.
func (c *client) loginCause(err error) remote.Cause {
	if operator.IsUnavailable(err) { // only the source of keys returns such errors
		return remote.Cause{
			What:   fmt.Sprintf("the keys of %s, which are unavailable", c.keys.origin),
			Remedy: "check what provides or renews these keys; the job keeps retrying",
		}
	}
	if state := loginFailure(err); state != "" && c.login.HasSucceeded() {
		advice, _ := c.remedy(err)
		return remote.Cause{What: fmt.Sprintf("the store %s, %s", &c.endpoint, state), Remedy: advice}
	}
	return remote.Cause{}
}

// refuseStart makes an error of [Store.connect] permanent. A file that is unavailable, such as a secret, counts as a
// refused login, so that a restart waits for it.
func refuseStart(err error) error {
	if operator.IsUnavailable(err) {
		return operator.Denied(errors.New(err.Error()))
	}
	return operator.Permanent(err)
}

// A reloadingTransport reads the file of authorities again after it has met a certificate that it does not trust.
type reloadingTransport struct {
	load    func() (*http.Transport, error)
	current atomic.Pointer[http.Transport]
}

func newReloadingTransport(load func() (*http.Transport, error)) (*reloadingTransport, error) {
	t := &reloadingTransport{load: load}
	first, err := load()
	t.current.Store(first)
	return t, err
}

func (t *reloadingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	used := t.current.Load()
	answer, err := used.RoundTrip(r)
	if isUntrusted(err) {
		if next, err := t.load(); err == nil && t.current.CompareAndSwap(used, next) {
			used.CloseIdleConnections()
		}
	}
	return answer, err
}

func (t *reloadingTransport) CloseIdleConnections() { t.current.Load().CloseIdleConnections() }
