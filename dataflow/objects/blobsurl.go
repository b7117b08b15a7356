package objects

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// A location is where an s3:// URL keeps its objects.
type location struct {
	endpoint url.URL
	region   string
	bucket   string
	prefix   string // empty, or with a slash at its end
	role     string // empty, or a value such as MachineRole
	inHost   bool   // requests name the bucket in the host, and not in the path
}

// String describes the location for errors.
func (l location) String() string { return fmt.Sprintf("bucket %q at %s", l.bucket, &l.endpoint) }

// errKeyInURL does not repeat the URL, which logs would show.
var errKeyInURL = errors.New("an s3:// URL takes no key, because logs and lists of processes show it; " +
	"set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")

// locate completes a URL from the environment.
func locate(u *url.URL, env func(string) string) (l location, err error) {
	query, err := parseQuery(u)
	if err != nil {
		return l, err
	}
	if l.bucket = u.Host; s3utils.CheckValidBucketName(l.bucket) != nil || u.Port() != "" {
		return l, fmt.Errorf("%q is not the name of a bucket; want a URL like s3://bucket/prefix, or "+
			"s3://bucket/prefix?endpoint=https://store.example.com:9000", l.bucket)
	}
	if l.prefix, err = parsePrefix(u); err != nil {
		return l, err
	}

	l.region = cmp.Or(query.Get("region"), defaultRegion(env), firstRegion)
	if !regionPattern.MatchString(l.region) {
		return l, fmt.Errorf("%q is not a region; want one like eu-central-1", l.region)
	}
	l.endpoint, err = parseEndpoint(cmp.Or(
		query.Get("endpoint"), env("AWS_ENDPOINT_URL_S3"), env("AWS_ENDPOINT_URL"), awsEndpoint("s3", l.region)))
	if err != nil {
		return l, err
	}
	l.region = cmp.Or(query.Get("region"), s3utils.GetRegionFromURL(l.endpoint), l.region)

	if query.Has("role") {
		l.role = rolePrefix + query.Get("role")
	}
	switch addressing := query.Get("addressing"); addressing {
	case "":
		l.inHost = s3utils.IsVirtualHostSupported(l.endpoint, l.bucket)
	case "virtual", "path":
		l.inHost = addressing == "virtual"
	default:
		return l, fmt.Errorf("addressing=%s; want path or virtual", addressing)
	}
	return l, nil
}

var regionPattern = regexp.MustCompile(`^[\w-]+$`)

// awsEndpoint returns the URL of a service of AWS.
func awsEndpoint(service, region string) string {
	endpoint := "https://" + service + "." + region + ".amazonaws.com"
	if strings.HasPrefix(region, "cn-") {
		endpoint += ".cn"
	}
	return endpoint
}

func parseQuery(u *url.URL) (url.Values, error) {
	if u.User != nil {
		return nil, errKeyInURL
	}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return nil, fmt.Errorf("the query of the s3:// URL: %w; write it like ?region=R&endpoint=URL", err)
	}
	for name := range query {
		if name != "endpoint" && name != "region" && name != "addressing" && name != "role" {
			return nil, fmt.Errorf("an s3:// URL has no parameter %q; it takes endpoint, region, addressing and role, "+
				"and keys come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", name)
		}
	}
	return query, nil
}

// parsePrefix refuses prefixes that some stores would take for another one.
func parsePrefix(u *url.URL) (string, error) {
	if u.Fragment != "" {
		return "", errors.New("the s3:// URL contains a #; write it as %23")
	}
	prefix := strings.Trim(u.Path, "/")
	if prefix == "" {
		return "", nil
	}
	for element := range strings.SplitSeq(prefix, "/") {
		if element == "" || element == "." || element == ".." || !utf8.ValidString(element) ||
			strings.ContainsFunc(element, func(r rune) bool { return r == '\\' || unicode.IsControl(r) }) {
			return "", fmt.Errorf("stores disagree on the prefix %q; choose one without //, dots between slashes, "+
				"backslashes and control characters", prefix)
		}
	}
	return prefix + "/", nil
}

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

// url returns the address of an object, or of the bucket if the name is empty.
func (l location) url(name string, query url.Values) string {
	u := l.endpoint
	u.Path = "/"
	if l.inHost {
		u.Host = l.bucket + "." + u.Host
	} else {
		u.Path += l.bucket + "/"
	}
	if name != "" {
		u.Path += l.prefix + name
	}
	u.RawPath, u.RawQuery = s3utils.EncodePath(u.Path), s3utils.QueryEncode(query)
	return u.String()
}
