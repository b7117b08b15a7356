package objects

import (
	"context"
	"fmt"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// hasIdentity reports whether the keys come from a cloud identity, such as iam:aws.
func (s Store) hasIdentity() bool { return secret.Ref(s.AccessKey).IsIdentity() }

// identityKeys returns the keys of the store's cloud identity. Its provider caches and renews them.
func (s Store) identityKeys(login *remote.Login) keySource {
	get := func(ctx context.Context, _ string) (credentials.Value, error) {
		c, err := secret.Ref(s.AccessKey).Credential(ctx, secret.Target{Service: secret.Objects, Region: s.Region})
		if err == nil && (c.ID == "" || c.Secret == "") { // the request would be anonymous, and be denied for good
			err = fmt.Errorf("%s has given an empty key; check its provider", s.AccessKey)
		}
		if err != nil && !operator.IsUnavailable(err) {
			err = login.Refused(err)
		}
		return credentials.Value{
			AccessKeyID: c.ID, SecretAccessKey: c.Secret, SessionToken: c.SessionToken, Expiration: c.Expires,
		}, err
	}
	return keySource{s.AccessKey, true, get}
}

// awsEndpoint returns the endpoint of S3 for a region, which may be unknown.
func awsEndpoint(region string) string {
	if region == "" {
		return "https://s3.amazonaws.com"
	}
	return "https://" + awsHost("s3", region)
}

// checkIdentityEndpoint refuses a cloud identity with the default of the endpoint's flag. The user may also have
// written that value, so neither it nor AWS is a safe guess.
func (s Store) checkIdentityEndpoint(env func(string) string) error {
	if !s.hasIdentity() || s.Endpoint != localEndpoint || envEndpoint(env) == localEndpoint {
		return nil
	}
	return fmt.Errorf("%s is not used with the default endpoint %s; set the endpoint to %s, or for a local store to "+
		"http://127.0.0.1:9000", s.AccessKey, localEndpoint, awsEndpoint(s.Region))
}
