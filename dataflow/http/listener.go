package http

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Listener describes where and how a source takes webhooks. As the field Hooks of a flow's parameters it defines the
// flags -hooks-address, -hooks-secret and so on. Secrets are read for each request. They may have several lines, any of
// which is accepted.
type Listener struct {
	// Sources with different paths may share an address. One beyond loopback needs Secret, Token or Anonymous.
	Address string `help:"HOST:PORT to listen on"`
	Path    string `help:"path of the requests; empty = /"`

	// Secret has the keys of signatures. They are those of Standard Webhooks, unless SignatureHeader is set or the
	// source has a [Sender] that verifies requests.
	Secret secret.Ref `help:"key of signatures, as env:NAME or @FILE"`
	// SignatureHeader names a header with the HMAC-SHA256 of the body in hex or base64, which may follow "sha256=".
	// Such a signature covers no time, so MaxAge does not apply.
	SignatureHeader string        `help:"header with the HMAC-SHA256 of the body, such as X-Hub-Signature-256"`
	MaxAge          time.Duration `help:"how far the time of a signature may be from now; 0 = 5m"`
	Token           secret.Ref    `help:"bearer token of senders, as env:NAME or @FILE"`
	TokenHeader     string        `help:"header whose whole value is the token, such as X-Gitlab-Token"`
	User            string        `help:"user of Basic authentication, whose password is the token"`
	Anonymous       bool          `help:"take requests without a signature or token from other machines"`
	Cert            string        `help:"PEM file of the server's certificate, for https"`
	Key             string        `help:"PEM file of its private key"`

	// IDHeader names the header by which repeated requests are known. The default is the first of Webhook-Id,
	// Svix-Id, X-GitHub-Delivery and Idempotency-Key that a request has. Shopify needs X-Shopify-Webhook-Id.
	IDHeader string        `help:"header with the ID of a request"`
	Remember time.Duration `help:"time for which a repeated ID is dropped; 0 = 24h, negative = never"`
	// RefuseReusedIDs answers 422 to a request whose ID has come with another body. By default it gets 202, and is
	// dropped and logged. Bodies are compared only for the latest 10,000 IDs since the flow last started or moved.
	RefuseReusedIDs bool `help:"answer 422 if a recent ID comes with another body"`
	// Headers names the headers that [Webhook.Header] gets, separated by commas.
	Headers string `help:"headers that records keep, separated by commas"`

	// Status replaces 202 for senders that demand 200 or 204.
	Status int `help:"status of accepted requests; 0 = 202"`

	// MaxBody limits a body as it comes, and again after decompression.
	MaxBody    int64         `help:"most bytes of a body; 0 = 1 MiB"`
	MaxPending int64         `help:"most bytes of unanswered requests; 0 = 32 MiB"`
	Timeout    time.Duration `help:"time to send a body, and again to wait for its checkpoint; 0 = 30s"`
	// By default, Gather is shorter if the flow commits more often anyway.
	Gather time.Duration `help:"least time between the checkpoints that requests cause; 0 = 100ms"`

	// AllowGaps lets the flow resume from an older checkpoint than its latest. The webhooks since then are lost.
	AllowGaps bool `help:"resume from an older checkpoint, although that loses webhooks"`
}

func (l Listener) withDefaults() Listener {
	l.Path, l.Status = cmp.Or(l.Path, "/"), cmp.Or(l.Status, http.StatusAccepted)
	l.MaxAge, l.Remember = cmp.Or(l.MaxAge, 5*time.Minute), cmp.Or(l.Remember, 24*time.Hour)
	l.MaxBody, l.Timeout = cmp.Or(l.MaxBody, 1<<20), cmp.Or(l.Timeout, defaultTimeout)
	l.MaxPending = cmp.Or(l.MaxPending, max(32<<20, 2*l.MaxBody))
	return l
}

// check returns the mistakes of a listener that has its defaults.
func (l *Listener) check(from *Sender) error {
	host, port, _ := net.SplitHostPort(l.Address)
	isLocal := host == "localhost" || net.ParseIP(host).IsLoopback()
	switch number, _ := strconv.ParseUint(port, 10, 16); {
	case number == 0:
		return fmt.Errorf("the address is %q; want HOST:PORT, such as localhost:8090", l.Address)
	case from.needsSecret && from.Verify != nil && l.Secret == "":
		return errors.New("the sender's requests cannot be verified " + remedy.Say("without a Secret"))
	case !isLocal && !l.checksSenders(from) && !l.Anonymous:
		return fmt.Errorf("all who reach %s could add records; set "+
			remedy.Say("Secret or Token, or else Anonymous"), l.Address)
	case !strings.HasPrefix(l.Path, "/"):
		return fmt.Errorf("the path is %q; it must begin with a slash", l.Path)
	case l.SignatureHeader != "" && l.Secret == "":
		return errors.New(remedy.Say("SignatureHeader needs a Secret"))
	case l.SignatureHeader != "" && from.Verify != nil:
		return errors.New("the sender has its own signatures; " + remedy.Say("remove SignatureHeader"))
	case l.TokenHeader != "" && (l.Token == "" || l.User != "" || !isHeaderName(l.TokenHeader)):
		return fmt.Errorf(remedy.Say("TokenHeader is %q; want the name of a header, with a Token and no User"),
			l.TokenHeader)
	case l.User != "" && (l.Token == "" || strings.Contains(l.User, ":")):
		return remedy.Error("a User needs a Token as its password, and has no colon")
	case l.Status/100 != 2:
		return fmt.Errorf("the status is %d; want 200 to 299", l.Status)
	case l.RefuseReusedIDs && l.Remember < 0:
		return errors.New(remedy.Say("RefuseReusedIDs needs a Remember that is not negative"))
	case (l.Cert == "") != (l.Key == ""):
		return errors.New("https needs both " + remedy.Say("Cert and Key"))
	case min(l.MaxAge, l.Timeout, l.Gather) < 0 || l.MaxBody < 0:
		return errors.New("MaxAge, MaxBody, Timeout and Gather must not be negative")
	case l.MaxPending < l.MaxBody+requestBytes:
		return fmt.Errorf(remedy.Say("MaxPending is %d; one request needs %d"), l.MaxPending, l.MaxBody+requestBytes)
	}
	return nil
}

func (l *Listener) checksSenders(from *Sender) bool {
	return l.Secret != "" || l.Token != "" || from.Verify != nil
}

// credentials are the secrets of a listener at one time.
type credentials struct{ keys, tokens [][]byte }

func (l *Listener) readCredentials(from *Sender) (c credentials, err error) {
	if c.tokens, err = readKeys(l.Token); err != nil {
		return c, err
	}
	if l.SignatureHeader != "" || from.Verify != nil {
		c.keys, err = readKeys(l.Secret)
	} else {
		c.keys, err = readStandardKeys(l.Secret)
	}
	return c, err
}

func (l *Listener) checkToken(q *http.Request, tokens [][]byte) *rejection {
	scheme, token, _ := strings.Cut(q.Header.Get("Authorization"), " ")
	isValid, want, reason := strings.EqualFold(scheme, "Bearer"), "Bearer", "Authorization lacks a valid bearer token"
	if l.TokenHeader != "" {
		token, isValid = q.Header.Get(l.TokenHeader), true
		want, reason = "Token", l.TokenHeader+" lacks a valid token"
	} else if l.User != "" {
		user, password, _ := q.BasicAuth()
		token, isValid = password, user == l.User
		want, reason = "Basic", "Authorization lacks a valid user and password"
	}
	if len(tokens) == 0 || hasKey(tokens, token) && isValid {
		return nil
	}
	return reject(http.StatusUnauthorized, "the header "+reason).with("WWW-Authenticate", want+` realm="webhooks"`)
}

// verify checks the signature over the bytes of a body.
func (l *Listener) verify(from *Sender, q *Request, keys [][]byte) error {
	switch {
	case from.Verify != nil:
		return from.Verify(q, keys, l.MaxAge)
	case l.SignatureHeader != "":
		return verifyBody(l.SignatureHeader, q, keys)
	case len(keys) > 0:
		return verifyStandard(q, keys, l.MaxAge)
	}
	return nil
}

func (l *Listener) idOf(h http.Header) string {
	if l.IDHeader != "" {
		return h.Get(l.IDHeader)
	}
	return cmp.Or(standardHeader(h, headerID), h.Get("X-GitHub-Delivery"), h.Get("Idempotency-Key"))
}

// keptHeaders returns the headers that a record keeps, or nil.
func (l *Listener) keptHeaders(h http.Header) (kept map[string]string) {
	for name := range strings.SplitSeq(l.Headers, ",") {
		name = strings.TrimSpace(name)
		if values := h.Values(name); len(values) > 0 {
			if kept == nil {
				kept = map[string]string{}
			}
			kept[name] = toUTF8(strings.Join(values, ", "))
		}
	}
	return kept
}

// standardHeader returns a header of Standard Webhooks, which Svix sends under other names.
func standardHeader(h http.Header, name string) string {
	return cmp.Or(h.Get(name), h.Get(strings.Replace(name, "Webhook", "Svix", 1)))
}

// toUTF8 converts the value of a header from Latin-1, which Python sends, unless it is UTF-8. Sinks would refuse it.
func toUTF8(value string) string {
	if utf8.ValidString(value) {
		return value
	}
	var text []byte
	for _, c := range []byte(value) {
		text = utf8.AppendRune(text, rune(c))
	}
	return string(text)
}
