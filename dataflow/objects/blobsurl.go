package objects

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// errKeyInURL does not repeat the URL, which logs would show.
var errKeyInURL = errors.New("an s3:// URL takes no key, because logs and lists of processes show it; " +
	"set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")

// openBlobs completes a URL from the environment.
func openBlobs(u *url.URL, env func(string) string) (*blobs, error) {
	query, err := parseQuery(u)
	if err != nil {
		return nil, err
	}
	b := &blobs{bucket: u.Host}
	if s3utils.CheckValidBucketName(b.bucket) != nil || u.Port() != "" {
		return nil, fmt.Errorf("%q is not the name of a bucket; want a URL like s3://bucket/prefix, or "+
			"s3://bucket/prefix?endpoint=https://store.example.com:9000", b.bucket)
	}
	if b.prefix, err = parsePrefix(u); err != nil {
		return nil, err
	}

	region := cmp.Or(query.Get("region"), defaultRegion(env), firstRegion)
	if !regionPattern.MatchString(region) {
		return nil, fmt.Errorf("%q is not a region; want one like eu-central-1", region)
	}
	given := cmp.Or(query.Get("endpoint"), env("AWS_ENDPOINT_URL_S3"), env("AWS_ENDPOINT_URL"))
	s := Store{
		Endpoint: cmp.Or(given, "https://"+awsHost("s3", region)), CA: env("AWS_CA_BUNDLE"),
		Addressing: query.Get("addressing"), Encryption: query.Get("encryption"),
	}
	endpoint, _ := parseEndpoint(s.Endpoint) // connect returns the error
	s.Region = cmp.Or(query.Get("region"), s3utils.GetRegionFromURL(endpoint), region)
	if query.Has("role") {
		s.AccessKey = rolePrefix + query.Get("role")
	}
	if b.client, err = s.connect(env, stallTime, true); err == nil && given == "" {
		b.client.defaultNote = ". AWS is the default for checkpoints, even if steps use another store; endpoint= in " +
			"the URL names another"
	}
	return b, err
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
		if !slices.Contains([]string{"endpoint", "region", "addressing", "encryption", "role"}, name) {
			return nil, fmt.Errorf("an s3:// URL has no parameter %q; it takes endpoint, region, addressing, "+
				"encryption and role, and keys come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", name)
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
