package objects

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Values for the field AccessKey of a [Store] that take temporary keys from a role, and renew them. Only the
// environment of each machine says where to ask, so the flags of a job cannot choose who gets a token, and no address
// is built in.
const (
	// MachineRole is the role of a cloud machine. $AWS_EC2_METADATA_SERVICE_ENDPOINT must have the URL of its metadata
	// service, which is asked with a session token (IMDSv2).
	MachineRole = rolePrefix + "machine"
	// ContainerRole is the role of a task of ECS, or of a pod with EKS Pod Identity. It needs
	// $AWS_CONTAINER_CREDENTIALS_FULL_URI, and sends $AWS_CONTAINER_AUTHORIZATION_TOKEN or the content of
	// $AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE.
	ContainerRole = rolePrefix + "container"
	// WebIdentityRole is the role $AWS_ROLE_ARN, for the token in $AWS_WEB_IDENTITY_TOKEN_FILE.
	WebIdentityRole = rolePrefix + "web-identity"
)

const rolePrefix = "role:"

// roleKeys returns the keys of a role. It makes no request. Client is for the token service of a web identity.
func roleKeys(role string, env func(string) string, region string, client *http.Client) (keySource, error) {
	variable, ok := map[string]string{
		MachineRole: "AWS_EC2_METADATA_SERVICE_ENDPOINT", ContainerRole: "AWS_CONTAINER_CREDENTIALS_FULL_URI",
		WebIdentityRole: "AWS_WEB_IDENTITY_TOKEN_FILE",
	}[role]
	switch {
	case !ok:
		return keySource{}, fmt.Errorf("%q is not a role; want %s, %s or %s", role, MachineRole, ContainerRole,
			WebIdentityRole)
	case env(variable) == "":
		return keySource{}, fmt.Errorf("%s needs the variable %s on each machine; set it", role, variable)
	case role == WebIdentityRole:
		return newWebIdentity(env, region, client)
	}
	if u, err := url.Parse(env(variable)); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return keySource{}, fmt.Errorf("%s is not a URL that begins with http:// or https://; correct it", variable)
	}

	r := &roleService{url: env(variable), variable: variable, env: env, client: &http.Client{
		Transport:     &http.Transport{DisableKeepAlives: true}, // without a proxy, because the service is local
		CheckRedirect: noRedirect,
		Timeout:       renewTime,
	}}
	ask := r.askContainer
	if role == MachineRole {
		ask = r.askMachine
	}
	return keySource{fmt.Sprintf("%s (%s)", role, variable), true, newRenewal(ask).get}, nil
}

// A roleService gives out the keys of the machine or the container.
type roleService struct {
	url, variable string
	env           func(string) string
	client        *http.Client
}

func (r *roleService) askMachine(ctx context.Context, isFirst bool) (credentials.Value, error) {
	base := strings.TrimSuffix(r.url, "/") + "/latest/"
	roles := base + "meta-data/iam/security-credentials/"
	token, err := r.ask(ctx, http.MethodPut, base+"api/token", "X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "60")
	var answer string
	if err == nil {
		answer, err = r.ask(ctx, http.MethodGet, roles, "X-Aws-Ec2-Metadata-Token", token)
	}
	if err == nil {
		name, _, _ := strings.Cut(answer, "\n")
		answer, err = r.ask(ctx, http.MethodGet, roles+url.PathEscape(name), "X-Aws-Ec2-Metadata-Token", token)
	}
	return r.parse(answer, err, isFirst)
}

func (r *roleService) askContainer(ctx context.Context, isFirst bool) (credentials.Value, error) {
	token := r.env("AWS_CONTAINER_AUTHORIZATION_TOKEN")
	if file := r.env("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); file != "" { // the platform replaces it
		content, err := os.ReadFile(file)
		if err != nil {
			return credentials.Value{}, operator.Unavailable(
				fmt.Errorf("%v; correct AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", err))
		}
		token = strings.TrimSpace(string(content))
	}
	answer, err := r.ask(ctx, http.MethodGet, r.url, "Authorization", token)
	return r.parse(answer, err, isFirst)
}

// errNoRole is the answer of a service that is there, and gives no keys.
var errNoRole = errors.New("the service refuses")

// ask sends a request with a header, unless its value is empty, and returns the answer.
func (r *roleService) ask(ctx context.Context, method, url, header, value string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return "", err
	}
	if value != "" {
		request.Header.Set(header, value)
	}
	answer, err := r.client.Do(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	switch status := answer.StatusCode; {
	case status >= 500 || status == http.StatusTooManyRequests:
		return "", errors.New(answer.Status)
	case status != http.StatusOK:
		return "", fmt.Errorf("%w: %s", errNoRole, answer.Status)
	}
	body, err := io.ReadAll(io.LimitReader(answer.Body, 64<<10))
	return strings.TrimSpace(string(body)), err
}

// parse returns the key in an answer. A refusal is final only if the service has never given a key.
func (r *roleService) parse(answer string, err error, isFirst bool) (credentials.Value, error) {
	var key struct {
		AccessKeyID, SecretAccessKey, Token string
		Expiration                          time.Time
	}
	if err == nil && json.Unmarshal([]byte(answer), &key) == nil && key.AccessKeyID != "" {
		return credentials.Value{
			AccessKeyID: key.AccessKeyID, SecretAccessKey: key.SecretAccessKey, SessionToken: key.Token,
			Expiration: key.Expiration,
		}, nil
	}
	err = cmp.Or(err, fmt.Errorf("%w: its answer has no key", errNoRole))
	explained := fmt.Errorf("get the keys of the role: %v; check %s, and that a role is attached", err, r.variable)
	if isFirst && errors.Is(err, errNoRole) {
		return credentials.Value{}, operator.Permanent(explained)
	}
	return credentials.Value{}, operator.Unavailable(explained)
}
