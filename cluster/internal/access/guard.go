// Package access guards the HTTP port of a node, or of a program that runs alone. A [Guard] decides which requests
// are served, and gives each a [Grant] of rights.
//
// The package belongs to the engine: programs do not import it.
package access

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"

	"connectrpc.com/connect"
)

// A Guard decides which requests a server answers. Everyone may ask for /healthz, /readyz and /readyz/node.
type Guard struct {
	// Token authorizes requests that come without a client certificate. Without any token and without TLS,
	// requests need no credentials.
	Token string
	Limits
	// TLS says that the server has a certificate. Only clients on the same machine may then use plain text.
	TLS bool
	// Hosts has names of the server, with or without a port.
	//
	// A web page can make a browser send requests to this machine, by pointing its own name to 127.0.0.1 (DNS
	// rebinding). Such requests carry that name in their Host header. So a request to a loopback address that needs no
	// credentials must be for an IP address, localhost, the name of the machine, or one of Hosts.
	Hosts []string
	// AnyHost leaves that check to the server in front of the guard, which knows its names.
	AnyHost bool
	// Annotate appends a note to the reasons of refusals, which name flags. It may be nil.
	Annotate func(string) string
}

// Limits has the settings that give some clients less than all rights.
type Limits struct {
	// ViewToken authorizes requests that only need the right [View].
	ViewToken string
	// ReadToken authorizes requests that only need the right [Read].
	ReadToken string
	// Inspect says who has the right [Records]: with "on" all who have [Inspect], with "off" nobody. Otherwise a client
	// needs credentials, or must be on the same machine.
	Inspect string
	// ReadOnly says that nobody has the right [Operate].
	ReadOnly bool
}

// Handler passes on the requests that the guard accepts, each with its [Grant].
func (g Guard) Handler(h http.Handler) http.Handler {
	hosts := []string{"", "localhost"}
	machine, _ := os.Hostname() // "" after an error
	for _, host := range append([]string{machine}, g.Hosts...) {
		hosts = append(hosts, nameOf(host))
	}

	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		grant, err := g.admit(req, hosts)
		if g.Annotate != nil {
			grant, err = grant.annotated(err, g.Annotate)
		}
		isProbe := req.URL.Path == "/healthz" || req.URL.Path == "/readyz" || req.URL.Path == "/readyz/node"
		if err != nil && !isProbe {
			Refuse(w, req, err)
			return
		}
		h.ServeHTTP(w, req.WithContext(context.WithValue(req.Context(), grantKey{}, grant)))
	})
}

// IsOpen reports whether requests need no credentials.
func (g Guard) IsOpen() bool {
	return g.Token == "" && g.ViewToken == "" && g.ReadToken == "" && !g.TLS
}

// admit returns the rights of a request. With an error it has none.
func (g Guard) admit(req *http.Request, hosts []string) (Grant, error) {
	grant := Grant{Who: req.RemoteAddr}
	switch {
	case g.TLS && req.TLS == nil && !IsLoopback(req.RemoteAddr):
		return grant.refuseAll(connect.CodePermissionDenied, "this node speaks TLS: ask at https://, or with -ca")
	case g.IsOpen() && !g.AnyHost && isForLoopback(req) && !isKnown(nameOf(req.Host), hosts):
		return grant.refuseAll(connect.CodePermissionDenied, fmt.Sprintf("the request is for the host %q: ask at "+
			"localhost or an IP address, or start the server with -allow-host and that name", nameOf(req.Host)))
	case req.TLS != nil && len(req.TLS.PeerCertificates) > 0:
		grant.Who += fmt.Sprintf(" with the certificate of %q", req.TLS.PeerCertificates[0].Subject)
	case hasToken(req, g.Token):
		grant.Who += " with the token"
	case hasToken(req, g.ViewToken):
		const why = "the token is that of -view-token, which only shows figures; give that of -token, or a certificate"
		grant.Who += " with the view token"
		grant.refusals = [rights]string{Read: why, Inspect: why, Records: why, Operate: why}
		if g.ReadToken != "" {
			grant.refusals[Read] = "the token is that of -view-token, which only shows figures; give that of -read-token"
		}
		return grant, nil
	case hasToken(req, g.ReadToken):
		const why = "the token is that of -read-token, which only reads served tables; give that of -token, or a " +
			"certificate"
		grant.Who += " with the read token"
		grant.refusals = [rights]string{View: why, Inspect: why, Records: why, Operate: why}
		if g.ViewToken != "" {
			grant.refusals[View] = "the token is that of -read-token, which only reads served tables; give that of " +
				"-view-token"
		}
		return grant, nil
	case !g.IsOpen():
		return grant.refuseAll(connect.CodeUnauthenticated, g.whyUnauthorized(req))
	}

	if g.ReadOnly {
		grant.refusals[Operate] = "the server refuses all actions; start it without -read-only, or ask another node"
	}
	switch {
	case g.Inspect == "off":
		grant.refusals[Records] = "the server shows no records and no state; start it without -inspect off"
	case g.Inspect != "on" && g.IsOpen() && !isLocal(req):
		grant.refusals[Records] = "without credentials, records and state are shown only on the server's own " +
			"machine; start it with -token, or with -inspect on"
	}
	return grant, nil
}

// hasToken reports whether a request has a token that is not empty. The time does not depend on the token.
func hasToken(req *http.Request, token string) bool {
	got, want := sha256.Sum256([]byte(tokenOf(req))), sha256.Sum256([]byte(token))
	return token != "" && subtle.ConstantTimeCompare(got[:], want[:]) == 1
}

// isLocal reports whether a request comes from this machine, and not through a proxy that says so.
func isLocal(req *http.Request) bool {
	return IsLoopback(req.RemoteAddr) && req.Header.Get("Forwarded") == "" && req.Header.Get("X-Forwarded-For") == ""
}

// whyUnauthorized names each token that the server has, because the guard does not know which right a route needs.
func (g Guard) whyUnauthorized(req *http.Request) string {
	var limited []string
	if g.ReadToken != "" {
		limited = append(limited, "-read-token for served tables")
	}
	if g.ViewToken != "" {
		limited = append(limited, "-view-token for figures")
	}
	flags := limited
	if g.Token != "" || limited == nil {
		flags = append([]string{"-token"}, limited...)
	}
	flag := strings.Join(flags, ", or ")

	switch {
	case tokenOf(req) != "":
		return "the token is wrong: give the one that the server was started with (" + flag + ")"
	case g.TLS && limited != nil:
		return "this needs a client certificate, or the node's token (" + flag + ")"
	case g.TLS:
		return "this needs a client certificate, or the node's token"
	}
	return "this needs the token that the server was started with (" + flag + ")"
}

// nameOf returns the name in a Host header or an address, in lower case.
func nameOf(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}

// isKnown reports whether no other site can have a name. Browsers resolve names below localhost themselves.
func isKnown(name string, hosts []string) bool {
	_, err := netip.ParseAddr(name)
	return err == nil || slices.Contains(hosts, name) || strings.HasSuffix(name, ".localhost")
}

// isForLoopback reports whether the connection of a request goes to a loopback address.
func isForLoopback(req *http.Request) bool {
	local, ok := req.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return ok && IsLoopback(local.String())
}

// IsLoopback reports whether an IP address with a port is of the loopback interface.
func IsLoopback(address string) bool {
	a, err := netip.ParseAddrPort(address)
	return err == nil && a.Addr().Unmap().IsLoopback()
}

// tokenOf returns the token of a request, "" if it has none. Browsers can only send it as a password.
func tokenOf(req *http.Request) string {
	if _, password, ok := req.BasicAuth(); ok {
		return password
	}
	if token, ok := strings.CutPrefix(req.Header.Get("Authorization"), "Bearer "); ok {
		return token
	}
	return ""
}

// Refuse refuses a request in the form that the client expects: a client of the API looks for a code. The error is a
// [connect.Error].
func Refuse(w http.ResponseWriter, req *http.Request, err error) {
	status := http.StatusForbidden
	if connect.CodeOf(err) == connect.CodeUnauthenticated {
		status = http.StatusUnauthorized
		w.Header().Add("WWW-Authenticate", "Bearer")
		w.Header().Add("WWW-Authenticate", `Basic realm="Flyball: any user, the token as password"`)
	}
	api := strings.HasPrefix(req.URL.Path, "/node.v1") // all services
	if e := connect.NewErrorWriter(); api && e.IsSupported(req) {
		_ = e.Write(w, req, err) // it fails if the client has gone
		return
	}
	http.Error(w, errors.Unwrap(err).Error(), status)
}
