package aws

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	sdkhttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/logging"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A chain is the SDK's default chain of credentials. Both fields may be empty.
type chain struct {
	profile string
	region  string // of the token service, unless the environment or the profile has one
}

// An identity is the result of a chain.
type identity struct {
	sdk.Credentials
	region string // empty if nothing names one
}

const (
	// sessionName replaces the SDK's default, which contains the time. The name is part of the principal, and Kafka
	// closes a connection whose principal changes when it authenticates again.
	sessionName = "flyball"
	// noRegion selects the global endpoint of the token service.
	noRegion = "aws-global"
	// requestTimeout limits each request for keys. The SDK does not cancel them with their context.
	requestTimeout = 10 * time.Second
)

// retrieve reads the configuration again, and gets keys from the first source that it names.
func (c chain) retrieve(ctx context.Context) (id identity, err error) {
	client := sdkhttp.NewBuildableClient().WithTimeout(requestTimeout)
	cfg, err := config.LoadDefaultConfig(ctx,
		config.WithSharedConfigProfile(c.profile),
		config.WithDefaultRegion(cmp.Or(c.region, noRegion)),
		config.WithLogger(logging.Nop{}),
		config.WithHTTPClient(client),
		config.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }),
		config.WithAssumeRoleCredentialOptions(adjustRole),
		config.WithWebIdentityRoleCredentialOptions(adjustWebIdentity),
	)
	if err != nil {
		return id, fmt.Errorf("load the AWS configuration: %v; check the AWS_ variables and ~/.aws/config", err)
	}
	if cfg.Region != noRegion {
		id.region = cfg.Region
	}
	if id.Credentials, err = cfg.Credentials.Retrieve(ctx); err != nil {
		return id, explain(err)
	}
	return id, nil
}

func adjustRole(o *stscreds.AssumeRoleOptions) {
	o.RoleSessionName = cmp.Or(o.RoleSessionName, sessionName)
	if client, ok := o.Client.(*sts.Client); ok {
		o.Client = sts.New(client.Options(), useCommonEndpoint)
	}
}

func adjustWebIdentity(o *stscreds.WebIdentityRoleOptions) {
	o.RoleSessionName = cmp.Or(o.RoleSessionName, sessionName)
	if client, ok := o.Client.(*sts.Client); ok {
		o.Client = sts.New(client.Options(), useCommonEndpoint)
	}
}

// useCommonEndpoint applies $AWS_ENDPOINT_URL. The SDK builds the chain before it reads that variable, so it would send
// a token for another store to AWS.
func useCommonEndpoint(o *sts.Options) {
	isIgnored := strings.EqualFold(os.Getenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"), "true")
	if url := os.Getenv("AWS_ENDPOINT_URL"); url != "" && o.BaseEndpoint == nil && !isIgnored {
		o.BaseEndpoint = &url
	}
}

// explain adds a remedy to the failure of a source, and marks an outage. It does not wrap the cause, which connectors
// would take for an error of their own connection.
func explain(err error) error {
	if isBadOutput(err) {
		return errors.New("credential_process cannot start, or its output is not the JSON that AWS specifies; run " +
			"it to see why")
	}
	explained := fmt.Errorf("get AWS credentials: %v; attach a role, set AWS_PROFILE or run aws sso login, until "+
		"aws sts get-caller-identity works in the flow's environment", err)
	if errors.Is(err, context.DeadlineExceeded) || retry.NewStandard().IsErrorRetryable(err) {
		return operator.Unavailable(explained)
	}
	return explained
}

// isBadOutput reports whether a process has given no keys without failing. The error may then quote its output.
func isBadOutput(err error) bool {
	return errors.As(err, new(*processcreds.ProviderError)) && !errors.As(err, new(*exec.ExitError))
}
