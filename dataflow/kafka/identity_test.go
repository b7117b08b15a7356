package kafka

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// identityTargets has each secret.Target for which iam:test:USER has given a token.
var identityTargets sync.Map

func init() {
	secret.Register("test", func(_ context.Context, user string, t secret.Target) (secret.Credential, error) {
		if user == "" {
			return secret.Credential{}, errors.New("this machine has no role")
		}
		identityTargets.Store(t, true)
		return secret.Credential{Secret: unsignedToken(user)}, nil
	})
}

// TestCloudIdentity reads a topic with the tokens of a provider, which travel only by TLS.
func TestCloudIdentity(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	write(t, producer(t, c), numbers(topic, 0, 1, 1))
	allow(t, c, "alice", topic)
	login := func(at Cluster, identity secret.Ref) error {
		at.Password, at.Mechanism = identity, "SCRAM-SHA-512" // the flag's default
		s := texts(at, topic)
		err := s.Start(t.Context(), operator.Site{})
		if err == nil {
			read(t, openAll(t, s)[0], 1)
		}
		return err
	}
	hasToken := func(at Cluster) bool {
		_, ok := identityTargets.Load(secret.Target{Service: secret.Kafka, Address: at.Brokers[0]})
		return ok
	}

	plain, secure := listener(t, c, userListener), listener(t, c, tlsListener)
	secure.CA = certificate(t, secure.Brokers[0])
	must(t, login(secure, "iam:test:alice"))
	if !hasToken(secure) {
		t.Error("the provider has not got the broker's address")
	}
	wantPermanent(t, login(secure, "iam:test"), "iam:test", "has no role")
	wantPermanent(t, login(secure, "iam:absent"), "no provider")
	if err := login(plain, "iam:test:alice"); err == nil || hasToken(plain) {
		t.Errorf("a broker without TLS has got a token; error %v", err)
	}
}
