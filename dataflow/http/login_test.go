package http_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	nethttp "net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/test/kit/authority"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// TestRotationDropsNothing has a receiver deny a sink for a while. The sink drops all records that get no 200.
func TestRotationDropsNothing(t *testing.T) {
	strict := http.Judge(func(a http.Answer) http.Verdict {
		if a.Status != nethttp.StatusOK {
			return http.Refused
		}
		return http.Delivered
	})
	for status, want := range map[int]string{401: "401 Unauthorized", 400: "client's certificate"} {
		virtual.Test(t, func(t *testing.T) {
			var isDenied atomic.Bool
			r := &receiver{before: func(w nethttp.ResponseWriter, _ *nethttp.Request, _ []event) bool {
				if !isDenied.Load() {
					return false
				}
				nethttp.Error(w, "<html>\r\n<head><title>400 The SSL certificate error</title></head>", status)
				return true
			}}
			j := start(t, slow(""), r.post(100, inMemory, strict, dataflow.OnRefused(dataflow.Drop)))
			time.Sleep(5 * time.Second)
			isDenied.Store(true)
			time.Sleep(30 * time.Second)
			wantWait(t, j, want)
			isDenied.Store(false)
			must(t, j.wait())
			r.want(t, 100)
		})
	}
}

// TestMissingSecret starts a flow without its secret, first without state and then as after a failover.
func TestMissingSecret(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, cfg := new(receiver), slow("")
		to := http.Endpoint{URL: inMemory.URL, Token: secretFile(t, "hush")}
		path := string(to.Token[1:])
		must(t, os.Remove(path))
		wantError(t, start(t, cfg, r.post(10, to)).wait(), path)

		cfg.Resumes, cfg.Restart.Attempts = true, 1
		j := start(t, cfg, r.post(10, to))
		time.Sleep(time.Minute)
		wantWait(t, j, path)
		must(t, os.WriteFile(path, []byte("hush"), 0o600))
		must(t, j.wait())
		r.want(t, 10)
	})
}

// TestReplacedCertificates replaces the file of authorities, and then the client's certificate, while a sink waits.
func TestReplacedCertificates(t *testing.T) {
	long.Gate(t)
	r, right, wrong := new(receiver), authority.New(t), authority.New(t)
	pair, err := tls.LoadX509KeyPair(right.Issue(t, "localhost"))
	must(t, err)
	var hasSeenOld atomic.Bool
	server := httptest.NewUnstartedServer(r)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert}
	server.TLS.VerifyConnection = func(s tls.ConnectionState) error {
		err := s.PeerCertificates[0].VerifyHostname("new")
		hasSeenOld.CompareAndSwap(false, err != nil)
		return err
	}
	server.StartTLS()
	defer server.Close()

	to := http.Endpoint{URL: strings.Replace(server.URL, "127.0.0.1", "localhost", 1), CA: wrong.Path}
	to.Cert, to.Key = right.Issue(t, "old")
	j := start(t, slow(""), r.post(2, to, http.WithTransport(nil)))
	must(t, wait.Until(nil, func() (bool, any) {
		return strings.Contains(fmt.Sprint(j.Stats().Waits), "unknown authority"), nil
	}))
	must(t, os.Rename(right.Path, to.CA))
	must(t, wait.Until(nil, func() (bool, any) { return hasSeenOld.Load(), nil }))
	cert, key := right.Issue(t, "new")
	must(t, errors.Join(os.Rename(cert, to.Cert), os.Rename(key, to.Key)))
	must(t, j.wait())
	r.want(t, 2)
}
