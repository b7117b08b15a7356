package link

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
)

// protocol identifies links in the protocol negotiation of TLS (ALPN). By it, a node tells other nodes from HTTP
// clients.
const protocol = "flyball-link/1"

// Files has the paths of PEM files: the certificate of this node, its key, and the certificates of the authorities
// that have signed the certificates of all nodes. A node's certificate must be valid for its name, and for clients
// and servers. Clients that are not nodes may have no certificate.
//
// The files are read again for each connection. So they can be replaced without a restart, and open connections
// stay.
type Files struct{ Certificate, Key, Authorities string }

// Read returns the TLS configuration for both ends of a connection.
func (f *Files) Read() (*tls.Config, error) {
	var certs []tls.Certificate
	if f.Certificate != "" || f.Key != "" {
		cert, err := tls.LoadX509KeyPair(f.Certificate, f.Key)
		if err != nil {
			return nil, fmt.Errorf("read the certificate and its key: %w", err)
		}
		certs = append(certs, cert)
	}

	pem, err := os.ReadFile(f.Authorities)
	if err != nil {
		return nil, fmt.Errorf("read the authorities of certificates: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("read the authorities of certificates: %s has no certificate", f.Authorities)
	}
	return &tls.Config{
		Certificates: certs, RootCAs: pool, ClientCAs: pool,
		ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
		DynamicRecordSizingDisabled: true, // it would start with short records, and most frames are long
	}, nil
}

// client starts TLS with the node of the given name.
//
// In TLS 1.3 the client's handshake ends before the server has verified the client's certificate. So the server sends
// one byte after its handshake. If the byte does not arrive, the error says that this node's certificate was refused.
func (f *Files) client(ctx context.Context, raw net.Conn, name string) (net.Conn, error) {
	c, err := f.Read()
	if err != nil {
		return nil, err
	}
	c.NextProtos = []string{protocol}
	c.ServerName = name
	if name == "" {
		// The name is not known before the hello, which is then compared with the certificate. TLS verifies only that
		// an authority has signed the certificate.
		c.InsecureSkipVerify = true
		c.VerifyConnection = verifySignature(c.RootCAs)
	}

	t := tls.Client(&recordConn{Conn: raw}, c)
	if err := t.HandshakeContext(ctx); err != nil {
		return nil, refuse(ErrTLS, "%w", explainExpiry(err))
	}
	if _, err := io.ReadFull(t, make([]byte, 1)); err != nil {
		return nil, refuse(ErrTLS, "%s refuses the certificate of this node: %w", name, err)
	}
	return t, nil
}

// verifySignature returns a function that verifies the certificate of the other side, but not its name.
func verifySignature(authorities *x509.CertPool) func(tls.ConnectionState) error {
	return func(s tls.ConnectionState) error {
		intermediates := x509.NewCertPool()
		for _, c := range s.PeerCertificates[1:] {
			intermediates.AddCert(c)
		}
		_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: authorities, Intermediates: intermediates})
		return err
	}
}

// server starts TLS with a client, and reports whether the client is a node.
func (f *Files) server(ctx context.Context, raw net.Conn) (t *tls.Conn, isNode bool, err error) {
	c, err := f.Read()
	if err != nil {
		return nil, false, err
	}
	c.NextProtos = []string{protocol}
	c.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.Contains(h.SupportedProtos, protocol) {
			return nil, nil // c itself
		}
		forHTTP := c.Clone()
		forHTTP.NextProtos = []string{"h2", "http/1.1"}
		forHTTP.ClientAuth = tls.VerifyClientCertIfGiven
		return forHTTP, nil
	}

	t = tls.Server(&recordConn{Conn: raw}, c)
	err = t.HandshakeContext(ctx)
	if err == nil && t.ConnectionState().NegotiatedProtocol == protocol {
		isNode = true
		_, err = t.Write([]byte{magic}) // see client
	}
	if err != nil {
		err = refuse(ErrTLS, "%w", explainExpiry(err))
	}
	return t, isNode, err
}
