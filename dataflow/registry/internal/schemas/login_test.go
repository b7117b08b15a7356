package schemas

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/registry"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// TestRotation has a gateway refuse a token, or removes its file. That denies a start, and is an outage after one.
func TestRotation(t *testing.T) {
	r := srfake.NewRegistry()
	r.SeedSchema("orders-value", 1, 1, sr.Schema{Schema: `"int"`})
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		var code int
		if _, err := fmt.Sscanf(q.Header.Get("Authorization"), "Bearer %d", &code); err == nil {
			status(code)(w, q)
		} else {
			r.Handler().ServeHTTP(w, q)
		}
	}))
	defer gateway.Close()
	path := filepath.Join(t.TempDir(), "token")
	setToken := func(token string) {
		err := os.WriteFile(path, []byte(token), 0o600)
		if token == "" {
			err = os.Remove(path)
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	for token, want := range map[string]string{
		"401": "check user", "403": "check user", "404": "Not Found", "200": "no schema registry", "": path,
	} {
		f := new(Format)
		f.Subject = registry.Server{URL: []string{gateway.URL}, Password: secret.Ref("@" + path)}.Topic("orders")
		f.retryTime = time.Nanosecond
		setToken(token)
		if err := f.Start(t.Context(), operator.Site{}); !operator.IsDenied(err) {
			t.Errorf("%q: Start: got %v, want a refused login", token, err)
		}
		setToken("right")
		if err := f.Start(t.Context(), operator.Site{}); err != nil {
			t.Fatal(err)
		}

		setToken(token)
		_, err := f.Get(1)
		if !operator.IsUnavailable(err) || operator.IsPermanent(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an outage with %q", token, err, want)
		}
		setToken("right")
		if all, err := f.Get(1); err != nil || all[0].Schema != `"int"` {
			t.Errorf("%q: with the right token: got %v, %v", token, all, err)
		}
	}
}
