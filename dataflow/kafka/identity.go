package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/flyball-stream/flyball/dataflow/secret"
)

// An identityMechanism is OAUTHBEARER with the tokens of a cloud identity. The mechanism of package oauth does not
// pass on the broker's address, in which a provider may find the region.
type identityMechanism struct {
	identity   secret.Ref
	extensions map[string]string
}

func (identityMechanism) Name() string { return "OAUTHBEARER" }

// Authenticate gets a token. The client calls it for each connection, and again before a session expires.
func (m identityMechanism) Authenticate(ctx context.Context, broker string) (sasl.Session, []byte, error) {
	limited, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	token, err := m.identity.Credential(limited, secret.Target{Service: secret.Kafka, Address: broker})
	if err != nil {
		return nil, nil, &tokenError{text: err.Error()}
	}
	return oauth.Auth{Token: token.Secret, Extensions: m.extensions}.AsMechanism().Authenticate(ctx, broker)
}
