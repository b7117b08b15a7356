package link

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/wire/wiretest"
	"github.com/flyball-stream/flyball/test/kit/authority"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// issue makes the certificate files for a node.
func issue(t *testing.T, a *authority.Authority, name string) *Files {
	cert, key := a.Issue(t, name)
	return &Files{Certificate: cert, Key: key, Authorities: a.Path}
}

// TestCertificates connects nodes with certificates that do not match. Both must get the reason.
func TestCertificates(t *testing.T) {
	ours, others := authority.New(t), authority.New(t)
	good := issue(t, ours, "b")
	for _, c := range []struct {
		name string
		a, b *Files
	}{
		{"of another authority", issue(t, others, "a"), good},
		{"that b does not trust", &Files{issue(t, others, "a").Certificate, "", ours.Path}, good},
		{"of another name", issue(t, ours, "x"), good},
		{"of another name at b", issue(t, ours, "a"), issue(t, ours, "x")},
		{"only b has one", nil, good},
		{"only a has one", issue(t, ours, "a"), nil},
	} {
		if c.a != nil && c.a.Key == "" {
			c.a.Certificate, c.a.Key = others.Issue(t, "a")
		}
		t.Run(c.name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				w := emptyWorld(t, "a", "b")
				w.start("b", func(cfg *Config) { cfg.TLS = c.b })
				w.start("a", func(cfg *Config) { cfg.TLS = c.a })
				if err := <-w.refused; !errors.Is(err, ErrTLS) {
					t.Errorf("b has the reason %v, want ErrTLS", err)
				}
				time.Sleep(time.Second)
				if why := w.networks["a"].Peers()[0].Why; !errors.Is(why, ErrTLS) {
					t.Errorf("a has the reason %v, want ErrTLS", why)
				}
			})
		})
	}
}

// TestNewCertificates replaces all certificates of two connected nodes, one node after the other. The link must stay,
// and the next one must use the new files.
func TestNewCertificates(t *testing.T) {
	before, after := authority.New(t), authority.New(t)
	virtual.Test(t, func(t *testing.T) {
		w := emptyWorld(t, "a", "b")
		files := map[string]*Files{"a": issue(t, before, "a"), "b": issue(t, before, "b")}
		for name, f := range files {
			f.Authorities = copyFile(t, before.Path, t.TempDir()+"/authorities.pem")
			w.start(name, func(c *Config) { c.TLS = f })
		}

		replace := func(name string) {
			f := issue(t, after, name)
			copyFile(t, f.Certificate, files[name].Certificate)
			copyFile(t, f.Key, files[name].Key)
			copyFile(t, f.Authorities, files[name].Authorities)
		}

		a := w.hosts["a"]
		a.Await("b", func(p wiretest.Peer) bool { return p.Joined == 1 })
		replace("a")
		time.Sleep(time.Minute)
		w.networks["b"].peers["a"].session.Load().end(ErrGone)
		a.Await("b", func(p wiretest.Peer) bool { return p.Lost == 1 })
		time.Sleep(time.Minute)
		if why := w.networks["a"].Peers()[0].Why; !errors.Is(why, ErrTLS) {
			t.Errorf("a has the reason %v, want ErrTLS because of different authorities", why)
		}

		replace("b")
		a.Await("b", func(p wiretest.Peer) bool { return p.Joined == 2 })
		w.check()
	})
}

// TestCertificateWarns lets a certificate expire. The node must warn once a day during the last 30 days and after the
// end, and accept a new certificate without a restart.
func TestCertificateWarns(t *testing.T) {
	ca := authority.New(t)
	virtual.Test(t, func(t *testing.T) {
		w, log := emptyWorld(t, "a"), &strings.Builder{}
		end := time.Now().Add(40 * day)
		files := &Files{Authorities: ca.Path}
		files.Certificate, files.Key = ca.IssueUntil(t, "a", end)
		w.start("a", func(c *Config) { c.TLS, c.Log = files, slog.New(slog.NewTextHandler(log, nil)) })
		a := w.networks["a"]

		time.Sleep(9 * day)
		if err := a.CheckCertificate(); err != nil || log.Len() > 0 {
			t.Errorf("31 days before the end: %v, %s", err, log)
		}
		if got := a.CertificateEnd(); !got.Equal(end) {
			t.Errorf("got the end %v, want %v", got, end)
		}

		time.Sleep(11 * day)
		err := a.CheckCertificate()
		if err == nil || errors.Is(err, ErrTLS) || !strings.Contains(err.Error(), "replace "+files.Certificate) {
			t.Errorf("20 days before the end: %v", err)
		}
		if n := strings.Count(log.String(), "level=WARN"); n < 10 || n > 11 {
			t.Errorf("got %d warnings in 10 days, want 10 or 11", n)
		}

		log.Reset()
		time.Sleep(time.Until(end) + time.Minute)
		if err := a.CheckCertificate(); !errors.Is(err, ErrTLS) || !strings.Contains(log.String(), "ended on") {
			t.Errorf("after the end: %v, %s", err, log)
		}

		replaced := issue(t, ca, "a")
		copyFile(t, replaced.Certificate, files.Certificate)
		copyFile(t, replaced.Key, files.Key)
		if err := a.CheckCertificate(); err != nil {
			t.Errorf("with a new certificate: %v", err)
		}
	})
}

// TestCertificateEnds lets the certificate of a connected node expire. Once the link ends, the other node must refuse
// the certificate, and every attempt must give the same error.
func TestCertificateEnds(t *testing.T) {
	ca := authority.New(t)
	virtual.Test(t, func(t *testing.T) {
		w, files := emptyWorld(t, "a", "b"), &Files{Authorities: ca.Path}
		files.Certificate, files.Key = ca.IssueUntil(t, "a", time.Now().Add(time.Minute))
		w.start("a", func(c *Config) { c.TLS = files })
		w.start("b", func(c *Config) { c.TLS = issue(t, ca, "b") })

		a := w.hosts["a"]
		a.Await("b", func(p wiretest.Peer) bool { return p.Joined == 1 })
		time.Sleep(2 * time.Minute)
		w.networks["b"].peers["a"].session.Load().end(ErrGone)
		a.Await("b", func(p wiretest.Peer) bool { return p.Lost == 1 })

		whys := map[string]bool{}
		for range 10 {
			whys[(<-w.refused).Error()] = true
		}
		if text := fmt.Sprint(whys); len(whys) > 2 || !strings.Contains(text, "the certificate of a ended on") {
			t.Errorf("got the reasons %v, want one from each node", text)
		}

		replaced := issue(t, ca, "a")
		copyFile(t, replaced.Certificate, files.Certificate)
		copyFile(t, replaced.Key, files.Key)
		a.Await("b", func(p wiretest.Peer) bool { return p.Joined == 2 })
	})
}

// TestAuthorityEnds computes the end of a certificate from its own end and the ends of two certificates of its
// authority.
func TestAuthorityEnds(t *testing.T) {
	end := func(years int) time.Time { return time.Unix(0, 0).AddDate(years, 0, 0) }
	ca := authority.New(t)
	text, err := os.ReadFile(ca.Path)
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(text)
	root := appendCertificate(nil, block.Bytes)[0]
	f := issue(t, ca, "a")
	pair, err := tls.LoadX509KeyPair(f.Certificate, f.Key)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ leaf, old, now, want int }{{1, 2, 3, 1}, {3, 1, 2, 2}, {3, 2, 1, 2}} {
		old, now := *root, *root
		pair.Leaf.NotAfter, old.NotAfter, now.NotAfter = end(c.leaf), end(c.old), end(c.now)
		if got := chainEnd(pair.Leaf, []*x509.Certificate{&old, &now}); !got.Equal(end(c.want)) {
			t.Errorf("%v: got the end %v, want %v", c, got, end(c.want))
		}
	}
}

func copyFile(t *testing.T, from, to string) string {
	b, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(to, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return to
}

// TestOthers serves HTTP at the address of a node that is connected with another one.
func TestOthers(t *testing.T) {
	ca := authority.New(t)
	pem, err := os.ReadFile(ca.Path)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(pem)
	cert, err := tls.LoadX509KeyPair(ca.Issue(t, "user"))
	if err != nil {
		t.Fatal(err)
	}

	networks := connect(t, func(c *Config) { c.TLS = issue(t, ca, c.Name) }, "a", "b")
	b := networks[1].(*Network)
	hosts := []*wiretest.Host{wiretest.Serve(networks[0]), wiretest.Serve(b)}
	server := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s, verified %v", r.Proto, r.TLS != nil && len(r.TLS.VerifiedChains) > 0)
	})}
	defer server.Close()
	go func() { _ = server.Serve(b.Others()) }()

	for _, c := range []struct {
		name, scheme, want string
		tls                *tls.Config
	}{
		{"plain", "http", "HTTP/1.1, verified false", nil},
		{"TLS", "https", "HTTP/2.0, verified false", &tls.Config{RootCAs: pool, ServerName: "b"}},
		{"with a certificate", "https", "HTTP/2.0, verified true",
			&tls.Config{RootCAs: pool, ServerName: "b", Certificates: []tls.Certificate{cert}}},
	} {
		client := http.Client{Transport: &http.Transport{TLSClientConfig: c.tls, ForceAttemptHTTP2: true}}
		for range 2 {
			r, err := client.Get(c.scheme + "://" + b.Addr().String())
			if err != nil {
				t.Fatalf("%s: %v", c.name, err)
			}
			var text strings.Builder
			if err := r.Write(&text); err != nil || !strings.HasSuffix(text.String(), c.want) {
				t.Errorf("%s: got %q, %v, want %q", c.name, text.String(), err, c.want)
			}
		}
		client.CloseIdleConnections()
	}

	hosts[0].Await("b", func(p wiretest.Peer) bool { return p.Joined == 1 })
}

// TestPlainText allows plain text only at the loopback interface or with Insecure.
func TestPlainText(t *testing.T) {
	for _, c := range []struct {
		address  string
		insecure bool
		ok       bool
	}{{"127.0.0.1:0", false, true}, {"localhost:0", false, true}, {":0", false, false}, {":0", true, true}} {
		n, err := New(Config{Name: "a", Address: c.address, Insecure: c.insecure})
		if (err == nil) != c.ok {
			t.Errorf("%+v: got %v", c, err)
		}
		if err == nil {
			n.Close()
		}
	}
}
