// Package authority issues certificates to the nodes of a test. It writes them to files in temporary directories.
//
//	ca := authority.New(t)
//	cert, key := ca.Issue(t, "a") // paths
//
// Certificates are valid for clients and servers, for one name and for more than two centuries.
package authority

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Authority signs certificates. Path is the file with its own certificate.
type Authority struct {
	Path string
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// New returns an authority with a new key.
func New(t testing.TB) *Authority {
	t.Helper()
	a := &Authority{Path: filepath.Join(t.TempDir(), "authority.pem"), key: newKey(t)}
	a.cert = certificate("authority")
	a.cert.IsCA, a.cert.KeyUsage = true, x509.KeyUsageCertSign
	write(t, a.Path, "CERTIFICATE", a.sign(t, a.cert, a.key))
	return a
}

// Issue creates a certificate for a name and returns the files with it and with its key.
func (a *Authority) Issue(t testing.TB, name string) (certPath, keyPath string) {
	t.Helper()
	return a.IssueUntil(t, name, end)
}

// IssueUntil creates a certificate that expires at some time.
func (a *Authority) IssueUntil(t testing.TB, name string, end time.Time) (certPath, keyPath string) {
	t.Helper()
	key, dir := newKey(t), t.TempDir()
	text, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	cert := certificate(name)
	cert.DNSNames, cert.NotAfter = []string{name}, end
	cert.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth}
	certPath, keyPath = filepath.Join(dir, name+".pem"), filepath.Join(dir, name+".key")
	write(t, certPath, "CERTIFICATE", a.sign(t, cert, key))
	write(t, keyPath, "PRIVATE KEY", text)
	return certPath, keyPath
}

func (a *Authority) sign(t testing.TB, cert *x509.Certificate, key *ecdsa.PrivateKey) []byte {
	b, err := x509.CreateCertificate(rand.Reader, cert, a.cert, key.Public(), a.key)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// end is the time at which certificates expire, unless a test wants another one.
var end = time.Unix(1<<33, 0)

func certificate(name string) *x509.Certificate {
	serial, _ := rand.Int(rand.Reader, big.NewInt(1<<62))
	return &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: name}, BasicConstraintsValid: true,
		NotBefore: time.Unix(0, 0), NotAfter: end,
	}
}

func newKey(t testing.TB) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func write(t testing.TB, path, kind string, b []byte) {
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b}), 0o600); err != nil {
		t.Fatal(err)
	}
}
