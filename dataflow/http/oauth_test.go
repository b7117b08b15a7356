package http_test

import (
	"cmp"
	"fmt"
	nethttp "net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// An issuer is a token server, with a receiver that takes its tokens.
type issuer struct {
	lifetime  time.Duration
	expiresIn string // in JSON
	wantsForm bool
	denial    int // status for a token that is not valid
	receiver

	mu             sync.Mutex
	status         int // of all its answers, if not 0
	isLocked       bool
	expiries       map[string]time.Time
	asked, denials int
}

const clientSecret = "hush +/%:"

func (s *issuer) do(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *issuer) issue(w nethttp.ResponseWriter, q *nethttp.Request) {
	s.asked++
	id, secret, _ := q.BasicAuth()
	secret, _ = url.QueryUnescape(secret)
	if s.wantsForm {
		id, secret = q.PostFormValue("client_id"), q.PostFormValue("client_secret")
	}
	asks := fmt.Sprint(q.PostFormValue("grant_type"), ",", q.PostFormValue("scope"), ",", q.PostFormValue("audience"))
	if s.status != 0 || id != "shop" || secret != clientSecret || asks != "client_credentials,a b,orders" {
		w.Header().Set("Location", "https://other.test/")
		w.WriteHeader(cmp.Or(s.status, 401))
		fmt.Fprintf(w, `{"error":"invalid_client","error_description":%q}`, secret)
		return
	}
	token := fmt.Sprint("hush", s.asked)
	s.expiries["Bearer "+token] = time.Now().Add(s.lifetime)
	fmt.Fprintf(w, `{"access_token":%q,"expires_in":%s}`, token, s.expiresIn)
}

func (s *issuer) RoundTrip(q *nethttp.Request) (*nethttp.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := httptest.NewRecorder()
	switch {
	case q.URL.Host == "login.test":
		s.issue(w, q)
	case q.URL.Host != "receiver.test":
		panic("a request has gone to " + q.URL.Host)
	case s.isLocked || !time.Now().Before(s.expiries[q.Header.Get("Authorization")]):
		s.denials++
		nethttp.Error(w, q.Header.Get("Authorization"), s.denial)
	default:
		s.ServeHTTP(w, q)
	}
	return w.Result(), nil
}

// start posts ten events in a second.
func (s *issuer) start(t *testing.T, n int64, opts ...http.PostOption) job {
	s.expiries = map[string]time.Time{}
	to := http.Endpoint{
		URL: inMemory.URL, TokenURL: "https://login.test/token", ClientID: "shop",
		ClientSecret: secretFile(t, clientSecret), Scopes: "a,b", TokenParams: "audience=orders",
	}
	return start(t, slow(""), s.post(n, to, append(opts, http.WithTransport(s))...))
}

func TestTokensAreRenewed(t *testing.T) {
	long.Gate(t)
	for name, s := range map[string]*issuer{
		"in time":   {expiresIn: "10"},
		"a string":  {expiresIn: `"9.5"`, wantsForm: true},
		"after 401": {expiresIn: "3600", denial: 401},
		"after 403": {expiresIn: "null", denial: 403},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				s.lifetime = 10 * time.Second
				must(t, s.start(t, 400, http.RefuseOn(403), dataflow.OnRefused(dataflow.Drop)).wait())
				s.want(t, 400)
				if n := len(s.expiries); n < 4 || n > 9 || (s.denials > 0) != (s.denial != 0) {
					t.Errorf("%d tokens for 40 seconds, and %d denials", n, s.denials)
				}
			})
		})
	}
}

func TestTokenTroubles(t *testing.T) {
	long.Gate(t)
	for want, trouble := range map[string]func(*issuer){
		"login.test, which answers 503":                    func(s *issuer) { s.status = 503 },
		"307 Temporary Redirect":                           func(s *issuer) { s.status = 307 },
		"(invalid_client) without a token; check TokenURL": func(s *issuer) { s.status = 400 },
		"401 Unauthorized to a new token, too":             func(s *issuer) { s.isLocked = true },
	} {
		virtual.Test(t, func(t *testing.T) {
			s := &issuer{lifetime: 40 * time.Second, expiresIn: "40", denial: 401}
			j := s.start(t, 500)
			time.Sleep(5 * time.Second)
			s.do(func() { trouble(s) })
			time.Sleep(90 * time.Second)
			wantWait(t, j, want)
			s.do(func() {
				if s.isLocked && s.asked > 10 || s.asked > 150 || !s.isLocked && len(s.events) < 350 {
					t.Errorf("%s: %d requests for tokens, and %d events", want, s.asked, len(s.events))
				}
				s.status, s.isLocked = 0, false
			})
			must(t, j.wait())
			s.want(t, 500)
			if stats := j.Stats(); stats.Restarts() > 0 {
				t.Errorf("%s: %d restarts", want, stats.Restarts())
			}
		})
	}
}

func TestRefusalOmitsToken(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := &issuer{expiresIn: "60", isLocked: true, denial: 403}
		err := s.start(t, 1, http.RefuseOn(403)).wait()
		wantError(t, err, "403 Forbidden")
		if strings.Contains(err.Error(), "hush") {
			t.Errorf("got %v", err)
		}
	})
}
