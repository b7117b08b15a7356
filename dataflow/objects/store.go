package objects

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/remote"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Store describes how to connect to an S3-compatible store. As the field Store of a flow's
// parameters it defines the flags -store-endpoint, -store-access-key and so on.
//
// Empty fields, and flags that are not set, are taken from the variables of AWS's tools, on each machine
// that runs the flow. Files of profiles are read only if AccessKey names one, and the metadata service of a
// cloud machine is asked only for [MachineRole] or iam:aws.
//
// With the AccessKey iam:aws, the keys come from the default chain of the AWS SDK. The program must import the package
// dataflow/aws. An empty Endpoint then defaults to AWS instead of http://localhost:9000, and the flag must be set.
type Store struct {
	// Endpoint is a URL without a path, such as https://s3.eu-central-1.amazonaws.com. The default is
	// $AWS_ENDPOINT_URL_S3, $AWS_ENDPOINT_URL or http://localhost:9000.
	Endpoint string `help:"URL of the store" default:"http://localhost:9000"`
	// Region is by default that in the endpoint, $AWS_REGION, $AWS_DEFAULT_REGION or, for the flag,
	// us-east-1. If it stays empty, the store is asked.
	Region string `help:"region of the bucket" default:"us-east-1"`
	// If AccessKey and SecretKey are empty, the credentials are $AWS_ACCESS_KEY_ID,
	// $AWS_SECRET_ACCESS_KEY and $AWS_SESSION_TOKEN. Without those, requests are anonymous.
	// AccessKey may also be [MachineRole], [ContainerRole] or [WebIdentityRole], or profile:NAME for a
	// profile in $AWS_SHARED_CREDENTIALS_FILE or ~/.aws/credentials. Without a NAME, that is $AWS_PROFILE or default.
	AccessKey string     `help:"ID of the access key"`
	SecretKey secret.Ref `help:"secret of the access key, as env:NAME or @FILE"`
	// CA is by default $AWS_CA_BUNDLE.
	CA string `help:"file with the authorities that sign the store's certificate; the system's by default"`
	// SessionToken belongs to temporary credentials.
	SessionToken secret.Ref `help:"token of temporary credentials, as env:NAME or @FILE"`
	// Addressing is path or virtual: whether the path or the host of a request names the bucket. The default is
	// virtual for the stores of AWS, Google and Alibaba, and path for others.
	Addressing string `help:"path or virtual: whether the path or the host of a request names the bucket"`
	// Encryption asks the store to encrypt new objects: sse-s3, sse-kms, or sse-kms:KEY with the ID, alias or ARN of a
	// key. By default the bucket decides.
	Encryption string `help:"how the store encrypts new objects: sse-s3, sse-kms or sse-kms:KEY"`
}

// A Bucket is a bucket of a store.
type Bucket struct {
	Store Store
	Name  string
}

// Bucket returns a bucket of the store.
func (s Store) Bucket(name string) Bucket { return Bucket{s, name} }

// String describes the bucket for errors.
func (b Bucket) String() string {
	return fmt.Sprintf("bucket %q at %s", b.Name, b.Store.withDefaults(os.Getenv).Endpoint)
}

// DefaultsFromEnv sets the endpoint and the region to their defaults. Flyball calls it before it parses
// the flags of a flow.
func (s *Store) DefaultsFromEnv(getenv func(string) string) {
	s.Endpoint, s.Region = defaultEndpoint(getenv), cmp.Or(defaultRegion(getenv), firstRegion)
}

const firstRegion, localEndpoint = "us-east-1", "http://localhost:9000"

func defaultEndpoint(env func(string) string) string { return cmp.Or(envEndpoint(env), localEndpoint) }

func envEndpoint(env func(string) string) string {
	return cmp.Or(env("AWS_ENDPOINT_URL_S3"), env("AWS_ENDPOINT_URL"))
}

func defaultRegion(env func(string) string) string {
	return cmp.Or(env("AWS_REGION"), env("AWS_DEFAULT_REGION"))
}

// withDefaults fills empty fields from the environment, except for the keys.
func (s Store) withDefaults(env func(string) string) Store {
	s.Region = cmp.Or(s.Region, defaultRegion(env))
	if s.hasIdentity() {
		s.Endpoint = cmp.Or(s.Endpoint, envEndpoint(env), awsEndpoint(s.Region))
	}
	s.Endpoint = cmp.Or(s.Endpoint, defaultEndpoint(env))

	// For AWS the client derives the host from the region, so a default would override the endpoint.
	isDefault := s.Region == "" || s.Region == cmp.Or(defaultRegion(env), firstRegion)
	if endpoint, err := url.Parse(s.Endpoint); err == nil && isDefault {
		s.Region = cmp.Or(s3utils.GetRegionFromURL(*endpoint), s.Region)
	}
	s.CA = cmp.Or(s.CA, env("AWS_CA_BUNDLE"))
	return s
}

const (
	// maxRequests limits the requests that a step sends from a host at the same time, and the files
	// that it uploads at the same time.
	maxRequests = 16
	// stallTime is how long a request may make no progress before it is repeated.
	stallTime = time.Minute
)

// settings say where and how a client sends requests.
type settings struct {
	endpoint   url.URL
	region     string // empty if the store is to be asked
	addressing string
	encryption http.Header // nil for none

	// forCheckpoints says that the settings come from the URL of [Blobs], and not from a [Store]. The two have other
	// defaults, and other names in remedies.
	forCheckpoints bool
	// defaultNote ends remedies if the endpoint is a default, because users who have set the other expect it here.
	defaultNote string
}

// connect returns a client for a store whose defaults are filled in. It makes no request.
func (s Store) connect(env func(string) string, stall time.Duration, forCheckpoints bool) (*client, error) {
	c := &client{settings: settings{region: s.Region, addressing: s.Addressing, forCheckpoints: forCheckpoints}}
	if strings.Contains(s.Endpoint, "@") { // plans and logs would show the password
		return nil, errors.New(c.either("the endpoint of the store contains a user; use "+
			remedy.Say(remedy.AccessKey)+" and "+remedy.Say(remedy.SecretKey), errKeyInURL.Error()))
	}
	if s.Addressing != "" && s.Addressing != "path" && s.Addressing != "virtual" {
		return nil, fmt.Errorf("addressing %q; want path or virtual", s.Addressing)
	}
	var err error
	if c.endpoint, err = parseEndpoint(s.Endpoint); err != nil {
		return nil, err
	}
	if c.encryption, err = parseEncryption(s.Encryption); err != nil {
		return nil, err
	}
	if s.Endpoint == localEndpoint && !forCheckpoints {
		if err := s.checkIdentityEndpoint(env); err != nil {
			return nil, err
		}
		c.defaultNote = ". This endpoint is the default of " + remedy.Say("objects.Store") +
			", even if checkpoints go to another store; AWS_ENDPOINT_URL_S3 sets both"
	}
	connections, err := newReloadingTransport(func() (*http.Transport, error) { return c.newTransport(s.CA, stall) })
	if err != nil {
		return nil, operator.Unavailable(fmt.Errorf("%s%w", c.either("", "AWS_CA_BUNDLE: "), err))
	}
	cookies, _ := cookiejar.New(nil) // never fails; by cookies, load balancers keep a client at one server
	c.http = &http.Client{Transport: connections, CheckRedirect: noRedirect, Jar: cookies}
	c.keys, err = s.findKeys(env, c)
	return c, err
}

// newTransport returns a transport that trusts the authorities in a file, or else the system's.
func (s *settings) newTransport(ca string, stall time.Duration) (*http.Transport, error) {
	config, err := remote.TLS{CA: ca}.Config()
	if err != nil {
		return nil, err
	}
	t := remote.Transport(config, stall)
	t.MaxIdleConnsPerHost = maxRequests
	if !s.forCheckpoints {
		t.MaxConnsPerHost = maxRequests
	}
	t.DisableCompression = true // objects arrive as they are stored
	return t, nil
}

func noRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

func parseEndpoint(text string) (url.URL, error) {
	if strings.Contains(text, "@") {
		return url.URL{}, errKeyInURL
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" ||
		u.Scheme != "http" && u.Scheme != "https" {
		return url.URL{}, fmt.Errorf("endpoint %q of the store; want a URL like https://store.example.com:9000", text)
	}
	// Proxies drop a default port from the host, which is signed.
	usualPort := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	return url.URL{Scheme: u.Scheme, Host: strings.TrimSuffix(u.Host, usualPort)}, nil
}

// parseEncryption returns the headers that ask for an encryption.
func parseEncryption(text string) (http.Header, error) {
	const name = "X-Amz-Server-Side-Encryption"
	switch key, hasKey := strings.CutPrefix(text, "sse-kms:"); {
	case text == "":
		return nil, nil
	case text == "sse-s3":
		return http.Header{name: {"AES256"}}, nil
	case text == "sse-kms":
		return http.Header{name: {"aws:kms"}}, nil
	case hasKey && key != "" && !strings.ContainsFunc(key, unicode.IsControl):
		return http.Header{name: {"aws:kms"}, name + "-Aws-Kms-Key-Id": {key}}, nil
	}
	return nil, fmt.Errorf("encryption %q; want sse-s3, sse-kms or sse-kms:KEY", text)
}

var regionPattern = regexp.MustCompile(`^[\w-]+$`)

// awsHost returns the host of a service of AWS.
func awsHost(service, region string) string {
	if strings.HasPrefix(region, "cn-") {
		return service + "." + region + ".amazonaws.com.cn"
	}
	return service + "." + region + ".amazonaws.com"
}

// isDirectoryBucket reports whether a name has the form NAME--ZONE--x-s3 of S3 Express One Zone.
func isDirectoryBucket(name string) bool { return strings.HasSuffix(name, "--x-s3") }

// isExpress reports whether a bucket is a directory bucket of AWS, which has its own host and signature.
func (s *settings) isExpress(bucket string) bool {
	return isDirectoryBucket(bucket) && s3utils.IsAmazonEndpoint(s.endpoint)
}

// url returns the address of a request.
func (s *settings) url(r request, region string) string {
	u := s.endpoint
	switch {
	case !s3utils.IsAmazonEndpoint(u) || s3utils.IsAmazonFIPSEndpoint(u) || s3utils.IsAmazonPrivateLinkEndpoint(u) ||
		s3utils.IsAmazonExpressZonalEndpoint(u):
	case isDirectoryBucket(r.bucket):
		parts := strings.Split(r.bucket, "--")
		u.Host = awsHost("s3express-"+parts[len(parts)-2], region)
	case !s.forCheckpoints:
		u.Host = awsHost("s3.dualstack", region)
	}
	if s.addressing == "virtual" || s.addressing == "" && s3utils.IsVirtualHostSupported(s.endpoint, r.bucket) {
		u.Host, u.Path = r.bucket+"."+u.Host, "/"+r.key
	} else {
		u.Path = "/" + r.bucket + "/" + r.key
	}
	u.RawPath, u.RawQuery = s3utils.EncodePath(u.Path), s3utils.QueryEncode(r.query)
	return u.String()
}
