package aws

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/aws/aws-msk-iam-sasl-signer-go/signer"
	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/feature/rds/auth"

	"github.com/flyball-stream/flyball/dataflow/secret"
)

func init() { secret.Register("aws", credential) }

// credential is the [secret.Provider] of iam:aws.
func credential(ctx context.Context, argument string, t secret.Target) (secret.Credential, error) {
	c, err := parseChain(argument)
	if err != nil {
		return secret.Credential{}, err
	}
	c.region = cmp.Or(c.region, t.Region, regionOfHost(t.Address))
	id, err := cacheOf(c).get(ctx)
	if err != nil {
		return secret.Credential{}, err
	}
	if t.Service == secret.Objects {
		return secret.Credential{
			ID: id.AccessKeyID, Secret: id.SecretAccessKey, SessionToken: id.SessionToken, Expires: id.Expires,
		}, nil
	}
	return signToken(ctx, id.Credentials, cmp.Or(c.region, id.region), t)
}

// tokenLife is the time for which both signers make a token valid.
const tokenLife = 15 * time.Minute

// signToken returns a token for RDS or MSK. It makes no request.
func signToken(
	ctx context.Context, keys sdk.Credentials, region string, t secret.Target,
) (token secret.Credential, err error) {
	if region == "" {
		return token, fmt.Errorf("the address %q shows no region; write iam:aws:REGION, or set AWS_REGION", t.Address)
	}
	token.Expires = time.Now().Truncate(time.Second).Add(tokenLife)
	if keys.CanExpire && keys.Expires.Before(token.Expires) { // the signers ignore this, and the servers do not
		token.Expires = keys.Expires
	}

	fixed := sdk.CredentialsProviderFunc(func(context.Context) (sdk.Credentials, error) { return keys, nil })
	switch t.Service {
	case secret.Postgres:
		token.Secret, err = auth.BuildAuthToken(ctx, t.Address, region, t.User, fixed)
	case secret.Kafka:
		token.Secret, _, err = signer.GenerateAuthTokenFromCredentialsProvider(ctx, region, fixed)
	default:
		err = errors.ErrUnsupported
	}
	if err != nil {
		return secret.Credential{}, fmt.Errorf("sign a token for %s at %q: %w", t.Service, t.Address, err)
	}
	return token, nil
}
