package kafka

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
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/flyball-stream/flyball/dataflow/remote"
)

// oauth returns the mechanism OAUTHBEARER. The token is the password, or comes from the token
// endpoint or a cloud identity.
func (c Cluster) oauth() (sasl.Mechanism, error) {
	extensions := map[string]string{}
	for _, e := range c.Extensions {
		name, value, ok := strings.Cut(e, "=")
		if !ok {
			return nil, fmt.Errorf("SASL extension %q; want NAME=VALUE", e)
		}
		extensions[name] = value
	}

	if c.Password.IsIdentity() {
		return identityMechanism{c.Password, extensions}, nil
	}
	token := func(context.Context) (string, error) { return c.Password.Value() }
	if c.TokenURL != "" {
		endpoint, err := newTokenEndpoint(c)
		if err != nil {
			return nil, err
		}
		token = endpoint.token
	}
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := token(ctx)
		return oauth.Auth{Token: token, Extensions: extensions}, err
	}), nil
}

// A tokenEndpoint gets access tokens with the client credentials grant of OAuth 2.0.
type tokenEndpoint struct {
	cluster Cluster
	name    string // the URL without a password
}

// tokenTimeout limits a request for a token, so that its error comes within answerTime.
const tokenTimeout = 5 * time.Second

func newTokenEndpoint(c Cluster) (*tokenEndpoint, error) {
	u, err := url.Parse(c.TokenURL)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return nil, errors.New("the token URL is not valid; want one such as https://login.example.com/token")
	}
	if c.User == "" {
		return nil, errors.New("a token URL needs the ID of the OAuth client as the user")
	}
	e := &tokenEndpoint{c, u.Redacted()}
	_, err = e.newClient()
	return e, err
}

// newClient returns a client for one request, with the present content of the file of authorities.
func (e *tokenEndpoint) newClient() (*http.Client, error) {
	config, err := remote.TLS{CA: e.cluster.TokenCA}.Config()
	if err != nil {
		return nil, &secretError{fmt.Errorf("token endpoint: %w", err)}
	}

	transport := remote.Transport(config, tokenTimeout)
	transport.DisableKeepAlives = true
	// A redirect could take the secret to another host.
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &http.Client{Transport: lenientTransport{transport}, CheckRedirect: stay}, nil
}

// A lenientTransport asks for JSON, and mends two answers of endpoints that package oauth2 would refuse: JSON that is
// declared as plain text, and a lifetime with a fraction.
type lenientTransport struct{ http.RoundTripper }

var fraction = regexp.MustCompile(`("expires_in"\s*:\s*"?\d+)\.\d+`)

func (t lenientTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Accept", "application/json")
	answer, err := t.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, 1<<20))
	if err != nil {
		return nil, err
	}
	answer.Header.Set("Content-Type", "application/json")
	answer.Body = io.NopCloser(bytes.NewReader(fraction.ReplaceAll(body, []byte("$1"))))
	return answer, nil
}

// request asks for a token. The credentials go into the header, as RFC 6749 prefers. Some endpoints take them only in
// the form, so a refusal is followed by a second request. The library's own second try would follow outages, too.
func (e *tokenEndpoint) request(ctx context.Context, secret string) (*oauth2.Token, error) {
	client, err := e.newClient()
	if err != nil {
		return nil, err
	}
	ctx = context.WithValue(ctx, oauth2.HTTPClient, client)
	config := clientcredentials.Config{
		ClientID: e.cluster.User, ClientSecret: secret, TokenURL: e.cluster.TokenURL, Scopes: e.cluster.Scopes,
		AuthStyle: oauth2.AuthStyleInHeader,
	}
	t, err := config.Token(ctx)
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok && !isPassingStatus(refusal.Response.StatusCode) {
		config.AuthStyle = oauth2.AuthStyleInParams
		return config.Token(ctx)
	}
	return t, err
}

func isPassingStatus(status int) bool {
	return status >= 500 || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}

// grants has a *grant for each grantKey. All clients of the process share it, because a sink has
// many, and endpoints limit the rate of requests.
var grants sync.Map

type grantKey struct{ url, client, secret, scopes string }

// A grant is the latest token for a grantKey.
type grant struct {
	mu             sync.Mutex
	token          string
	renew, expires time.Time
	refused        time.Time // when a broker's refusal has last caused a renewal
}

func grantOf(c Cluster, secret string) *grant {
	shared, _ := grants.LoadOrStore(grantKey{c.TokenURL, c.User, secret, strings.Join(c.Scopes, " ")}, &grant{})
	return shared.(*grant)
}

// A tokenRenewer is a hook that has a token renewed if a broker refuses it, as after the issuer has
// changed its keys.
type tokenRenewer struct{ cluster Cluster }

// refusedTokenPause is the least time between two such renewals, because issuers limit and bill tokens.
const refusedTokenPause = 30 * time.Second

// OnBrokerConnect takes the result of a login.
func (r tokenRenewer) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if !errors.Is(err, kerr.SaslAuthenticationFailed) {
		return
	}
	secret, err := r.cluster.Password.Value()
	if err != nil {
		return
	}
	g := grantOf(r.cluster, secret)
	g.mu.Lock()
	defer g.mu.Unlock()
	if now := time.Now(); now.Sub(g.refused) >= refusedTokenPause {
		g.renew, g.refused = now, now
	}
}

// unknownLifetime is assumed for a token if the endpoint does not say when it expires.
const unknownLifetime = time.Minute

// token returns a valid token. It asks for a new one when half of the lifetime has passed, and
// keeps the old one while it is valid if that fails.
func (e *tokenEndpoint) token(ctx context.Context) (string, error) {
	c := e.cluster
	secret, err := c.Password.Value()
	if err != nil {
		return "", err
	}
	g := grantOf(c, secret)

	// The time runs while other connections ask, so that they do not wait for one timeout after the other.
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	g.mu.Lock()
	defer g.mu.Unlock()

	asked := time.Now()
	if asked.Before(g.renew) {
		return g.token, nil
	}
	switch t, err := e.request(ctx, secret); {
	case err == nil:
		lifetime := cmp.Or(max(time.Until(t.Expiry), 0), unknownLifetime)
		g.token, g.renew, g.expires = t.AccessToken, asked.Add(lifetime/2), asked.Add(lifetime)
	case !time.Now().Before(g.expires):
		return "", e.explain(err)
	}
	return g.token, nil
}

// A tokenError is a failure of the token endpoint. It does not wrap its cause, which would be taken
// for a failure of a broker.
type tokenError struct {
	text      string
	isPassing bool
}

func (e *tokenError) Error() string { return e.text }

// explain adds the endpoint and a remedy to an error. It omits the body of a response, which may
// repeat the secret.
func (e *tokenEndpoint) explain(err error) error {
	fail := func(isPassing bool, format string, args ...any) error {
		return &tokenError{"the token endpoint " + e.name + fmt.Sprintf(format, args...), isPassing}
	}
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		status := refusal.Response.StatusCode
		answer := strings.TrimSpace(fmt.Sprintf("%d %s %.64s", status, http.StatusText(status), refusal.ErrorCode))
		if isPassingStatus(status) {
			return fail(true, " answers %s; try again when it is ready", answer)
		}
		return fail(false, " answers %s; check the token URL, the scopes, and the client's ID (user) and secret "+
			"(password)", answer)
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	if isCertificateError(err) {
		return fail(false, ": %v; give the authority that signed its certificate (token CA)", err)
	}
	return fail(true, " gives no token: %v; check the token URL", err)
}
