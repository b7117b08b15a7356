package http

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A grant has the access token of OAuth's client credentials, and decides when to replace it.
type grant struct {
	mu              sync.Mutex
	token           string
	got             time.Time
	renews, expires time.Time
	isDenied        bool           // the receiver has not taken the token
	denials         remote.Backoff // the least age at which such a token is replaced
}

// noExpiry is the lifetime of a token if its server names none. It is replaced when the receiver denies it.
const noExpiry = 24 * time.Hour

// current returns the token, or "" if there is none that is valid, and whether it is time to ask for another.
func (g *grant) current(now time.Time) (token string, isDue bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !now.Before(g.expires) {
		return "", true
	}
	return g.token, !now.Before(g.renews)
}

func (g *grant) set(token string, now time.Time, lifetime time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.token, g.got, g.isDenied = token, now, false
	g.renews, g.expires = now.Add(lifetime/2), now.Add(lifetime)
}

// postpone keeps the token for half of its remaining time, because its server has given no other.
func (g *grant) postpone(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.renews = now.Add(g.expires.Sub(now) / 2)
}

// note takes the receiver's opinion of a token. While it denies new ones, too, they are replaced ever more slowly,
// because servers limit and bill tokens.
func (g *grant) note(token string, isDenied bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if token != g.token || g.isDenied {
		return
	}
	if !isDenied {
		g.denials.Reset()
		return
	}
	g.isDenied, g.denials.First, g.denials.Max = true, time.Second, time.Minute
	if at := g.got.Add(g.denials.Next()); at.Before(g.expires) {
		g.expires = at
	}
}

// accessToken returns a valid token. Calls do not overlap. Errors complete the sentence "the step waits for".
func (c *client) accessToken(ctx context.Context) (string, error) {
	now := time.Now()
	token, isDue := c.grant.current(now)
	if !isDue {
		return token, nil
	}
	next, lifetime, err := c.fetchToken(ctx)
	if err == nil {
		c.grant.set(next, now, lifetime)
		c.site.Count("tokens", 1)
		return next, nil
	}
	if token, _ = c.grant.current(time.Now()); token != "" {
		c.grant.postpone(time.Now())
		return token, nil
	}
	c.delay(time.Second) // or each lane would ask at once
	return "", err
}

// tokenErrors are the codes of RFC 6749. No other part of an answer is shown, because it may repeat the secret.
var tokenErrors = []string{
	"invalid_request", "invalid_client", "invalid_grant", "unauthorized_client", "unsupported_grant_type",
	"invalid_scope", "access_denied",
}

// fetchToken asks the token server. The credentials go into the header, as RFC 6749 prefers. Some servers take them
// only in the form, so a refusal is followed by a second request.
func (c *client) fetchToken(ctx context.Context) (token string, lifetime time.Duration, err error) {
	secret, err := c.to.clientSecret()
	if err != nil {
		return "", 0, fmt.Errorf("a usable secret (%w)", err)
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.to.Timeout, defaultTimeout))
	defer cancel()
	a, err := c.askForToken(ctx, secret, false)
	if err == nil && !isPassing(a.Status) && a.Status/100 == 4 {
		a, err = c.askForToken(ctx, secret, true)
	}
	u, _ := url.Parse(c.to.TokenURL) // Endpoint.check has parsed it
	server := "the token server " + u.Host
	if err != nil {
		return "", 0, fmt.Errorf("%s, which does not answer (%s)", server, causeOf(err))
	}

	var fields struct {
		Token   string          `json:"access_token"`
		Seconds json.RawMessage `json:"expires_in"` // some servers send a string, or a fraction
		Error   string
	}
	_ = json.Unmarshal(a.Body, &fields) // the token is empty then
	if a.Status/100 == 2 && fields.Token != "" && isHeaderValue(fields.Token) {
		if lifetime, _ = time.ParseDuration(strings.Trim(string(fields.Seconds), `"`) + "s"); lifetime <= 0 {
			lifetime = noExpiry
		}
		return fields.Token, lifetime, nil
	}

	status := statusText(a.Status)
	if slices.Contains(tokenErrors, fields.Error) {
		status += " (" + fields.Error + ")"
	}
	if !isPassing(a.Status) {
		status += " without a token; check " + remedy.Say("TokenURL, ClientID, ClientSecret and Scopes")
	}
	c.delay(retryAfter(a.Header))
	return "", 0, fmt.Errorf("%s, which answers %s", server, status)
}

func (c *client) askForToken(ctx context.Context, secret string, isInForm bool) (Answer, error) {
	form, _ := url.ParseQuery(c.to.TokenParams) // Endpoint.check has parsed it
	form.Set("grant_type", "client_credentials")
	if scopes := strings.Fields(strings.ReplaceAll(c.to.Scopes, ",", " ")); len(scopes) > 0 {
		form.Set("scope", strings.Join(scopes, " "))
	}
	if isInForm {
		form.Set("client_id", c.to.ClientID)
		form.Set("client_secret", secret)
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, c.to.TokenURL, strings.NewReader(form.Encode()))
	if err != nil {
		return Answer{}, err
	}
	q.Header = http.Header{"Content-Type": {formType}, "Accept": {"application/json"}}
	if !isInForm {
		q.SetBasicAuth(url.QueryEscape(c.to.ClientID), url.QueryEscape(secret))
	}
	r, err := c.http.Transport.RoundTrip(q) // it follows no redirect, which could take the secret to another host
	if err != nil {
		return Answer{}, err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(io.LimitReader(r.Body, maxAnswer))
	return Answer{r.StatusCode, r.Header, body}, err
}

func (e Endpoint) clientSecret() (string, error) {
	secret, err := e.ClientSecret.Value()
	if err == nil && secret == "" && e.ClientSecret != "" {
		err = fmt.Errorf("secret %s is empty", e.ClientSecret)
	}
	return secret, err
}

// checkOAuth returns the mistakes of the fields for OAuth.
func (e Endpoint) checkOAuth() error {
	if e.TokenURL+e.ClientID+string(e.ClientSecret)+e.Scopes+e.TokenParams == "" {
		return nil
	}
	u, urlErr := url.Parse(e.TokenURL)
	switch _, paramsErr := url.ParseQuery(e.TokenParams); {
	case e.TokenURL == "" || e.ClientID == "" || e.ClientSecret == "":
		return errors.New("OAuth needs " + remedy.Say("TokenURL, ClientID and ClientSecret"))
	case urlErr != nil || !isWebURL(u) || u.User != nil:
		return errors.New(remedy.Say("TokenURL") + " is not valid; want https://HOST/PATH, without credentials")
	case paramsErr != nil:
		return errors.New(
			remedy.Say("TokenParams is not valid") + "; want NAME=VALUE&NAME=VALUE, with escapes as in a URL")
	case e.Token != "":
		return errors.New("both a token and " + remedy.Say("TokenURL") + " are set; remove one")
	}
	return nil
}
