package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"unicode"
	"unicode/utf8"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Blobs is a [blob.Opener] for URLs like s3://bucket/prefix. A program passes it in the field Blobs of cluster.Options
// to keep checkpoints in a bucket. The bucket must exist. Blobs makes no request.
//
// The query of the URL may have these parameters:
//
//   - region is by default that in the endpoint, $AWS_REGION, $AWS_DEFAULT_REGION or us-east-1.
//   - endpoint is by default $AWS_ENDPOINT_URL_S3, $AWS_ENDPOINT_URL or that of AWS in the region.
//   - addressing is path or virtual: whether the path or the host of a request names the bucket.
//   - encryption is sse-s3, sse-kms or sse-kms:KEY; see [Store].
//   - role is machine, container or web-identity, for the keys of [MachineRole], [ContainerRole] or [WebIdentityRole].
//     It may also be a cloud identity, such as iam:aws; see [Store].
//
// Keys never come from the URL. Without a role, the first of these is used:
//
//   - $AWS_ACCESS_KEY_ID, $AWS_SECRET_ACCESS_KEY and $AWS_SESSION_TOKEN.
//   - The token in $AWS_WEB_IDENTITY_TOKEN_FILE, which is exchanged for keys of the role $AWS_ROLE_ARN.
//   - The profile $AWS_PROFILE in $AWS_SHARED_CREDENTIALS_FILE or ~/.aws/credentials.
//
// The files may be replaced at any time. Without a key, requests are anonymous. $AWS_CA_BUNDLE names the authorities
// that sign the store's certificate.
func Blobs(u *url.URL) (blob.Store, error) {
	b, err := openBlobs(u, os.Getenv)
	if err != nil {
		return nil, refuseStart(err)
	}
	return b, nil
}

// blobs is the store that [Blobs] returns.
type blobs struct {
	client *client
	bucket string
	prefix string      // empty, or with a slash at its end
	found  atomic.Bool // the latest listing has found the bucket
}

// explain adds the action, the bucket and a remedy to an error. What is not permanent is unavailable.
func (b *blobs) explain(ctx context.Context, action string, err error) error {
	if err != nil && ctx.Err() != nil {
		return b.wrap(action, ctx.Err())
	}
	if err = b.client.explain(action, b.bucket, err); operator.IsPermanent(err) {
		return err
	}
	return operator.Unavailable(err)
}

func (b *blobs) wrap(action string, err error) error {
	return fmt.Errorf("%s bucket %q at %s: %w", action, b.bucket, &b.client.endpoint, err)
}

// Put sends one request. Before the first it looks for the bucket, because some stores would create a missing one.
func (b *blobs) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	if err := blob.CheckName(name); err != nil {
		return err
	}
	action := "put " + name + " into"
	if size > maxPut {
		return operator.Permanent(b.wrap(action, errors.New("it has more than 5 GiB; divide it")))
	}
	body, err := newPayload(ctx, content, size)
	if err != nil {
		return b.wrap(action, err)
	}
	if !b.found.Load() {
		err = b.findBucket(ctx)
	}
	if err == nil {
		err = b.client.put(ctx, b.bucket, b.prefix+name, body, nil)
	}
	return b.explain(ctx, action, err)
}

// Get asks for a range. Some stores report a missing bucket as a missing object, so it then looks for the bucket.
func (b *blobs) Get(ctx context.Context, name string, offset, n int64) (io.ReadCloser, error) {
	if err := blob.CheckName(name); err != nil {
		return nil, err
	}
	action := "get " + name + " from"
	d, err := b.client.get(ctx, b.bucket, entry{Key: b.prefix + name}, offset, n)
	switch codeOf(err) {
	case archived:
		return nil, operator.Permanent(b.wrap(action, blob.ErrArchived))
	case noSuchKey:
		if err = b.findBucket(ctx); err == nil {
			return nil, b.wrap(action, fs.ErrNotExist)
		}
	}
	if err != nil {
		return nil, b.explain(ctx, action, err)
	}
	return &blobReader{d, ctx, b, action}, nil
}

// A blobReader explains the errors of a download.
type blobReader struct {
	*download
	ctx    context.Context
	store  *blobs
	action string
}

func (r *blobReader) Read(p []byte) (n int, err error) {
	if err = r.ctx.Err(); err == nil {
		n, err = r.download.Read(p)
	}
	if err == io.EOF {
		return n, err
	}
	return n, r.store.explain(r.ctx, r.action, err)
}

// findBucket lists the prefix, which needs no further permission.
func (b *blobs) findBucket(ctx context.Context) error {
	return b.listing(ctx, func() error { return b.client.findBucket(ctx, b.bucket, b.prefix) })
}

// listing makes a request for a listing, and notes whether it has found the bucket.
func (b *blobs) listing(_ context.Context, request func() error) error {
	err := request()
	if err == nil || codeOf(err) == "NoSuchBucket" {
		b.found.Store(err == nil)
	}
	return err
}

// List leaves out keys that are no names, such as the empty objects that stand for folders.
func (b *blobs) List(ctx context.Context, prefix string) iter.Seq2[blob.Object, error] {
	return func(yield func(blob.Object, error) bool) {
		err := b.client.list(ctx, b.bucket, b.prefix+prefix, b.listing, func(o entry) bool {
			name, isArchived := o.Key[len(b.prefix):], o.StorageClass == "GLACIER" || o.StorageClass == "DEEP_ARCHIVE"
			return blob.CheckName(name) != nil ||
				yield(blob.Object{Name: name, Size: o.Size, IsArchived: isArchived}, nil)
		})
		if err != nil {
			yield(blob.Object{}, b.explain(ctx, "list", err))
		}
	}
}

// Delete sends one request for many objects or, if the store does not know that request, one for each.
func (b *blobs) Delete(ctx context.Context, names []string) error {
	var keys []string
	for _, name := range names {
		if err := blob.CheckName(name); err != nil {
			return err
		}
		keys = append(keys, b.prefix+name)
	}
	for some := range slices.Chunk(keys, maxDeletes) {
		err := b.client.deleteAll(ctx, b.bucket, some)
		if codeOf(err) == "NotImplemented" {
			err = forEach(ctx, len(some), func(ctx context.Context, i int) error {
				return b.client.deleteOne(ctx, b.bucket, some[i])
			})
		}
		if err != nil {
			return b.explain(ctx, "delete from", err)
		}
	}
	return nil
}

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
	given := cmp.Or(query.Get("endpoint"), envEndpoint(env))
	s := Store{
		Endpoint: cmp.Or(given, awsEndpoint(region)), CA: env("AWS_CA_BUNDLE"),
		Addressing: query.Get("addressing"), Encryption: query.Get("encryption"),
	}
	endpoint, _ := parseEndpoint(s.Endpoint) // connect returns the error
	s.Region = cmp.Or(query.Get("region"), s3utils.GetRegionFromURL(endpoint), region)
	s.AccessKey = query.Get("role")
	if query.Has("role") && !s.hasIdentity() {
		s.AccessKey = rolePrefix + s.AccessKey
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
