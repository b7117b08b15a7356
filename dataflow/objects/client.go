package objects

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A client makes all requests to a store. It does not wait for the store; its callers repeat requests.
//
// Invariant: a result or an error code comes from the store itself, and is for what was asked. During an outage, a
// gateway before it answers 404, or 200 with a web page. Taken for a missing object or an empty listing, that would
// lose records or start a flow anew. So any other answer is an [answerError] without a code. Client libraries make no
// such difference, which is why one only signs the requests.
type client struct {
	settings
	http    *http.Client
	keys    keySource
	login   remote.Login
	regions sync.Map // by bucket, if the settings have none
}

// A request is a request for a bucket, or for one of its objects.
type request struct {
	method, bucket, key string
	query               url.Values
	header              http.Header
	body                payload
}

// A payload is the body of a request, with a hash that the store compares.
type payload struct {
	content     io.ReaderAt
	size        int64
	md5, sha256 []byte // may be nil
}

// newPayload reads the content to compute its MD5 hash.
func newPayload(ctx context.Context, content io.ReaderAt, size int64) (payload, error) {
	h := md5.New()
	n, err := io.Copy(h, io.NewSectionReader(&borrowedBody{ctx: ctx, content: content}, 0, size))
	if err == nil && n < size {
		err = fmt.Errorf("the body has %d of %d bytes", n, size)
	}
	return payload{content: content, size: size, md5: h.Sum(nil)}, err
}

// xmlPayload encodes a struct of strings and numbers.
func xmlPayload(document any) (payload, []byte) {
	b, _ := xml.Marshal(document) // such a struct never fails
	sum := sha256.Sum256(b)
	return payload{content: bytes.NewReader(b), size: int64(len(b)), sha256: sum[:]}, b
}

// A borrowedBody can be taken back. A transport may go on reading after a request has failed.
type borrowedBody struct {
	ctx     context.Context
	mu      sync.Mutex
	content io.ReaderAt // nil after the end
}

func (b *borrowedBody) ReadAt(p []byte, offset int64) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.ctx.Err(); err != nil || b.content == nil {
		return 0, cmp.Or(err, io.ErrClosedPipe)
	}
	return b.content.ReadAt(p, offset)
}

func (b *borrowedBody) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.content = nil
}

// do sends a request, and returns the answer if its status is a success. It repeats the request once if the store
// refuses the key and there is a newer one.
func (c *client) do(ctx context.Context, r request) (*http.Response, error) {
	key, err := c.keys.current(ctx)
	if err != nil {
		return nil, err
	}
	region, err := c.regionOf(ctx, r)
	if err != nil {
		return nil, err
	}
	answer, err := c.send(ctx, r, key, region)
	if !slices.Contains(keyRefusals, codeOf(err)) {
		return answer, err
	}
	newer, keyErr := c.keys.get(ctx, key.AccessKeyID)
	if keyErr != nil || newer == key {
		return nil, cmp.Or(keyErr, err)
	}
	return c.send(ctx, r, newer, region)
}

// regionOf returns the region for a request. If the settings have none, it asks the store once for each bucket.
func (c *client) regionOf(ctx context.Context, r request) (string, error) {
	if c.region != "" || r.query.Has("location") {
		return cmp.Or(c.region, firstRegion), nil
	}
	if region, ok := c.regions.Load(r.bucket); ok {
		return region.(string), nil
	}
	var region string
	ask := request{method: http.MethodGet, bucket: r.bucket, query: url.Values{"location": {""}}}
	if err := c.decode(ctx, ask, "Location", &region); err != nil {
		refusal, ok := errors.AsType[*answerError](err)
		if !ok || isUnavailable(err) || isFault(err) || refusal.Code == "NoSuchBucket" {
			return "", err
		}
		region = refusal.Region // the key need not have the permission to ask
	}
	if region = strings.TrimSpace(region); region == "EU" {
		region = "eu-west-1"
	} else if !regionPattern.MatchString(region) {
		region = firstRegion
	}
	c.regions.Store(r.bucket, region)
	return region, nil
}

func (c *client) send(ctx context.Context, r request, key credentials.Value, region string) (*http.Response, error) {
	out, err := http.NewRequestWithContext(ctx, r.method, c.url(r, region), nil)
	if err != nil {
		return nil, err
	}
	if r.body.size > 0 {
		body := &borrowedBody{ctx: ctx, content: r.body.content}
		defer body.end()
		out.GetBody = func() (io.ReadCloser, error) {
			return io.NopCloser(io.NewSectionReader(body, 0, r.body.size)), nil
		}
		out.Body, _ = out.GetBody() // never fails
		out.ContentLength = r.body.size
	}
	maps.Copy(out.Header, r.header)
	out.Header.Set("User-Agent", "flyball")
	out.Header.Set("X-Amz-Content-Sha256", cmp.Or(hex.EncodeToString(r.body.sha256), "UNSIGNED-PAYLOAD"))
	isExpress := c.isExpress(r.bucket)
	if r.body.md5 != nil && !(isExpress && r.method == http.MethodPut) { // directory buckets take none for content
		out.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(r.body.md5))
	}
	sign := signer.SignV4
	if isExpress {
		sign = signer.SignV4Express
	} else if s3utils.IsAmazonOutpostsEndpoint(c.endpoint) {
		sign = signer.SignV4Outposts
	}
	out = sign(*out, key.AccessKeyID, key.SecretAccessKey, key.SessionToken, region)
	if c.forCheckpoints { // a sink must look before it writes again
		out.Header["Idempotency-Key"] = nil // is not sent, but lets the transport replace a connection that was closed
	}

	answer, err := c.http.Do(out)
	if err != nil {
		return nil, transportError{errors.Unwrap(err)} // without the URL
	}
	if answer.StatusCode/100 != 2 {
		return nil, reject(answer)
	}
	c.login.Succeed()
	return answer, nil
}

// call sends a request, and returns the answer with its body.
func (c *client) call(ctx context.Context, r request) (*http.Response, []byte, error) {
	answer, err := c.do(ctx, r)
	if err != nil {
		return nil, nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, 16<<20))
	return answer, body, err
}

// decode sends a request and decodes the answer. The name of its root element, which differs between stores, must
// contain a word. So an error that follows the status 200 is an error, too.
func (c *client) decode(ctx context.Context, r request, word string, result any) error {
	answer, body, err := c.call(ctx, r)
	if err != nil {
		return err
	}
	d := xml.NewDecoder(bytes.NewReader(body))
	for t, err := d.Token(); err == nil; t, err = d.Token() {
		if root, ok := t.(xml.StartElement); ok {
			if strings.Contains(root.Name.Local, word) && d.DecodeElement(result, &root) == nil {
				return nil
			}
			break
		}
	}
	return errorIn(answer, body)
}

// An entry is a version of an object.
type entry struct {
	Key, ETag, StorageClass string
	Size                    int64
	LastModified            time.Time
}

// etagOf returns the ETag of an answer. Proxies mark it as weak if they might compress the body.
func etagOf(answer *http.Response) string {
	return strings.Trim(strings.TrimPrefix(answer.Header.Get("ETag"), "W/"), `"`)
}

// isHTML reports whether an answer may be the page of a gateway, which can have an ETag, too.
func isHTML(answer *http.Response) bool {
	return strings.HasPrefix(answer.Header.Get("Content-Type"), "text/html")
}

// A page is a part of a listing.
type page struct {
	IsTruncated                         bool
	NextContinuationToken, EncodingType string
	Contents                            []entry
	CommonPrefixes                      []struct{ Prefix string }
}

// page returns a page of the objects with a prefix. A directory bucket lists the whole directory of the prefix.
func (c *client) page(ctx context.Context, bucket, prefix string, query url.Values) (p page, err error) {
	if isDirectoryBucket(bucket) {
		prefix = prefix[:strings.LastIndexByte(prefix, '/')+1]
	}
	maps.Copy(query, url.Values{"list-type": {"2"}, "prefix": {prefix}, "encoding-type": {"url"}})
	err = c.decode(ctx, request{method: http.MethodGet, bucket: bucket, query: query}, "List", &p)
	for i := 0; i < len(p.Contents) && err == nil; i++ {
		o := &p.Contents[i]
		o.ETag = strings.Trim(o.ETag, `"`)
		if p.EncodingType == "url" { // some stores ignore the wish
			o.Key, err = url.QueryUnescape(o.Key)
		}
	}
	for i := 0; i < len(p.CommonPrefixes) && err == nil && p.EncodingType == "url"; i++ {
		p.CommonPrefixes[i].Prefix, err = url.QueryUnescape(p.CommonPrefixes[i].Prefix)
	}
	return p, err
}

// list calls each with the objects that have a prefix, in any order, until it returns false. Try makes the request for
// a page, and may repeat it.
func (c *client) list(
	ctx context.Context, bucket, prefix string, try func(context.Context, func() error) error, each func(entry) bool,
) error {
	return c.pages(ctx, bucket, prefix, url.Values{}, try, func(p page) bool {
		return !slices.ContainsFunc(p.Contents, func(o entry) bool {
			return strings.HasPrefix(o.Key, prefix) && !each(o)
		})
	})
}

// pages is like list for the pages of a listing with a query.
func (c *client) pages(
	ctx context.Context, bucket, prefix string, query url.Values, try func(context.Context, func() error) error,
	each func(page) bool,
) error {
	seen := map[string]bool{"": true}
	for {
		var p page
		if err := try(ctx, func() (err error) {
			p, err = c.page(ctx, bucket, prefix, query)
			return err
		}); err != nil {
			return err
		}
		if p.IsTruncated && seen[p.NextContinuationToken] {
			return errors.New(notOfStore + ": the listing is incomplete, and names no new page; use a store that " +
				"has ListObjectsV2")
		}
		if !each(p) || !p.IsTruncated {
			return nil
		}
		seen[p.NextContinuationToken] = true
		query.Del("start-after")
		query.Set("continuation-token", p.NextContinuationToken)
	}
}

func tryOnce(_ context.Context, request func() error) error { return request() }

// isListed reports whether the store has a version of an object.
func (c *client) isListed(ctx context.Context, bucket, key, etag string) (is bool, err error) {
	err = c.list(ctx, bucket, key, tryOnce, func(o entry) bool {
		is = o.Key == key && o.ETag == etag
		return o.Key != key
	})
	return is, err
}

// findBucket returns nil if the bucket exists. Some stores take a prefix for a path, so it should be a directory.
func (c *client) findBucket(ctx context.Context, bucket, prefix string) error {
	_, err := c.page(ctx, bucket, prefix, url.Values{"max-keys": {"1"}})
	return err
}

// ping is like findBucket, but begins with a cheaper request, whose refusal has no body.
func (c *client) ping(ctx context.Context, bucket string) error {
	_, _, err := c.call(ctx, request{method: http.MethodHead, bucket: bucket})
	if statusOf(err) != 0 {
		return c.findBucket(ctx, bucket, "flyball/check/")
	}
	return err
}

// stat returns an object and its metadata. The answer to HEAD has no body, so its 404 could be anybody's. Therefore
// stat first asks for a byte. That alone would not do for objects that are empty, archived or encrypted.
func (c *client) stat(ctx context.Context, bucket, key string) (entry, http.Header, error) {
	r := request{method: http.MethodGet, bucket: bucket, key: key, header: http.Header{"Range": {"bytes=0-0"}}}
	answer, refusal := c.do(ctx, r)
	if refusal == nil {
		_, _ = io.CopyN(io.Discard, answer.Body, 2) // frees the connection
		_ = answer.Body.Close()
	} else if codeOf(refusal) == noSuchKey || isUnavailable(refusal) {
		return entry{}, nil, refusal
	}

	answer, _, err := c.call(ctx, request{method: http.MethodHead, bucket: bucket, key: key})
	if err != nil && statusOf(err) == statusOf(refusal) {
		err = cmp.Or(refusal, err)
	}
	if err != nil {
		return entry{}, nil, err
	}
	o := entry{Key: key, ETag: etagOf(answer), Size: answer.ContentLength}
	isObject := o.ETag != ""
	if isObject && isHTML(answer) {
		isObject, err = c.isListed(ctx, bucket, key, o.ETag)
	}
	if codeOf(err) == accessDenied { // so the store is there
		return o, answer.Header, nil
	} else if err == nil && !isObject {
		err = errorIn(answer, nil)
	}
	return o, answer.Header, err
}

// A download is a range of an object. It ends early without an error only where the object ends.
type download struct {
	io.Closer
	content io.Reader
	size    int64 // of the object; negative if it is unknown
	left    int64 // bytes of the range; negative for all that the answer has
}

func (d *download) Read(p []byte) (int, error) {
	if d.left == 0 {
		return 0, io.EOF
	} else if d.left > 0 {
		p = p[:min(int64(len(p)), d.left)]
	}
	n, err := d.content.Read(p)
	d.left -= int64(n)
	if err == io.EOF && d.left > 0 && d.size >= 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// maxPut is the size of the largest object that stores take in one request.
const maxPut = 5 << 30

// get returns n bytes of an object from an offset, as they are stored, or all from there if n is negative.
//
// If o has an ETag, the object must have it and the size of o; otherwise get returns errOtherVersion. Without an ETag
// the object must be one of this package, which has no Content-Encoding and is no web page.
func (c *client) get(ctx context.Context, bucket string, o entry, offset, n int64) (*download, error) {
	r := request{method: http.MethodGet, bucket: bucket, key: o.Key, header: http.Header{}}
	if n >= 0 && (n <= maxPut || o.ETag != "") {
		r.header.Set("Range", fmt.Sprintf("bytes=%d-%d", offset, offset+max(n, 1)-1))
	} else if offset > 0 {
		r.header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	if o.ETag != "" {
		r.header.Set("If-Match", `"`+o.ETag+`"`)
		// Otherwise Google's store unpacks an object that has this encoding. But it invites proxies to pack others.
		r.header.Set("Accept-Encoding", "gzip")
		if d, err := c.getRange(ctx, r, o, offset, n); err != errPacked {
			return d, err
		}
	}
	r.header.Set("Accept-Encoding", "identity")
	return c.getRange(ctx, r, o, offset, n)
}

func (c *client) getRange(ctx context.Context, r request, o entry, offset, n int64) (*download, error) {
	answer, err := c.do(ctx, r)
	status, isVersion := statusOf(err), o.ETag != ""
	switch {
	case codeOf(err) == "InvalidRange" && (!isVersion || offset >= o.Size):
		return &download{Closer: http.NoBody}, nil
	case isVersion && (status == http.StatusPreconditionFailed || status == http.StatusRequestedRangeNotSatisfiable):
		return nil, errOtherVersion
	case err != nil:
		return nil, err
	case etagOf(answer) == "" || !isVersion && isHTML(answer):
		return nil, reject(answer)
	case isVersion && etagOf(answer) != o.ETag:
		err = errOtherVersion // the store knows no conditions, or this is not the store
	}
	d := &download{Closer: answer.Body, content: answer.Body, size: answer.ContentLength, left: n}
	if err == nil {
		err = d.cut(answer, o, offset)
	}
	if err != nil {
		_ = d.Close()
		return nil, err
	}
	return d, nil
}

// cut checks the range, the length and the encoding of an answer, and limits the download to the range at an offset.
func (d *download) cut(answer *http.Response, o entry, offset int64) (err error) {
	isVersion, hasRange, first := o.ETag != "", answer.Header.Get("Content-Range") != "", int64(0)
	switch {
	case hasRange || answer.StatusCode == http.StatusPartialContent && !isVersion: // a version has a known length
		if first, d.size = parseRange(answer, o); first < 0 || first > offset {
			return errRange
		}
	case d.size < 0 && isVersion && o.Size <= blockBytes: // only the body tells its length
		body, err := io.ReadAll(io.LimitReader(d.content, o.Size+1))
		if err != nil {
			return err
		}
		d.content, d.size = bytes.NewReader(body), int64(len(body))
	}

	isPacked := slices.Contains([]string{"gzip", "br", "zstd", "deflate"}, answer.Header.Get("Content-Encoding"))
	switch {
	case isPacked && (!isVersion || d.size != o.Size):
		return errPacked
	case isVersion && o.Size > blockBytes && (first < offset || d.size < 0): // each block would cost all before it
		return errRange
	case isVersion && d.size != o.Size:
		return errLength
	case d.size < 0 && len(answer.TransferEncoding) == 0: // a broken connection would pass for the end
		return errLength
	}
	if rest := max(d.size-offset, 0); d.size >= 0 && (d.left < 0 || d.left > rest) {
		d.left = rest
	}
	if _, err := io.CopyN(io.Discard, d.content, offset-first); err != io.EOF {
		return err
	}
	return nil // Read knows whether the object ends here
}

// parseRange returns the offset of a partial answer and the size of its object, or -1 if the answer is inconsistent.
func parseRange(answer *http.Response, o entry) (first, size int64) {
	var last int64
	var total string
	if _, err := fmt.Sscanf(answer.Header.Get("Content-Range"), "bytes %d-%d/%s", &first, &last, &total); err != nil {
		return -1, -1
	}
	size, err := strconv.ParseInt(total, 10, 64)
	if total == "*" && o.ETag != "" {
		size, err = o.Size, nil
	}
	if err != nil || answer.ContentLength >= 0 && answer.ContentLength != last-first+1 {
		return -1, -1
	}
	return first, size
}

// creation returns the headers of a request that creates an object. Stores refuse those for encryption on any other.
func (c *client) creation(header http.Header) http.Header {
	all := http.Header{"Content-Type": {"application/octet-stream"}}
	maps.Copy(all, c.encryption)
	maps.Copy(all, header)
	return all
}

// put stores an object with one request, which makes it visible.
func (c *client) put(ctx context.Context, bucket, key string, body payload, header http.Header) error {
	_, err := c.putContent(ctx, request{bucket: bucket, key: key, body: body, header: c.creation(header)})
	return err
}

// putContent sends an object or a part, and returns its ETag. That need not be an MD5 hash.
func (c *client) putContent(ctx context.Context, r request) (etag string, err error) {
	r.method = http.MethodPut
	answer, body, err := c.call(ctx, r)
	if err != nil {
		return "", err
	}
	if etagOf(answer) == "" || len(body) > 0 && isHTML(answer) {
		return "", errorIn(answer, body)
	}
	return etagOf(answer), nil
}

// beginUpload begins a multipart upload, and returns its ID.
func (c *client) beginUpload(ctx context.Context, bucket, key string, header http.Header) (string, error) {
	var result struct {
		ID string `xml:"UploadId"`
	}
	err := c.decode(ctx, request{
		method: http.MethodPost, bucket: bucket, key: key, query: url.Values{"uploads": {""}},
		header: c.creation(header),
	}, "MultipartUpload", &result)
	if err == nil && result.ID == "" {
		err = errors.New("the store has not returned the ID of an upload")
	}
	return result.ID, err
}

func (u startedUpload) request(method string) request {
	return request{method: method, bucket: u.Bucket, key: u.Key, query: url.Values{"uploadId": {u.Upload}}}
}

// putPart sends the part with index i, and returns its ETag.
func (c *client) putPart(ctx context.Context, u startedUpload, i int, body payload) (string, error) {
	r := u.request(http.MethodPut)
	r.query.Set("partNumber", strconv.Itoa(i+1))
	r.body = body
	return c.putContent(ctx, r)
}

// completeUpload makes the object of an upload visible.
func (c *client) completeUpload(ctx context.Context, u startedUpload, etags []string, header http.Header) error {
	type part struct {
		PartNumber int
		ETag       string
	}
	var document struct {
		XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ CompleteMultipartUpload"`
		Part    []part
	}
	for i, etag := range etags {
		document.Part = append(document.Part, part{i + 1, etag})
	}
	r := u.request(http.MethodPost)
	r.body, _ = xmlPayload(document)
	r.header = header
	return c.decode(ctx, r, "MultipartUpload", &struct{}{})
}

// abortUpload aborts an upload, which need not exist.
func (c *client) abortUpload(ctx context.Context, u startedUpload) error {
	return c.remove(ctx, u.request(http.MethodDelete))
}

// deleteOne deletes an object, which need not exist.
func (c *client) deleteOne(ctx context.Context, bucket, key string) error {
	return c.remove(ctx, request{method: http.MethodDelete, bucket: bucket, key: key})
}

func (c *client) remove(ctx context.Context, r request) error {
	answer, body, err := c.call(ctx, r)
	if err == nil && len(bytes.TrimSpace(body)) > 0 {
		err = errorIn(answer, body)
	}
	if code := codeOf(err); code == noSuchKey || code == noSuchUpload {
		return nil
	}
	return err
}

// maxDeletes is the number of objects that one request may delete.
const maxDeletes = 1000

// deleteAll deletes up to maxDeletes objects, which need not exist. Not all stores know this request.
func (c *client) deleteAll(ctx context.Context, bucket string, keys []string) error {
	type object struct{ Key string }
	document := struct {
		XMLName xml.Name `xml:"Delete"`
		Quiet   bool
		Object  []object
	}{Quiet: true}
	for _, key := range keys {
		document.Object = append(document.Object, object{key})
	}
	body, encoded := xmlPayload(document)
	sum := md5.Sum(encoded)
	body.md5 = sum[:] // this request requires it

	var result struct {
		Error []struct{ Key, Code, Message string }
	}
	r := request{method: http.MethodPost, bucket: bucket, query: url.Values{"delete": {""}}, body: body}
	if err := c.decode(ctx, r, "Delete", &result); err != nil {
		return err
	}
	for _, e := range result.Error {
		if e.Code != noSuchKey {
			return &answerError{Code: e.Code, Message: fmt.Sprintf("%s: %s (%s)", e.Key, e.Message, e.Code)}
		}
	}
	return nil
}
