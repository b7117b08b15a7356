package secret

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"
)

// identityPrefix begins a reference to a cloud identity: iam:PROVIDER, or iam:PROVIDER:ARGUMENT.
const identityPrefix = "iam:"

// A Service is a kind of server to which a cloud identity can log in.
type Service string

// The services.
const (
	Kafka    Service = "kafka"
	Objects  Service = "objects"
	Postgres Service = "postgres"
)

// A Target is the server for which a connector needs a credential. Fields that do not apply are empty.
type Target struct {
	Service Service
	Address string // HOST:PORT
	User    string
	Region  string
}

// A Credential is the secret for one login.
type Credential struct {
	// Secret is a password, a bearer token, or the secret part of an access key.
	Secret string
	// ID and SessionToken are the other parts of an access key.
	ID, SessionToken string
	// Expires is zero if the credential does not expire.
	Expires time.Time
}

// A Provider returns a credential of a cloud identity. Argument is the last part of the reference, and may be empty.
// Connectors call it for each login, from any goroutine.
type Provider func(ctx context.Context, argument string, t Target) (Credential, error)

var providers sync.Map // by name

// Register makes a provider available as iam:NAME. It panics if the name is taken.
func Register(name string, p Provider) {
	if _, isTaken := providers.LoadOrStore(name, p); isTaken {
		panic("secret: Register called twice for provider " + name)
	}
}

// IsIdentity reports whether r refers to a cloud identity, which has a [Ref.Credential] but no [Ref.Value].
func (r Ref) IsIdentity() bool {
	return len(r) > len(identityPrefix) && strings.HasPrefix(string(r), identityPrefix)
}

// Credential returns the credential for a login. If r is no cloud identity, that has only the secret's value.
func (r Ref) Credential(ctx context.Context, t Target) (Credential, error) {
	if !r.IsIdentity() {
		value, err := r.Value()
		return Credential{Secret: value}, err
	}
	name, argument, _ := strings.Cut(string(r[len(identityPrefix):]), ":")
	provider, ok := providers.Load(name)
	if !ok {
		return Credential{}, fmt.Errorf("secret %s: the program has no provider %q; for iam:aws, it must import "+
			"github.com/flyball-stream/flyball/dataflow/aws", r, name)
	}
	c, err := provider.(Provider)(ctx, argument, t)
	if err != nil {
		return Credential{}, fmt.Errorf("secret %s: %w", r, err)
	}
	return c, nil
}
