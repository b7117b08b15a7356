package schemas

import (
	"context"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/registry"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

func start(t *testing.T, s registry.Server) error {
	t.Helper()
	f := &Format{Client: Client{Subject: s.Topic("orders"), retryTime: time.Millisecond}}
	return f.Start(t.Context(), operator.Site{})
}

// TestRegistryCannotBeUsed checks the remedy for each fault. Errors that another attempt would get
// again are permanent.
func TestRegistryCannotBeUsed(t *testing.T) {
	t.Setenv("WRONG", "swordfish")
	answer := func(status int) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "no", status)
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	closed := httptest.NewServer(nil)
	closed.Close()
	guarded := srfake.New(srfake.WithAuth("Bearer right"))
	t.Cleanup(guarded.Close)
	encrypted := httptest.NewUnstartedServer(srfake.NewRegistry().Handler())
	encrypted.Config.ErrorLog = log.New(io.Discard, "", 0) // it complains of the client that refuses it
	encrypted.StartTLS()
	t.Cleanup(encrypted.Close)

	for name, c := range map[string]struct {
		server    registry.Server
		permanent bool
		want      string
	}{
		"wrong password": {registry.Server{URL: []string{guarded.URL()}, Password: "env:WRONG"}, true, "check user"},
		"no password":    {registry.Server{URL: []string{guarded.URL()}, Password: "env:NOT_SET"}, true, "NOT_SET"},
		"forbidden":      {registry.Server{URL: []string{answer(http.StatusForbidden)}}, true, "allow the user"},
		"other server":   {registry.Server{URL: []string{answer(http.StatusNotFound)}}, true, "correct it"},
		"broken":         {registry.Server{URL: []string{answer(http.StatusBadGateway)}}, false, "Bad Gateway"},
		"busy":           {registry.Server{URL: []string{answer(http.StatusTooManyRequests)}}, false, "Too Many"},
		"timeout":        {registry.Server{URL: []string{answer(http.StatusRequestTimeout)}}, false, "Timeout"},
		"web page":       {registry.Server{URL: []string{answer(http.StatusOK)}}, true, "correct it"},
		"no TLS":         {registry.Server{URL: []string{"https" + guarded.URL()[len("http"):]}}, true, "with http://"},
		"closed":         {registry.Server{URL: []string{closed.URL}}, false, "check the address"},
		"certificate":    {registry.Server{URL: []string{encrypted.URL}}, true, "(CA)"},
		"no address":     {registry.Server{}, true, "no address"},
		"no file":        {registry.Server{URL: []string{closed.URL}, CA: "not/there.pem"}, true, "not/there.pem"},
		"secret in URL":  {registry.Server{URL: []string{"http://me:swordfish@localhost"}}, true, "as user and"},
	} {
		err := start(t, c.server)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "swordfish") ||
			!strings.Contains(err.Error(), "schema registry") {
			t.Errorf("%s: got %v, want an error with %q", name, err, c.want)
		}
		if operator.IsPermanent(err) != c.permanent || operator.IsUnavailable(err) == c.permanent {
			t.Errorf("%s: the error is marked wrongly: %v", name, err)
		}
	}
}

// TestRegistryCanBeUsed connects with a password, by TLS, and by the second address.
func TestRegistryCanBeUsed(t *testing.T) {
	encrypted := httptest.NewTLSServer(srfake.NewRegistry(srfake.WithAuth("Basic bWU6cmlnaHQ=")).Handler())
	t.Cleanup(encrypted.Close)
	closed := httptest.NewServer(nil)
	closed.Close()
	dir := t.TempDir()
	ca, password := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "password")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: encrypted.Certificate().Raw})
	for file, text := range map[string][]byte{ca: certificate, password: []byte("right\n")} {
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := registry.Server{
		URL: []string{closed.URL, encrypted.URL}, User: "me", Password: secret.Ref("@" + password), CA: ca,
	}
	if err := start(t, s); err != nil {
		t.Error(err)
	}
}

// TestEndOfAttempt cancels a request when the attempt ends. Until then the step waits for the
// registry.
func TestEndOfAttempt(t *testing.T) {
	ctx, end := context.WithCancel(t.Context())
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		end()
		<-r.Context().Done()
	}))
	t.Cleanup(silent.Close)
	f := &Format{Client: Client{Subject: registry.Server{URL: []string{silent.URL}}.Topic("orders")}}
	var waits []string
	err := f.Start(ctx, operator.Site{Wait: func(what string) func() {
		waits = append(waits, what)
		return func() { waits = append(waits, "done") }
	}})
	want := []string{"schema registry " + silent.URL, "done"}
	if !operator.IsUnavailable(err) || !slices.Equal(waits, want) {
		t.Errorf("got %v, and %q", err, waits)
	}
}
