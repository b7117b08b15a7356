package objects

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// The identity iam:file:PATH has the secret in a file.
func init() {
	secret.Register("file", func(_ context.Context, path string, _ secret.Target) (secret.Credential, error) {
		value, err := secret.Ref("@" + path).Value()
		return secret.Credential{ID: "flyball", Secret: value}, err
	})
}

// checkLoginRule spoils the login of a running source and sink. They must wait for a cause until it is mended, while a
// new start is denied.
func checkLoginRule(t *testing.T, direct, b Bucket, cause string, spoil, mend func()) {
	t.Helper()
	mend()
	writing, reading, dir := newTrial(t, b), newTrial(t, b), t.TempDir()
	s, source, files := writing.start(), &listing{bucket: b}, versions(t, dir, 1)
	if err := source.Start(t.Context(), reading.site()); err != nil {
		t.Fatal(err)
	}
	token := writing.persist(writing.open(s), files...)

	spoil()
	ended := make(chan error, 2)
	go func() { ended <- s.Commit(t.Context(), token) }()
	go func() {
		_, err := source.List(t.Context())
		ended <- err
	}()
	for _, x := range []*trial{writing, reading} {
		for what := ""; !strings.Contains(what, cause); {
			select {
			case what = <-x.waits:
			case err := <-ended:
				t.Fatalf("a request has ended with %v, want it to wait for %q", err, cause)
			}
		}
	}
	if _, err := startSession(t.Context(), newTrial(t, b).site(), options{bucket: b}); !operator.IsDenied(err) {
		t.Errorf("a new start: got %v, want a denied login", err)
	}

	mend()
	if err := errors.Join(<-ended, <-ended); err != nil {
		t.Fatal(err)
	}
	wantVisible(t, direct, dir, files)
}

func TestRotatedSecret(t *testing.T) {
	t.Parallel()
	const missing = "missing"
	for name, c := range map[string]struct {
		content, cause string
		isIdentity     bool
	}{
		"wrong":            {"other", "refuses the login: SignatureDoesNotMatch", false},
		"empty":            {"", "the keys of flyball", false},
		"missing":          {missing, "the keys of flyball", false},
		"wrong identity":   {"other", "refuses the login", true},
		"empty identity":   {"", "the keys of iam:file", true},
		"missing identity": {missing, "the keys of iam:file", true},
	} {
		t.Run(name, func(t *testing.T) {
			onStores(t, func(t *testing.T, b Bucket) {
				file := filepath.Join(t.TempDir(), "secret")
				b.Store.SecretKey = secret.Ref("@" + file)
				if c.isIdentity {
					b = withRole(b, "iam:file:"+file)
				}
				spoil := func() {
					if c.content != missing {
						replaceFile(t, file, c.content)
					} else if err := os.Remove(file); err != nil {
						t.Fatal(err)
					}
				}
				checkLoginRule(t, b, b, c.cause, spoil, func() { replaceFile(t, file, "flyball-secret") })
			})
		})
	}
}

// selfSigned returns the settings of a server on loopback with a new certificate.
func selfSigned(t *testing.T) *tls.Config {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}
}

// TestRotatedCertificate gives the store a new certificate before the file of authorities has it.
func TestRotatedCertificate(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, direct Bucket) {
		var config atomic.Pointer[tls.Config]
		config.Store(selfSigned(t))
		target, _ := url.Parse(direct.Store.Endpoint)
		gateway := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(target))
		gateway.TLS = &tls.Config{
			GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return config.Load(), nil },
		}
		gateway.Config.ErrorLog = log.New(io.Discard, "", 0)
		gateway.StartTLS()
		defer gateway.Close()

		b := direct
		b.Store.Endpoint, b.Store.CA = gateway.URL, filepath.Join(t.TempDir(), "ca.pem")
		rotate := func() {
			config.Store(selfSigned(t))
			gateway.CloseClientConnections()
		}
		checkLoginRule(t, direct, b, "certificate is not trusted", rotate, func() {
			block := &pem.Block{Type: "CERTIFICATE", Bytes: config.Load().Certificates[0].Certificate[0]}
			replaceFile(t, b.Store.CA, string(pem.EncodeToMemory(block)))
		})
	})
}

func TestBlobsLogin(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		file := filepath.Join(t.TempDir(), "secret")
		query := url.Values{"endpoint": {b.Store.Endpoint}, "role": {"iam:file:" + file}}
		s, err := openBlobs(&url.URL{Scheme: "s3", Host: b.Name, RawQuery: query.Encode()}, variables{}.get)
		if err != nil {
			t.Fatal(err)
		}
		defer s.client.http.CloseIdleConnections()

		works := func(err error) bool { return err == nil }
		waits := func(err error) bool { return operator.IsUnavailable(err) && !operator.IsPermanent(err) }
		for i, step := range []struct {
			secret string
			want   func(error) bool
		}{{"wrong", operator.IsDenied}, {"flyball-secret", works}, {"wrong", waits}, {"flyball-secret", works}} {
			replaceFile(t, file, step.secret)
			if err := putText(t.Context(), s, "a"); !step.want(err) {
				t.Errorf("step %d: got %v", i, err)
			}
		}
	})
}

// TestIdentitySettings makes no request.
func TestIdentitySettings(t *testing.T) {
	for _, c := range []struct {
		store Store
		env   variables
		want  string // in the endpoint or the error
	}{
		{Store{AccessKey: "iam:aws"}, nil, "https://s3.amazonaws.com"},
		{Store{AccessKey: "iam:aws"}, variables{"AWS_REGION": "eu-north-1"}, "https://s3.eu-north-1.amazonaws.com"},
		{Store{AccessKey: "iam:aws"}, variables{"AWS_ENDPOINT_URL": localEndpoint}, "at " + localEndpoint},
		{Store{AccessKey: "iam:aws", Endpoint: localEndpoint}, nil, "set the endpoint to https://s3.amazonaws.com"},
		{Store{AccessKey: "iam:aws", Endpoint: "http://127.0.0.1:9000"}, nil, "at http://127.0.0.1:9000"},
		{Store{AccessKey: "iam:aws", SecretKey: "env:KEY"}, nil, "has its own secrets"},
		{Store{SecretKey: "iam:aws"}, nil, "give it as the access key"},
		{Store{}, nil, "at " + localEndpoint},
	} {
		client, err := c.store.withDefaults(c.env.get).connect(c.env.get, stallTime, false)
		got := fmt.Sprint(err)
		if err == nil {
			got = "at " + client.endpoint.String()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v with %v: got %q, want %q", c.store, c.env, got, c.want)
		}
	}
}
