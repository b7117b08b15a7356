package nats

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Server describes how to connect to a NATS server or cluster. As the field NATS of a flow's parameters it defines
// the flags -nats-url, -nats-user and so on. Secrets and files are read again for each connection.
type Server struct {
	// URL has the schemes nats, tls, ws or wss. Each connection goes to any of these servers that answers. A URL
	// with credentials must be given as env:NAME or @FILE, whose value may be several between commas.
	URL []string `help:"URLs of the servers, or env:NAME or @FILE" default:"nats://localhost:4222"`

	User        string     `help:"user"`
	Password    secret.Ref `help:"password, as env:NAME or @FILE"`
	Token       secret.Ref `help:"token, as env:NAME or @FILE"`
	Credentials string     `help:"file with a user's JWT and seed (.creds)"`
	NKey        string     `flag:"nkey" help:"file with the seed of a user's NKey"`

	// TLS encrypts connections. CA, Cert and Key are PEM files. Each of them implies TLS, and so does TLSFirst.
	TLS      bool   `help:"connect by TLS"`
	TLSFirst bool   `help:"begin with the TLS handshake, for servers with handshake_first"`
	CA       string `help:"file with the authorities that sign certificates of servers; the system's by default"`
	Cert     string `help:"file with the client's certificate"`
	Key      string `help:"file with the key of the client's certificate"`

	Domain      string `help:"JetStream domain, such as that of a hub behind a leaf node"`
	APIPrefix   string `help:"prefix under which the JetStream API of another account is imported"`
	InboxPrefix string `help:"prefix of the subjects for replies, if the user may not subscribe to _INBOX.>"`
}

// address names the servers in messages. It leaves out all that may be a secret.
func (s Server) address() string {
	var hosts []string
	for _, text := range s.URL {
		if isSecret(text) {
			hosts = append(hosts, text)
		} else if u, err := parseURL(text); err == nil {
			hosts = append(hosts, u.Host)
		}
	}
	return cmp.Or(strings.Join(hosts, ","), "an invalid URL")
}

func isSecret(url string) bool { return strings.HasPrefix(url, "env:") || strings.HasPrefix(url, "@") }

// urls returns the URLs for the client, with their secrets read.
func (s Server) urls() (string, error) {
	var all []string
	for _, text := range s.URL {
		if isSecret(text) {
			value, err := secret.Ref(text).Value()
			for part := range strings.SplitSeq(value, ",") {
				_, invalid := parseAnyURL(part)
				err = cmp.Or(err, invalid)
			}
			if err != nil {
				return "", operator.Denied(err)
			}
			text = value
		}
		all = append(all, text)
	}
	return strings.Join(all, ","), nil
}

// parseURL parses a URL that others can read. Its errors do not quote the text, which may have a password.
func parseURL(text string) (*url.URL, error) {
	if strings.Contains(text, "@") {
		return nil, errors.New("the URL has credentials, where others can read them; give them as user and " +
			"password, or as token, or the whole URL as env:NAME or @FILE")
	}
	return parseAnyURL(text)
}

func parseAnyURL(text string) (*url.URL, error) {
	if text = strings.TrimSpace(text); !strings.Contains(text, "://") {
		text = "nats://" + text
	}
	u, err := url.Parse(text)
	if err == nil && u.Hostname() != "" && !strings.Contains(text, ",") {
		switch u.Scheme {
		case "nats", "tls", "ws", "wss":
			return u, nil
		}
	}
	return nil, errors.New("the URL is invalid; want nats://HOST:PORT, or the scheme tls, ws or wss")
}

// validate returns the mistakes that need no I/O to find.
func (s Server) validate() error {
	for _, text := range s.URL {
		if _, err := parseURL(text); err != nil && !isSecret(text) {
			return err
		}
	}
	switch {
	case len(s.URL) == 0:
		return errors.New("no URL of a server is given")
	case s.Password != "" && s.User == "":
		return errors.New("a password is given without a user")
	case s.Credentials != "" && s.NKey != "":
		return errors.New("both credentials and an NKey are given; remove one")
	case s.Domain != "" && s.APIPrefix != "":
		return errors.New("both a domain and an API prefix are given; remove one")
	case s.Domain != "" && checkName("domain", s.Domain) != nil:
		return checkName("domain", s.Domain)
	case s.InboxPrefix != "" && checkSubject(s.InboxPrefix) != nil:
		return fmt.Errorf("inbox prefix: %w", checkSubject(s.InboxPrefix))
	}
	if err := checkSubject(s.api()); err != nil {
		return fmt.Errorf("API prefix: %w", err)
	}
	return nil
}

// api returns the prefix of the subjects of the JetStream API, without a final dot.
func (s Server) api() string {
	if s.Domain != "" {
		return "$JS." + s.Domain + ".API"
	}
	return cmp.Or(strings.TrimSuffix(s.APIPrefix, "."), "$JS.API")
}

// options reads the secrets and files for one connection.
func (s Server) options() ([]nats.Option, error) {
	if err := s.validate(); err != nil {
		return nil, operator.Permanent(err)
	}
	password, passwordErr := s.Password.Value()
	token, tokenErr := s.Token.Value()
	if err := cmp.Or(passwordErr, tokenErr); err != nil {
		return nil, operator.Denied(err)
	}
	options := []nats.Option{nats.UserInfo(s.User, password), nats.Token(token)}
	if s.InboxPrefix != "" {
		options = append(options, nats.CustomInboxPrefix(s.InboxPrefix))
	}
	if s.Credentials != "" {
		options = append(options, nats.UserCredentials(s.Credentials))
	}
	if s.NKey != "" {
		option, err := nats.NkeyOptionFromSeed(s.NKey)
		if err != nil {
			return nil, operator.Denied(fmt.Errorf("read the NKey %s: %w", s.NKey, err))
		}
		options = append(options, option)
	}
	if s.TLSFirst {
		options = append(options, nats.TLSHandshakeFirst())
	}
	if s.TLS || s.TLSFirst || s.CA != "" || s.Cert != "" || s.Key != "" {
		config, err := remote.TLS{CA: s.CA, Cert: s.Cert, Key: s.Key}.Config()
		if err != nil {
			return nil, operator.Denied(err)
		}
		options = append(options, nats.Secure(config))
	}
	return options, nil
}
