package objects

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A keySource gives the key for each request.
type keySource struct {
	// origin names the source for errors. It is empty if requests are anonymous.
	origin string
	// changes is true if a new key may appear while the process runs.
	changes bool
	// get returns the current key. If the store has refused a key, refused is its ID.
	get func(ctx context.Context, refused string) (credentials.Value, error)
}

// current returns no key that has expired, because the store would refuse it for good.
func (s keySource) current(ctx context.Context) (credentials.Value, error) {
	key, err := s.get(ctx, "")
	if err == nil && hasExpired(key) {
		key, err = s.get(ctx, key.AccessKeyID)
	}
	if err == nil && hasExpired(key) {
		err = operator.Unavailable(fmt.Errorf("the key of %s has expired; check the clock of this machine", s.origin))
	}
	return key, err
}

const profilePrefix = "profile:"

// findKeys chooses the source that the store names, or else the first that the environment has, in the order of AWS's
// tools. Except for checkpoints, it looks only at the variables of a key. It makes no request.
func (s Store) findKeys(env func(string) string, c *client) (keySource, error) {
	searches := c.forCheckpoints
	name, isProfile := strings.CutPrefix(s.AccessKey, profilePrefix)
	isRole, region := strings.HasPrefix(s.AccessKey, rolePrefix), cmp.Or(s.Region, firstRegion)
	id, secret, token := env("AWS_ACCESS_KEY_ID"), env("AWS_SECRET_ACCESS_KEY"), env("AWS_SESSION_TOKEN")
	file, home := env("AWS_SHARED_CREDENTIALS_FILE"), cmp.Or(env("HOME"), env("USERPROFILE"))
	p := profile{cmp.Or(file, filepath.Join(home, ".aws", "credentials")), cmp.Or(env("AWS_PROFILE"), "default")}
	switch {
	case s.SecretKey.IsIdentity():
		return keySource{}, fmt.Errorf("%s stands for the whole key; give it as the access key (%s), without a secret",
			s.SecretKey, remedy.Say(remedy.AccessKey))
	case (isRole || isProfile || s.hasIdentity()) && (s.SecretKey != "" || s.SessionToken != ""):
		return keySource{}, fmt.Errorf("%s has its own secrets; leave out "+
			remedy.Say("SecretKey and SessionToken"), s.AccessKey)
	case s.hasIdentity():
		return s.identityKeys(&c.login), nil
	case isRole:
		return roleKeys(s.AccessKey, env, region, c)
	case isProfile:
		return profile{p.file, cmp.Or(name, p.name)}.keys()
	case s.AccessKey != "" || s.SecretKey != "": // the parts of a key belong together, so none is from the environment
		return s.fixedKeys(s.AccessKey, credentials.Value{AccessKeyID: s.AccessKey})
	case id != "" && secret == "" || id == "" && secret != "" && searches:
		return keySource{}, errors.New("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set; set both")
	case id != "" && strings.ContainsAny(id+secret+token, "\r\n"):
		return keySource{}, errors.New("AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY or AWS_SESSION_TOKEN contains a " +
			"line break; remove it")
	case id != "":
		return s.fixedKeys("AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN",
			credentials.Value{AccessKeyID: id, SecretAccessKey: secret, SessionToken: token})
	case searches && env("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return newWebIdentity(env, region, c)
	case searches && (file != "" || env("AWS_PROFILE") != "" || home != "" && p.mayExist()):
		return p.keys()
	}
	return s.fixedKeys("", credentials.Value{})
}

// fixedKeys returns a key with the secrets of the store, if it has any. It reads them for each request, so that they
// can be replaced while a flow runs.
func (s Store) fixedKeys(origin string, base credentials.Value) (keySource, error) {
	get := func(context.Context, string) (credentials.Value, error) {
		secret, secretErr := s.SecretKey.Value()
		token, tokenErr := s.SessionToken.Value()
		key := base
		key.SecretAccessKey = cmp.Or(secret, key.SecretAccessKey)
		key.SessionToken = cmp.Or(token, key.SessionToken)
		if key.AccessKeyID != "" && s.SecretKey != "" && secret == "" && secretErr == nil { // it would be anonymous
			secretErr = fmt.Errorf("secret %s is empty; put the secret of the access key there", s.SecretKey)
		}
		return key, operator.Unavailable(errors.Join(secretErr, tokenErr))
	}
	_, err := get(context.Background(), "")
	return keySource{origin: origin, get: get}, err
}

// A profile is a section of a credentials file.
type profile struct{ file, name string }

func (p profile) String() string { return fmt.Sprintf("the profile %q of %s", p.name, p.file) }

func (p profile) mayExist() bool {
	_, err := os.Stat(p.file)
	return !errors.Is(err, fs.ErrNotExist)
}

func (p profile) keys() (keySource, error) {
	_, err := p.read()
	get := func(context.Context, string) (credentials.Value, error) { return p.read() }
	return keySource{p.String(), true, get}, err
}

// read reads the file anew, so that keys can be replaced while a flow runs. Its errors are not permanent, because the
// file may be half written.
func (p profile) read() (key credentials.Value, err error) {
	content, err := os.ReadFile(p.file)
	if err != nil {
		return key, operator.Unavailable(fmt.Errorf("%v; correct AWS_SHARED_CREDENTIALS_FILE", err))
	}
	fields, within := map[string]string{}, false
	for line := range strings.Lines(string(content)) {
		if section, ok := strings.CutPrefix(strings.TrimSpace(line), "["); ok {
			section, _, _ = strings.Cut(section, "]")
			within = strings.TrimSpace(section) == p.name
		} else if name, value, ok := strings.Cut(line, "="); ok && within {
			fields[strings.ToLower(strings.TrimSpace(name))] = strings.TrimSpace(value)
		}
	}

	key.AccessKeyID, key.SecretAccessKey = fields["aws_access_key_id"], fields["aws_secret_access_key"]
	key.SessionToken = fields["aws_session_token"]
	if key.AccessKeyID == "" || key.SecretAccessKey == "" {
		return key, operator.Unavailable(fmt.Errorf(
			"%s lacks aws_access_key_id or aws_secret_access_key; add them, or correct the name (AWS_PROFILE)", p))
	}
	return key, nil
}

// A webIdentity exchanges the token in a file for temporary keys.
type webIdentity struct {
	file, role, endpoint string
	client               *http.Client
	login                *remote.Login
}

// A renewal keeps a temporary key.
type renewal struct {
	exchange func(context.Context) (credentials.Value, error)

	turn    chan struct{} // has an element while a request uses the fields below
	key     credentials.Value
	renewAt time.Time
}

func newRenewal(exchange func(context.Context) (credentials.Value, error)) *renewal {
	return &renewal{exchange: exchange, turn: make(chan struct{}, 1)}
}

// hasExpired reports whether a temporary key is of no use for a further request.
func hasExpired(key credentials.Value) bool {
	return !key.Expiration.IsZero() && time.Until(key.Expiration) < renewTime
}

// newWebIdentity takes the token service from the environment alone, so a URL cannot choose who gets the token.
func newWebIdentity(env func(string) string, region string, c *client) (keySource, error) {
	endpoint, err := parseEndpoint(
		cmp.Or(env("AWS_ENDPOINT_URL_STS"), env("AWS_ENDPOINT_URL"), "https://"+awsHost("sts", region)))
	w := &webIdentity{
		file: env("AWS_WEB_IDENTITY_TOKEN_FILE"), role: env("AWS_ROLE_ARN"), endpoint: endpoint.String(),
		client: c.http, login: &c.login,
	}
	if err == nil {
		_, err = w.token()
		err = operator.Unavailable(err)
	}
	return keySource{fmt.Sprintf("the role %q (AWS_ROLE_ARN)", w.role), true, newRenewal(w.exchange).get}, err
}

// token reads the file, which the platform replaces from time to time.
func (w *webIdentity) token() (*credentials.WebIdentityToken, error) {
	content, err := os.ReadFile(w.file)
	if err != nil {
		return nil, fmt.Errorf("%v; correct AWS_WEB_IDENTITY_TOKEN_FILE", err)
	}
	return &credentials.WebIdentityToken{Token: strings.TrimSpace(string(content))}, nil
}

// renewTime limits an exchange, so that a key which is still valid is used before the caller gives up.
const renewTime = 5 * time.Second

// get renews the key when half of its time has passed. If that fails, the old key serves until the store refuses it.
func (w *renewal) get(ctx context.Context, refused string) (credentials.Value, error) {
	if err := acquire(ctx, w.turn); err != nil {
		return credentials.Value{}, err
	}
	defer func() { <-w.turn }()
	usable := w.key.AccessKeyID != "" && w.key.AccessKeyID != refused
	if usable && time.Now().Before(w.renewAt) {
		return w.key, nil
	}

	if usable {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, renewTime)
		defer cancel()
	}
	key, err := w.exchange(ctx)
	if err != nil && !usable {
		return key, err
	} else if err == nil {
		w.key = key
	}
	w.renewAt = time.Now().Add(max(time.Until(w.key.Expiration)/2, time.Minute))
	return w.key, nil
}

// identityRefusals are the codes with which token services refuse a role or a token.
var identityRefusals = []string{
	accessDenied, "InvalidParameterValue", "MissingParameter", "ValidationError", "IDPRejectedClaim",
	"InvalidIdentityToken", "RegionDisabledException",
}

func (w *webIdentity) exchange(ctx context.Context) (credentials.Value, error) {
	service := credentials.STSWebIdentity{
		Client: w.client, STSEndpoint: w.endpoint, RoleARN: w.role, GetWebIDTokenExpiry: w.token,
	}
	key, err := service.RetrieveWithCredContext(&credentials.CredContext{Context: ctx})
	if err == nil && key.AccessKeyID != "" {
		return key, nil
	}
	answer, _ := errors.AsType[credentials.ErrorResponse](err)
	err = fmt.Errorf("exchange the token in %s at %s: %w; check AWS_ROLE_ARN, whom the role trusts, and "+
		"AWS_ENDPOINT_URL_STS", w.file, w.endpoint, cmp.Or(err, errors.New("the answer has no key")))
	if slices.Contains(identityRefusals, answer.STSError.Code) {
		return key, w.login.Refused(err)
	}
	return key, operator.Unavailable(err)
}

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

// roleKeys returns the keys of a role. It makes no request.
func roleKeys(role string, env func(string) string, region string, c *client) (keySource, error) {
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
		return newWebIdentity(env, region, c)
	}
	if u, err := url.Parse(env(variable)); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return keySource{}, fmt.Errorf("%s is not a URL that begins with http:// or https://; correct it", variable)
	}

	r := &roleService{url: env(variable), variable: variable, env: env, login: &c.login, client: &http.Client{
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
	login         *remote.Login
}

func (r *roleService) askMachine(ctx context.Context) (credentials.Value, error) {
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
	return r.parse(answer, err)
}

func (r *roleService) askContainer(ctx context.Context) (credentials.Value, error) {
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
	return r.parse(answer, err)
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

// parse returns the key in an answer.
func (r *roleService) parse(answer string, err error) (credentials.Value, error) {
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
	if errors.Is(err, errNoRole) {
		return credentials.Value{}, r.login.Refused(explained)
	}
	return credentials.Value{}, operator.Unavailable(explained)
}
