package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Cluster describes how to connect to the brokers of a Kafka cluster. As the field Kafka of a
// flow's parameters it defines the flags -kafka-brokers, -kafka-user and so on.
type Cluster struct {
	Brokers []string `help:"addresses of some brokers" default:"localhost:9092"`

	// User and Password are for SASL with the given mechanism. Password may be a cloud identity,
	// such as iam:aws for Amazon MSK, which implies OAUTHBEARER and TLS.
	User      string     `help:"user for SASL"`
	Password  secret.Ref `help:"password, or the token for OAUTHBEARER, as env:NAME or @FILE"`
	Mechanism string     `help:"PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER" default:"SCRAM-SHA-512"`

	// TLS encrypts connections. CA, Cert and Key are PEM files, and each of them implies TLS.
	TLS  bool   `help:"connect by TLS"`
	CA   string `help:"file with the authorities that sign certificates of brokers; the system's by default"`
	Cert string `help:"file with the client's certificate"`
	Key  string `help:"file with the key of the client's certificate"`

	// TokenURL is the token endpoint of OAuth 2.0. It implies OAUTHBEARER, with User and Password as
	// the client's ID and secret. Tokens are renewed before they expire.
	TokenURL   string   `help:"OAuth token endpoint; user and password are the client's ID and secret"`
	TokenCA    string   `help:"file with the authorities that sign the certificate of the token endpoint"`
	Scopes     []string `help:"OAuth scopes to ask for"`
	Extensions []string `help:"SASL extensions for OAUTHBEARER, as NAME=VALUE"`

	// ClientID identifies the flow in quotas and in the logs of brokers.
	ClientID string `help:"client ID, for quotas" default:"flyball"`
	// Rack lets sources read from a replica in the same rack, if the brokers select replicas by rack.
	Rack string `help:"rack of this machine, to read from replicas nearby"`
	// TransactionPrefix begins all transactional IDs, so that ACLs can keep teams apart. It may change
	// between two runs of a flow, if the user may use both prefixes in the first run after that.
	TransactionPrefix string `help:"prefix of transactional IDs, for ACLs" default:"flyball/"`

	// RepeatFrom allows a flow that resumes from this checkpoint to write to topics that have the
	// records of later ones. Consumers see those records twice. It has no effect on other starts.
	RepeatFrom uint64 `help:"checkpoint from which the flow may write its records again, with -from"`
}

// Client connects a client to the cluster, for programs that also make topics, for example. The
// caller closes it.
func (c Cluster) Client(more ...kgo.Opt) (*kgo.Client, error) {
	options, err := c.options()
	if err != nil {
		return nil, err
	}
	return kgo.NewClient(append(options, more...)...)
}

// connect is Client for the connector. Its errors are permanent, and its metadata and certificates
// are fresh.
func (c Cluster) connect(more ...kgo.Opt) (*kgo.Client, error) {
	if c.usesTLS() {
		more = append(more, kgo.DialTLSConfig(nil), kgo.Dialer(c.dialTLS))
	}
	client, err := c.Client(append(more, kgo.MetadataMinAge(newTopicPause))...)
	if isLoginFailure(err) {
		return nil, operator.Denied(err)
	}
	return client, operator.Permanent(err)
}

// newAdmin returns a client for requests about a cluster. The caller must close it.
func newAdmin(c Cluster, more ...kgo.Opt) (*kadm.Client, error) {
	client, err := c.connect(more...)
	if err != nil {
		return nil, err
	}
	return kadm.NewClient(client), nil
}

// options returns the options of a client for the cluster.
func (c Cluster) options() ([]kgo.Opt, error) {
	if len(c.Brokers) == 0 {
		return nil, errors.New("no broker is given")
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(c.Brokers...), kgo.ClientID(cmp.Or(c.ClientID, "flyball")), kgo.Rack(c.Rack),
		kgo.DisableClientMetrics(),
	}

	if c.usesTLS() {
		config, err := c.tlsConfig()
		if err != nil {
			return nil, err
		}
		options = append(options, kgo.DialTLSConfig(config))
	}

	if c.User != "" || c.Password != "" || c.TokenURL != "" {
		mechanism, err := c.sasl()
		if err != nil {
			return nil, err
		}
		options = append(options, kgo.SASL(secretMechanism{mechanism}))
	}
	if c.TokenURL != "" {
		options = append(options, kgo.WithHooks(tokenRenewer{c}))
	}
	return options, nil
}

// usesTLS reports whether connections are encrypted. Anyone who sees the token of a cloud identity
// can log in with it, so it never travels without TLS.
func (c Cluster) usesTLS() bool {
	return c.TLS || c.CA != "" || c.Cert != "" || c.Key != "" || c.Password.IsIdentity()
}

// sasl returns a mechanism that reads the password for each connection, so that it can be replaced
// while a flow runs.
func (c Cluster) sasl() (sasl.Mechanism, error) {
	if c.Password.IsIdentity() && c.TokenURL == "" {
		return c.oauth()
	}
	if _, err := c.Password.Value(); err != nil {
		return nil, &secretError{err}
	}
	if c.TokenURL != "" {
		return c.oauth()
	}
	credentials := func(context.Context) (scram.Auth, error) {
		password, err := c.Password.Value()
		return scram.Auth{User: c.User, Pass: password}, err
	}

	switch strings.ToUpper(c.Mechanism) {
	case "PLAIN":
		return plain.Plain(func(context.Context) (plain.Auth, error) {
			password, err := c.Password.Value()
			return plain.Auth{User: c.User, Pass: password}, err
		}), nil
	case "SCRAM-SHA-256":
		return scram.Sha256(credentials), nil
	case "SCRAM-SHA-512", "":
		return scram.Sha512(credentials), nil
	case "OAUTHBEARER":
		return c.oauth()
	}

	return nil, fmt.Errorf("SASL mechanism %q; want PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER",
		c.Mechanism)
}

// addresses returns the brokers for errors.
func (c Cluster) addresses() string { return strings.Join(c.Brokers, ",") }

// idPrefix is the default of TransactionPrefix.
const idPrefix = "flyball/"

// prefix returns the beginning of all transactional IDs.
func (c Cluster) prefix() string { return cmp.Or(c.TransactionPrefix, idPrefix) }
