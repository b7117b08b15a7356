package kafka

import (
	"encoding/json"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An issuer is a token endpoint for the client "shop", which it knows as the user alice.
type issuer struct {
	issued atomic.Int32
	isDown atomic.Bool
}

const clientSecret = "s3:c%r+t &"

func (i *issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	client, secret, _ := r.BasicAuth()
	secret, _ = url.QueryUnescape(secret) // RFC 6749, section 2.3.1
	switch {
	case i.isDown.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	case client != "shop" || secret != clientSecret || r.PostFormValue("grant_type") != "client_credentials" ||
		r.PostFormValue("scope") != "read write":
		w.WriteHeader(http.StatusUnauthorized)
		answer := map[string]string{"error": "invalid_client", "error_description": r.Form.Encode()}
		_ = json.NewEncoder(w).Encode(answer)
	default:
		i.issued.Add(1)
		_ = json.NewEncoder(w).Encode(map[string]any{"access_token": unsignedToken("alice"), "expires_in": 3600})
	}
}

// TestTokenEndpoint reads a topic with tokens from an endpoint, after following the remedies of errors.
func TestTokenEndpoint(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	write(t, producer(t, c), numbers(topic, 0, 1, 1))
	allow(t, c, "alice", topic)
	var endpoint issuer
	server := httptest.NewUnstartedServer(&endpoint)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()

	at := listener(t, c, userListener)
	at.TokenURL, at.Scopes, at.Extensions = server.URL, []string{"read", "write"}, []string{"logicalCluster=a"}
	login := func(secret string) error {
		s := texts(at.as(t, "", "shop", secret), topic)
		err := s.Start(t.Context(), operator.Site{})
		if err == nil {
			read(t, openAll(t, s)[0], 1)
		}
		return err
	}
	wantPermanent(t, login(clientSecret), server.URL, "token CA")
	at.TokenCA = filepath.Join(t.TempDir(), "ca.pem")
	block := &pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}
	must(t, os.WriteFile(at.TokenCA, pem.EncodeToMemory(block), 0o600))
	err := login("mistyped")
	wantPermanent(t, err, "401", "invalid_client", "secret (password)")
	if strings.Contains(err.Error(), "mistyped") {
		t.Errorf("the error shows the secret: %v", err)
	}

	// age makes the token due for renewal, with some time left.
	age := func(left time.Duration) {
		shared, _ := grants.Load(grantKey{server.URL, "shop", clientSecret, "read write"})
		g := shared.(*grant)
		g.mu.Lock()
		defer g.mu.Unlock()
		g.renew, g.expires = time.Now(), time.Now().Add(left)
	}
	must(t, login(clientSecret))
	must(t, login(clientSecret))
	endpoint.isDown.Store(true)
	age(time.Hour)
	must(t, login(clientSecret))
	age(0)
	if err := login(clientSecret); !operator.IsUnavailable(err) || !strings.Contains(err.Error(), "503") {
		t.Errorf("without a valid token: got %v, want an error that the endpoint is unavailable", err)
	}
	endpoint.isDown.Store(false)
	must(t, login(clientSecret))
	if n := endpoint.issued.Load(); n != 2 {
		t.Errorf("the endpoint has issued %d tokens, want 2", n)
	}
}

// TestRefusedToken has a broker refuse a token that has not expired. The next login gets a new one.
func TestRefusedToken(t *testing.T) {
	t.Parallel()
	var issued atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		token := unsignedToken("alice")
		if issued.Add(1) == 1 {
			token = "revoked"
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"access_token": token, "expires_in": 3600})
	}))
	defer server.Close()
	at := listener(t, brokers(t), userListener).as(t, "", t.Name(), clientSecret)
	at.TokenURL = server.URL
	if err := producer(t, at).Ping(t.Context()); !isLoginFailure(err) {
		t.Errorf("got %v, want a refused login", err)
	}
	must(t, producer(t, at).Ping(t.Context()))
}

// TestTokenAnswers has endpoints that depart from RFC 6749.
func TestTokenAnswers(t *testing.T) {
	for _, c := range []struct {
		status     int
		body, want string // want is the token, or a part of the error
		lifetime   time.Duration
		requests   int32
	}{
		{200, `{"access_token": "abc", "expires_in": "600"}`, "abc", 10 * time.Minute, 1},
		{200, `{"access_token": "abc", "expires_in": 600.25}`, "abc", 10 * time.Minute, 1},
		{200, `{"access_token": "abc"}`, "abc", unknownLifetime, 1},
		{401, `{"access_token": "abc"}`, "abc", unknownLifetime, 2}, // takes the secret only in the form
		{200, `{"error": "invalid_scope", "error_description": "hush"}`, "200 OK invalid_scope", 0, 2},
		{200, "<html>hush</html>", "check the token URL", 0, 1},
		{503, "hush", "try again", 0, 1},
	} {
		var requests atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			if r.PostFormValue("client_secret") != "hush" {
				w.WriteHeader(c.status)
			}
			_, _ = io.WriteString(w, c.body) // JSON is declared as plain text
		}))
		defer server.Close()
		t.Setenv("CLIENT_SECRET", "hush")
		endpoint, err := newTokenEndpoint(Cluster{TokenURL: server.URL, User: "shop", Password: "env:CLIENT_SECRET"})
		must(t, err)
		got, err := endpoint.token(t.Context())
		if err != nil {
			got = err.Error()
		}
		g, _ := grants.LoadAndDelete(grantKey{server.URL, "shop", "hush", ""})
		lifetime := (2 * g.(*grant).expires.Sub(g.(*grant).renew)).Round(time.Minute)
		if !strings.Contains(got, c.want) || strings.Contains(got, "hush") || lifetime != c.lifetime ||
			requests.Load() != c.requests {
			t.Errorf("%+v: got %q for %v after %d requests", c, got, lifetime, requests.Load())
		}
	}
}

// TestIdentity checks the client ID and the rack that clients send.
func TestIdentity(t *testing.T) {
	for want, c := range map[[2]string]Cluster{
		{"flyball", ""}: {}, {"shop", "west"}: {ClientID: "shop", Rack: "west"},
	} {
		c.Brokers = brokers(t).Brokers
		client := producer(t, c)
		if id, rack := client.OptValue(kgo.ClientID), client.OptValue(kgo.Rack); id != want[0] || rack != want[1] {
			t.Errorf("got client ID %q and rack %q, want %q", id, rack, want)
		}
	}
}
