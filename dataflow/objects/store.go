package objects

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/flyball-stream/flyball/dataflow/remote"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Store describes how to connect to an S3-compatible store. As the field Store of a flow's
// parameters it defines the flags -store-endpoint, -store-access-key and so on.
//
// Empty fields, and flags that are not set, are taken from the variables of AWS's tools, on each machine
// that runs the flow. Files of profiles are not read, and the metadata service of a cloud machine is asked
// only for [MachineRole].
type Store struct {
	// Endpoint is a URL without a path, such as https://s3.eu-central-1.amazonaws.com. The default is
	// $AWS_ENDPOINT_URL_S3, $AWS_ENDPOINT_URL or http://localhost:9000.
	Endpoint string `help:"URL of the store" default:"http://localhost:9000"`
	// Region is by default that in the endpoint, $AWS_REGION, $AWS_DEFAULT_REGION or, for the flag,
	// us-east-1. If it stays empty, the store is asked.
	Region string `help:"region of the bucket" default:"us-east-1"`
	// If AccessKey and SecretKey are empty, the credentials are $AWS_ACCESS_KEY_ID,
	// $AWS_SECRET_ACCESS_KEY and $AWS_SESSION_TOKEN. Without those, requests are anonymous.
	// AccessKey may also be [MachineRole], [ContainerRole] or [WebIdentityRole].
	AccessKey string     `help:"ID of the access key"`
	SecretKey secret.Ref `help:"secret of the access key, as env:NAME or @FILE"`
	// CA is by default $AWS_CA_BUNDLE.
	CA string `help:"file with the authorities that sign the store's certificate; the system's by default"`
	// SessionToken belongs to temporary credentials.
	SessionToken secret.Ref `help:"token of temporary credentials, as env:NAME or @FILE"`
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

const firstRegion = "us-east-1"

func defaultEndpoint(env func(string) string) string {
	return cmp.Or(env("AWS_ENDPOINT_URL_S3"), env("AWS_ENDPOINT_URL"), "http://localhost:9000")
}

func defaultRegion(env func(string) string) string {
	return cmp.Or(env("AWS_REGION"), env("AWS_DEFAULT_REGION"))
}

// withDefaults fills empty fields from the environment.
func (s Store) withDefaults(env func(string) string) Store {
	s.Endpoint = cmp.Or(s.Endpoint, defaultEndpoint(env))
	s.Region = cmp.Or(s.Region, defaultRegion(env))

	// For AWS the client derives the host from the region, so a default would override the endpoint.
	isDefault := s.Region == "" || s.Region == cmp.Or(defaultRegion(env), firstRegion)
	if endpoint, err := url.Parse(s.Endpoint); err == nil && isDefault {
		s.Region = cmp.Or(s3utils.GetRegionFromURL(*endpoint), s.Region)
	}
	s.CA = cmp.Or(s.CA, env("AWS_CA_BUNDLE"))

	// The parts of credentials belong together, so they never come from both places.
	if s.AccessKey == "" && s.SecretKey == "" && env("AWS_ACCESS_KEY_ID") != "" {
		s.AccessKey, s.SecretKey = env("AWS_ACCESS_KEY_ID"), "env:AWS_SECRET_ACCESS_KEY"
		if s.SessionToken == "" && env("AWS_SESSION_TOKEN") != "" {
			s.SessionToken = "env:AWS_SESSION_TOKEN"
		}
	}
	return s
}

const (
	// maxRequests limits the requests that a step sends from a host at the same time, and the files
	// that it uploads at the same time.
	maxRequests = 16
	// stallTime is how long a request may make no progress before it is repeated.
	stallTime = time.Minute
)

// connect returns a client for the store, and its connections.
func (s Store) connect(stall time.Duration) (*minio.Core, *http.Transport, error) {
	if strings.Contains(s.Endpoint, "@") { // plans and logs would show the password
		return nil, nil, errors.New("the endpoint of the store contains a user; use AccessKey and SecretKey")
	}
	endpoint, err := url.Parse(s.Endpoint)
	if err != nil || endpoint.Host == "" || strings.Trim(endpoint.Path, "/") != "" ||
		endpoint.Scheme != "http" && endpoint.Scheme != "https" {
		return nil, nil, fmt.Errorf("endpoint %q of the store; want a URL like https://store.example.com:9000",
			s.Endpoint)
	}
	config, err := remote.TLS{CA: s.CA}.Config()
	if err != nil {
		return nil, nil, err
	}

	connections := remote.Transport(config, stall)
	connections.MaxConnsPerHost, connections.MaxIdleConnsPerHost = maxRequests, maxRequests
	connections.DisableCompression = true // objects arrive as they are stored
	keys, err := s.keys(&http.Client{Transport: connections})
	if err != nil {
		return nil, nil, err
	}
	client, err := minio.NewCore(endpoint.Host, &minio.Options{
		Creds:      credentials.New(keys),
		Secure:     endpoint.Scheme == "https",
		Transport:  listGuard{connections},
		Region:     s.Region,
		MaxRetries: 1, // session.do repeats requests
	})
	return client, connections, err
}

// A listGuard treats a web page in place of a listing as an outage. Proxies send such pages with the status 200, and
// the client would take them for an empty bucket.
type listGuard struct{ http.RoundTripper }

func (g listGuard) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := g.RoundTripper.RoundTrip(r)
	if err != nil || answer.StatusCode != http.StatusOK || !r.URL.Query().Has("list-type") {
		return answer, err
	}
	body := bufio.NewReader(answer.Body)
	if head, _ := body.Peek(512); bytes.Contains(bytes.ToLower(head), []byte("<html")) {
		_ = answer.Body.Close()
		return nil, errors.New("the answer is a web page, and not a listing")
	}
	answer.Body = struct {
		io.Reader
		io.Closer
	}{body, answer.Body}
	return answer, nil
}

// keys returns the source of the keys for requests. It makes no request.
func (s Store) keys(client *http.Client) (credentials.Provider, error) {
	if !strings.HasPrefix(s.AccessKey, rolePrefix) {
		_, err := accessKey{s}.Retrieve()
		return accessKey{s}, err
	}
	if s.SecretKey != "" || s.SessionToken != "" {
		return nil, fmt.Errorf("%s has its own secrets; leave out SecretKey and SessionToken", s.AccessKey)
	}
	keys, err := roleKeys(s.AccessKey, os.Getenv, cmp.Or(s.Region, firstRegion), client)
	return roleProvider{keys}, err
}

// An accessKey reads the secrets for each request, so that they can be replaced while a flow runs.
type accessKey struct{ store Store }

// IsExpired returns true, so that the client asks for the secrets again.
func (accessKey) IsExpired() bool { return true }

// RetrieveWithCredContext returns the access key. Without one, requests are anonymous.
func (k accessKey) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	secretKey, keyErr := k.store.SecretKey.Value()
	token, tokenErr := k.store.SessionToken.Value()
	v := credentials.Value{AccessKeyID: k.store.AccessKey, SecretAccessKey: secretKey, SessionToken: token}
	if v.AccessKeyID == "" {
		v.SignerType = credentials.SignatureAnonymous
	}
	return v, errors.Join(keyErr, tokenErr)
}

// Retrieve is an older form of RetrieveWithCredContext. The interface still requires it.
func (k accessKey) Retrieve() (credentials.Value, error) { return k.RetrieveWithCredContext(nil) }
