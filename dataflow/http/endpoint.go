package http

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// An Endpoint is a receiver of POST requests. As the field Alerts of a flow's parameters it defines the flags
// -alerts-url, -alerts-secret and so on. Secrets are read for each request, so they can be replaced while a flow runs.
type Endpoint struct {
	// URL is shown in plans. One that is itself a secret is given by its place, as env:NAME or @FILE.
	URL string `help:"http or https URL, or its place as env:NAME or @FILE"`
	// Secret has the keys that sign requests as Standard Webhooks says, one in each line.
	Secret secret.Ref `help:"key for signatures (whsec_...), as env:NAME or @FILE"`
	// Token is sent as a bearer token, or as the whole value of TokenHeader.
	Token       secret.Ref `help:"bearer token, as env:NAME or @FILE"`
	TokenHeader string     `help:"header whose whole value is the token, such as X-API-Key"`

	// TokenURL turns on the client credentials grant of OAuth 2.0, whose tokens are sent as bearer tokens. One is
	// replaced after half of its lifetime, and when the receiver answers 401 or 403.
	TokenURL     string     `help:"OAuth token endpoint, for client credentials"`
	ClientID     string     `help:"ID of the OAuth client"`
	ClientSecret secret.Ref `help:"its secret, as env:NAME or @FILE"`
	Scopes       string     `help:"OAuth scopes to ask for, separated by commas"`
	TokenParams  string     `help:"further parameters of the token request, such as audience=orders"`

	// CA, Cert and Key also apply to TokenURL.
	CA   string `help:"PEM file of the authorities to trust instead of the system's"`
	Cert string `help:"PEM file of the client's certificate"`
	Key  string `help:"PEM file of its private key"`

	// Timeout is the time after which a request is repeated. The default is 30 seconds.
	Timeout time.Duration `help:"time for one request; 0 = 30s"`
}

const defaultTimeout = 30 * time.Second

func (e Endpoint) hasSecretURL() bool {
	return strings.HasPrefix(e.URL, "env:") || strings.HasPrefix(e.URL, "@")
}

// check returns the mistakes that show without I/O.
func (e Endpoint) check() error {
	switch {
	case e.Timeout < 0:
		return fmt.Errorf("the timeout is %v; want 0 or more", e.Timeout)
	case e.TokenHeader != "" && (e.Token == "" || !isHeaderName(e.TokenHeader)):
		return fmt.Errorf(remedy.Say("TokenHeader")+" is %q; it needs a token, and must be the name of a header",
			e.TokenHeader)
	case e.hasSecretURL():
		return nil
	}
	u, err := e.url()
	if err == nil && u.User != nil {
		return errors.New("the URL has credentials, which plans would show; give its place as env:NAME or @FILE")
	}
	return err
}

// url reads the URL. Its errors do not quote it.
func (e Endpoint) url() (u *url.URL, err error) {
	text := e.URL
	if e.hasSecretURL() {
		if text, err = secret.Ref(text).Value(); err != nil {
			return nil, err
		}
	}
	if u, err = url.Parse(text); err != nil || !isWebURL(u) {
		return nil, errors.New("the URL is not valid; want https://HOST/PATH or http://HOST/PATH")
	}
	return u, nil
}

func isWebURL(u *url.URL) bool { return (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" }

func isHeaderName(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r)
	})
}

func isHeaderValue(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f })
}
