package http

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Request is a request to a [Listener]. Functions that get one must not change it.
type Request struct {
	Method string
	Query  url.Values
	Header http.Header
	Body   []byte // after decompression, except for [Sender.Verify]

	maxRecords int
}

// An Answer is the answer to a request. A [Listener] sends its body as plain text, unless Header has a Content-Type.
type Answer struct {
	Status int
	Header http.Header
	Body   []byte
}

func (a *Answer) write(w http.ResponseWriter) {
	h := w.Header()
	for name, values := range a.Header {
		h[http.CanonicalHeaderKey(name)] = slices.Clone(values)
	}
	if len(a.Body) > 0 {
		h.Set("Content-Type", cmp.Or(h.Get("Content-Type"), "text/plain; charset=utf-8"))
		h.Set("X-Content-Type-Options", "nosniff")
	}
	h.Set("Content-Length", strconv.Itoa(len(a.Body)))
	w.WriteHeader(cmp.Or(a.Status, http.StatusOK))
	_, _ = w.Write(a.Body) // the sender repeats a request without an answer
}

// A Sender is the protocol of a service that sends webhooks; see [From]. Each function may be nil. A listener calls
// them in this order, for several requests at the same time. A panic is logged, and answered with 500.
type Sender struct {
	// Handshake sees each request before any check and without its body, whatever its method. If it returns an answer,
	// that is sent at once, by default with 200, and the request is no record.
	Handshake func(*Request) *Answer
	// Verify checks a request in place of the listener's signatures. It gets the body as it came, the lines of
	// [Listener.Secret], and [Listener.MaxAge]. Its error is logged, and sent with 401.
	Verify func(q *Request, keys [][]byte, maxAge time.Duration) error
	// Challenge is like Handshake for a request that has passed the checks, with its body.
	Challenge func(*Request) *Answer
	// ID returns the ID by which a repeated request is known. If that is empty, [Listener.IDHeader] applies.
	ID func(*Request) string
	// Accept returns the answer to send when the request is durable, by default with [Listener.Status].
	Accept func(*Request) Answer

	needsSecret bool
}

// Stripe returns the sender Stripe. Secret is the endpoint's signing secret, and the event's ID marks repetitions.
func Stripe() Sender {
	return Sender{
		Verify: verifyStripe, needsSecret: true,
		ID: func(q *Request) string { return parse[struct{ ID string }](q).ID },
	}
}

func verifyStripe(q *Request, keys [][]byte, maxAge time.Duration) error {
	const header = "Stripe-Signature"
	parts := url.Values{}
	for part := range strings.SplitSeq(q.Header.Get(header), ",") {
		name, value, _ := strings.Cut(part, "=")
		parts.Add(name, value)
	}
	if !hasHexMAC(keys, parts.Get("t")+".", q.Body, parts["v1"]...) {
		return errSignature(header)
	}
	return checkAge(header, parts.Get("t"), maxAge)
}

// Slack returns the sender of Slack's events, commands and interactions. Secret is the app's signing secret, and the ID
// is that of the event. It answers Slack's challenge, and accepts with 200.
func Slack() Sender {
	return Sender{
		Verify: verifySlack, Challenge: challengeSlack, Accept: acceptOK, needsSecret: true,
		ID: func(q *Request) string { return parse[slackEvent](q).ID },
	}
}

type slackEvent struct {
	Type, Challenge string
	ID              string `json:"event_id"`
}

func verifySlack(q *Request, keys [][]byte, maxAge time.Duration) error {
	const header, timeHeader = "X-Slack-Signature", "X-Slack-Request-Timestamp"
	at := q.Header.Get(timeHeader)
	if !hasHexMAC(keys, "v0:"+at+":", q.Body, strings.TrimPrefix(q.Header.Get(header), "v0=")) {
		return errSignature(header)
	}
	return checkAge(timeHeader, at, maxAge)
}

func challengeSlack(q *Request) *Answer {
	if e := parse[slackEvent](q); e.Type == "url_verification" {
		return &Answer{Body: []byte(e.Challenge)}
	}
	if mediaOf(q) == formType {
		if form, _ := url.ParseQuery(string(q.Body)); form.Has("ssl_check") {
			return &Answer{}
		}
	}
	return nil
}

// Meta returns the sender of Facebook, Instagram and WhatsApp. Secret is the app's secret. It answers the challenge of
// a subscription that has the verify token, and accepts with 200.
func Meta(verifyToken secret.Ref) Sender {
	return Sender{
		Handshake: func(q *Request) *Answer {
			if q.Method != http.MethodGet || q.Query.Get("hub.mode") != "subscribe" {
				return nil
			}
			switch tokens, err := readKeys(verifyToken); {
			case err != nil:
				return &Answer{Status: http.StatusServiceUnavailable, Body: []byte("the verify token cannot be read")}
			case !hasKey(tokens, q.Query.Get("hub.verify_token")):
				return &Answer{Status: http.StatusForbidden, Body: []byte("the verify token is wrong")}
			}
			return &Answer{Body: []byte(q.Query.Get("hub.challenge"))}
		},
		Verify: func(q *Request, keys [][]byte, _ time.Duration) error {
			return verifyBody("X-Hub-Signature-256", q, keys)
		},
		Accept: acceptOK, needsSecret: true,
	}
}

// MicrosoftGraph returns the sender of Microsoft Graph's change notifications. Secret is the clientState of the
// subscription, which each notification must have. It answers the validation of a subscription.
func MicrosoftGraph() Sender {
	return Sender{
		Handshake: func(q *Request) *Answer {
			if token := q.Query.Get("validationToken"); token != "" && q.Method == http.MethodPost {
				return &Answer{Body: []byte(token)}
			}
			return nil
		},
		Verify: func(q *Request, keys [][]byte, _ time.Duration) error {
			type notification struct{ ClientState string }
			all := parse[struct{ Value []notification }](q).Value
			isForeign := func(n notification) bool { return !hasKey(keys, n.ClientState) }
			if len(all) == 0 || slices.ContainsFunc(all, isForeign) {
				return errors.New("a notification lacks a valid clientState")
			}
			return nil
		},
		needsSecret: true,
	}
}

// CloudEvents returns a sender of CloudEvents, such as Azure Event Grid. It agrees to deliveries from an origin, such
// as eventgrid.azure.net, or with "*" from any. That checks no sender, so set [Listener.Token]. The ID consists of the
// event's id and a hash of its source; a batch of events has none.
func CloudEvents(origin string) Sender {
	return Sender{
		Handshake: func(q *Request) *Answer {
			asking := q.Header.Get("Webhook-Request-Origin")
			if q.Method != http.MethodOptions || asking == "" {
				return nil
			}
			if origin != "*" && !strings.EqualFold(origin, asking) {
				reason := fmt.Appendf(nil, "the origin %.100q may not send events", asking)
				return &Answer{Status: http.StatusForbidden, Body: reason}
			}
			return &Answer{Header: http.Header{
				"Webhook-Allowed-Origin": {asking}, "Webhook-Allowed-Rate": {"*"}, "Allow": {http.MethodPost},
			}}
		},
		ID: func(q *Request) string {
			type event struct{ ID, Source string }
			e := event{q.Header.Get("Ce-Id"), q.Header.Get("Ce-Source")}
			if e.ID == "" {
				e = parse[event](q)
			}
			if e.ID == "" {
				return ""
			}
			source := sha256.Sum256([]byte(e.Source))
			return fmt.Sprintf("%s@%x", e.ID, source[:8])
		},
	}
}

func acceptOK(*Request) Answer { return Answer{Status: http.StatusOK} }

// parse returns the fields of a T that a body has.
func parse[T any](q *Request) (v T) {
	_ = json.Unmarshal(q.Body, &v) // the source's format reports a body that is no record
	return v
}
