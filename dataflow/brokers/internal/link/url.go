package link

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Scheme describes the URLs of a protocol. Its name followed by an s demands TLS.
type Scheme struct {
	Name          string
	Port, TLSPort string
	// SentinelPort allows the suffix +sentinel, whose hosts only know the address of the server. A URL without that
	// suffix then has one host.
	SentinelPort string
}

// A place is a URL that has been checked.
type place struct {
	addresses         []string
	path              string
	user, password    string
	isTLS, isSentinel bool
}

// isSecret reports whether the URL is the place of one, which may then have a password.
func (s Server) isSecret() bool {
	return strings.HasPrefix(s.URL, "env:") || strings.HasPrefix(s.URL, "@")
}

// resolve reads the URL if it is a secret, and parses it.
func (s Server) resolve() (place, error) {
	if !s.isSecret() {
		p, err := s.parse(s.URL)
		return p, operator.Permanent(err)
	}
	text, err := secret.Ref(s.URL).Value()
	if err != nil {
		return place{}, operator.Denied(err)
	}
	p, err := s.parse(text)
	return p, operator.Denied(err) // the file may be in the middle of its rotation
}

// parse never quotes the URL, which may have a password.
func (s Server) parse(text string) (place, error) {
	rest, hosts := cutHosts(text)
	u, err := url.Parse(rest)
	if err != nil || strings.ContainsAny(text, "?#") || strings.Contains(u.EscapedPath(), "@") {
		return place{}, s.Scheme.errURL()
	}
	name, isSentinel := strings.CutSuffix(u.Scheme, "+sentinel")
	knowsSentinel := s.Scheme.SentinelPort != ""
	if name != s.Scheme.Name && name != s.Scheme.Name+"s" || u.Host == "" ||
		isSentinel && !knowsSentinel || knowsSentinel && !isSentinel && len(hosts) > 1 {
		return place{}, s.Scheme.errURL()
	}
	password, hasPassword := u.User.Password()
	if hasPassword && !s.isSecret() {
		return place{}, errors.New("the URL has a password, which logs and plans would show; " +
			"give it as the parameter password, or the whole URL, in the form env:NAME or @FILE")
	}
	p := place{
		user: cmp.Or(s.User, u.User.Username()), password: password, path: strings.TrimPrefix(u.Path, "/"),
		isTLS: name != s.Scheme.Name || s.CA != "" || s.Cert != "" || s.Key != "", isSentinel: isSentinel,
	}
	port := s.Scheme.Port
	if isSentinel {
		port = s.Scheme.SentinelPort
	} else if p.isTLS {
		port = s.Scheme.TLSPort
	}
	for _, host := range hosts {
		u, err := url.Parse("//" + strings.TrimSpace(host))
		if err != nil || u.Hostname() == "" || strings.HasSuffix(host, ":") { // as in a list of whole URLs
			return place{}, s.Scheme.errURL()
		}
		p.addresses = append(p.addresses, net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port)))
	}
	return p, nil
}

// cutHosts returns a URL with a stand-in for its list of hosts, which package url cannot parse, and that list.
func cutHosts(text string) (rest string, hosts []string) {
	scheme, after, _ := strings.Cut(text, "://")
	authority, path, _ := strings.Cut(after, "/")
	start := strings.LastIndex(authority, "@") + 1
	return scheme + "://" + authority[:start] + "host/" + path, strings.Split(authority[start:], ",")
}

func (s Scheme) errURL() error {
	several := s.Name + "://HOST,HOST for several hosts"
	if s.SentinelPort != "" {
		several = s.Name + "+sentinel://HOST,HOST/MASTER for Sentinel"
	}
	return fmt.Errorf("want a URL without a query, such as %s://HOST:%s, %[1]ss://HOST:%[3]s for TLS, or %s",
		s.Name, s.Port, s.TLSPort, several)
}

// String returns the addresses and the path, without secrets.
func (s Server) String() string {
	if s.isSecret() {
		return s.URL
	}
	p, err := s.parse(s.URL)
	if err != nil {
		return "an invalid URL"
	}
	return strings.TrimSuffix(strings.Join(p.addresses, ",")+"/"+p.path, "/")
}
