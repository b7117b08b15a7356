package remote_test

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/dataflow/remote"
	"github.com/flyball-stream/flyball/test/kit/long"
)

func TestTLS(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	ca, other := filepath.Join(t.TempDir(), "ca.pem"), filepath.Join(t.TempDir(), "ca.der")
	certificate := server.Certificate().Raw
	err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), 0o600)
	if err := errors.Join(err, os.WriteFile(other, certificate, 0o600)); err != nil {
		t.Fatal(err)
	}

	for files, want := range map[remote.TLS]string{
		{CA: other}: "no certificate in PEM form", {CA: ca + "x"}: "read the authorities",
		{Cert: ca}: "needs both", {Cert: ca, Key: ca}: "load the client's certificate",
	} {
		if _, err := files.Config(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got the error %v, want %q", files, err, want)
		}
	}

	config, err := remote.TLS{CA: ca}.Config()
	if err != nil {
		t.Fatal(err)
	}
	transport := remote.Transport(config, time.Minute)
	defer transport.CloseIdleConnections()
	response, err := (&http.Client{Transport: transport}).Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
}

func TestRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var events []string
		o := remote.NewOutage(func(what string) func() {
			events = append(events, "+"+what)
			return func() { events = append(events, "-"+what) }
		})
		cause := func(err error) string { return strings.TrimPrefix(err.Error(), "final") }
		answers := strings.Fields("away away away away away away busy final")
		began, endOther := time.Now(), o.Begin("away")
		err := o.Retry(t.Context(), func() error {
			next := answers[0]
			answers = answers[1:]
			return errors.New(next)
		}, cause)
		endOther()
		endOther()

		want := []string{"+away", "+busy", "-busy", "-away"}
		if err == nil || err.Error() != "final" || !slices.Equal(events, want) {
			t.Errorf("got the error %v and the reports %q, want %q", err, events, want)
		}
		if got, want := time.Since(began), (100+200+400+800+1600+2000+2000)*time.Millisecond; got != want {
			t.Errorf("the pauses took %v, want %v", got, want)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := o.Retry(ctx, func() error { return io.EOF }, cause); err != context.DeadlineExceeded {
			t.Errorf("got the error %v, want that of the context", err)
		}
	})
}

// TestTransportStalls has servers that stop at each stage of a request.
func TestTransportStalls(t *testing.T) {
	long.Gate(t)
	for name, serve := range map[string]func(http.ResponseWriter, *http.Request){
		"request": func(http.ResponseWriter, *http.Request) {},
		"header":  func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) },
		"body": func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			_ = http.NewResponseController(w).Flush()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			done := make(chan struct{})
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				serve(w, r)
				<-done
			}))
			defer server.Close()
			defer close(done)

			client := &http.Client{Transport: remote.Transport(nil, 200*time.Millisecond)}
			response, err := client.Post(server.URL, "", bytes.NewReader(make([]byte, 16<<20)))
			if err == nil {
				_, err = io.Copy(io.Discard, response.Body)
				_ = response.Body.Close()
			}
			if err == nil { // without a limit the request would not return at all
				t.Error("the request has succeeded")
			}
		})
	}
}
