package link

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
)

const (
	day = 24 * time.Hour
	// notice is how long before a certificate expires the network begins to warn.
	notice = 30 * day
)

// CertificateEnd returns the time after which other nodes refuse the certificate of this one. It is zero if the node
// has no certificate or if the files cannot be read.
func (n *Network) CertificateEnd() time.Time {
	if n.config.TLS == nil {
		return time.Time{}
	}
	end, _, _ := n.config.TLS.expiry()
	return end
}

// CheckCertificate returns an error with a remedy if the certificate of this node or of its authority expires within 30
// days. The error wraps [ErrTLS] if other nodes refuse the certificate already.
func (n *Network) CheckCertificate() error {
	if n.config.TLS == nil {
		return nil
	}
	end, remedy, err := n.config.TLS.expiry()
	now := env.Clock{}.Wall()
	switch date := end.UTC().Format("2 January 2006, 15:04 UTC"); {
	case err != nil:
		return refuse(ErrTLS, "%w", err)
	case now.After(end):
		return refuse(ErrTLS, "the certificate of %s ended on %s, so other nodes refuse it: %s", n.config.Name,
			date, remedy)
	case end.Sub(now) < notice:
		return fmt.Errorf("the certificate of %s ends on %s, and other nodes will refuse it then: %s", n.config.Name,
			date, remedy)
	}
	return nil
}

// watchCertificate checks the certificate every hour and when it expires. It logs a new warning at once and repeats it
// once a day.
func (n *Network) watchCertificate() {
	logged, at := "", time.Time{}
	for n.ctx.Err() == nil {
		now := env.Clock{}.Wall()
		if err := n.CheckCertificate(); err == nil {
			logged = ""
		} else if text := err.Error(); text != logged || now.Sub(at) >= day {
			logged, at = text, now
			n.config.Log.Warn(text)
		}

		pause := time.Hour
		if left := n.CertificateEnd().Sub(now); left >= 0 {
			pause = min(pause, left+time.Second)
		}
		env.Wait(n.ctx, pause)
	}
}

// expiry returns the time when the first certificate expires that other nodes need to trust this one, and the remedy.
func (f *Files) expiry() (end time.Time, remedy string, err error) {
	pair, err := tls.LoadX509KeyPair(f.Certificate, f.Key)
	if err != nil {
		return end, "", fmt.Errorf("read the certificate and its key: %w", err)
	}
	text, err := os.ReadFile(f.Authorities)
	if err != nil {
		return end, "", fmt.Errorf("read the authorities of certificates: %w", err)
	}

	var signers []*x509.Certificate
	for _, b := range pair.Certificate[1:] {
		signers = appendCertificate(signers, b)
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		signers = appendCertificate(signers, block.Bytes)
	}
	if end = chainEnd(pair.Leaf, signers); end.Before(pair.Leaf.NotAfter) {
		return end, fmt.Sprintf("it is that of the authority: add a new one to %s on all nodes, then replace their "+
			"certificates; no node needs a restart", f.Authorities), nil
	}
	return end, fmt.Sprintf("replace %s and %s; the node needs no restart", f.Certificate, f.Key), nil
}

// appendCertificate parses a certificate and appends it. It skips invalid ones, as package x509 does.
func appendCertificate(to []*x509.Certificate, b []byte) []*x509.Certificate {
	if c, err := x509.ParseCertificate(b); err == nil {
		to = append(to, c)
	}
	return to
}

// chainEnd returns the time until which a certificate can be verified: it and a chain of its signers must be valid. If
// several signers qualify, the one that expires last is enough. That happens while an authority is being replaced: the
// file then has its old and its new certificate.
func chainEnd(c *x509.Certificate, signers []*x509.Certificate) time.Time {
	var latest time.Time
	for i, s := range signers {
		if s.Equal(c) || c.CheckSignatureFrom(s) != nil {
			continue
		}
		others := append(signers[:i:i], signers[i+1:]...) // two authorities may have signed each other
		if end := chainEnd(s, others); end.After(latest) {
			latest = end
		}
	}
	if latest.IsZero() || c.NotAfter.Before(latest) {
		return c.NotAfter
	}
	return latest
}

// explainExpiry replaces an error of package x509 about an expired certificate by one with a remedy. The original text
// contains the current time, so every attempt to connect would log a different error.
func explainExpiry(err error) error {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	if !ok || invalid.Reason != x509.Expired {
		return err
	}
	c, name := invalid.Cert, invalid.Cert.Subject.CommonName
	if len(c.DNSNames) > 0 {
		name = c.DNSNames[0]
	}
	if (env.Clock{}).Wall().Before(c.NotBefore) {
		return fmt.Errorf("the certificate of %s begins on %v: compare the clocks of both machines", name, c.NotBefore)
	}
	return fmt.Errorf("the certificate of %s ended on %v: replace it", name, c.NotAfter)
}
