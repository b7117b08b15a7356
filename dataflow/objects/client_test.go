package objects

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/signer"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A specimen is an object in the store.
type specimen struct {
	key, etag     string
	stored, plain []byte // they differ if the object has Content-Encoding: gzip
}

func packed(b []byte) []byte {
	var out bytes.Buffer
	z, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed)
	_, _ = z.Write(b)
	_ = z.Close()
	return out.Bytes()
}

// An exchange is a request for a specimen at a gateway.
type exchange struct {
	http.ResponseWriter
	r     *http.Request
	store http.Handler
	specimen
}

func (x exchange) pass() { x.store.ServeHTTP(x.ResponseWriter, x.r) }

// send answers with headers in pairs. Without Content-Length the body is chunked.
func (x exchange) send(status int, body []byte, header ...string) {
	for pair := range slices.Chunk(header, 2) {
		x.Header().Set(pair[0], pair[1])
	}
	x.WriteHeader(status)
	x.ResponseWriter.(http.Flusher).Flush()
	_, _ = x.Write(body)
}

// whole answers with a body and the specimen's ETag, whatever the range is.
func (x exchange) whole(body []byte, header ...string) {
	x.send(200, body, append(header, "ETag", `"`+x.etag+`"`, "Content-Length", fmt.Sprint(len(body)))...)
}

// edit passes on the store's answer after a change.
func (x exchange) edit(change func(h http.Header, body []byte) []byte) {
	got := httptest.NewRecorder()
	x.store.ServeHTTP(got, x.r)
	maps.Copy(x.Header(), got.Header())
	x.send(got.Code, change(x.Header(), got.Body.Bytes()))
}

func (x exchange) acceptsGzip() bool { return x.r.Header.Get("Accept-Encoding") == "gzip" }

func fixed(status int, body string, header ...string) func(exchange) {
	return func(x exchange) { x.send(status, []byte(body), header...) }
}

// onGet leaves other requests to the store.
func onGet(f func(exchange)) func(exchange) {
	return func(x exchange) {
		if x.r.Method == http.MethodGet {
			f(x)
		} else {
			x.pass()
		}
	}
}

const webPage = "<!DOCTYPE html><html><body>Back soon</body></html>"

var staticPage = fixed(200, webPage, "ETag", `"5"`, "Content-Type", "text/html")

// storeAnswers has what stores and gateways answer, and for each of storeReaders in turn what must come of it:
//
//	.  it gets the stored bytes
//	w  it waits, and gets them when the answers are right again
//	m  it takes the object for missing or replaced
//	r  it is refused for good, with the cause
//	-  it cannot get this answer
var storeAnswers = []struct {
	name, want string
	answer     func(exchange)
	isAway     bool // listings get the answer, too
	isPacked   bool
	change     string // of the object after it was listed
}{
	{name: "right", want: ".......", answer: exchange.pass},
	{name: "deleted", want: "mmmmmmm", answer: exchange.pass, change: "delete"},
	{name: "404 of a gateway", want: "wwwwwww", answer: fixed(404, "default backend - 404"), isAway: true},
	{name: "404 without a body", want: "wwwwwww", answer: fixed(404, "")},
	{name: "404 with other XML", want: "wwwwwww", answer: fixed(404, "<fault><Code>NoSuchKey</Code></fault>")},
	{name: "403 of a proxy", want: "wwwwwww", answer: fixed(403, webPage), isAway: true},
	{name: "412 of a gateway", want: "ww-----", answer: fixed(412, webPage)},
	{name: "416 of a gateway", want: "wwwwwww", answer: fixed(416, webPage)},
	{name: "redirect", want: "wwwwwww", answer: fixed(302, "", "Location", "/login"), isAway: true},
	{name: "503", want: "wwwwwww", answer: fixed(503, "<Error><Code>SlowDown</Code></Error>"), isAway: true},
	{name: "200 without a body", want: "wwwwwww", answer: fixed(200, ""), isAway: true},
	{name: "200 with an error", want: "wwwwwww", answer: fixed(200, "<Error><Code>SlowDown</Code></Error>")},
	{name: "200 with a page", want: "wwwwwww", answer: fixed(200, webPage), isAway: true},
	{name: "page with an ETag", want: "wwwwwww", answer: staticPage},
	{name: "connection closed", want: "wwwwwww", answer: func(exchange) { panic(http.ErrAbortHandler) }},
	{name: "weak ETag", want: ".......", answer: func(x exchange) {
		x.edit(func(h http.Header, body []byte) []byte { h.Set("ETag", "W/"+h.Get("ETag")); return body })
	}},
	{name: "short body", want: "wwwww.w", answer: func(x exchange) {
		x.edit(func(_ http.Header, body []byte) []byte { return body[:len(body)/2] })
	}},
	{name: "short body in chunks", want: "wwwww.w", answer: onGet(func(x exchange) {
		x.edit(func(h http.Header, body []byte) []byte {
			if h.Get("Content-Range") != "" {
				h.Del("Content-Length")
			}
			return body[:len(body)/2]
		})
	})},
	{name: "range ignored", want: ".r.....", answer: onGet(func(x exchange) { x.whole(x.stored) })},
	{name: "range ignored, chunks", want: ".rr....", answer: onGet(func(x exchange) {
		x.send(200, x.stored, "ETag", `"`+x.etag+`"`)
	})},
	{name: "no Content-Range", want: ".rr.r..", answer: func(x exchange) {
		x.edit(func(h http.Header, body []byte) []byte { h.Del("Content-Range"); return body })
	}},
	{name: "range with the status 200", want: ".......", answer: func(x exchange) {
		got := httptest.NewRecorder()
		x.store.ServeHTTP(got, x.r)
		maps.Copy(x.Header(), got.Header())
		x.send(200, got.Body.Bytes())
	}},
	{name: "length without a body", want: "wwwww.w", answer: func(x exchange) {
		x.edit(func(http.Header, []byte) []byte { return nil })
	}},
	{name: "later range", want: "rrrrr.r", answer: onGet(func(x exchange) {
		n := len(x.stored)
		x.send(206, x.stored[n-2:], "ETag", x.etag, "Content-Range", fmt.Sprintf("bytes %d-%d/%d", n-2, n-1, n))
	})},
	{name: "shorter range", want: "wwwww.w", answer: onGet(func(x exchange) {
		var first int
		_, _ = fmt.Sscanf(x.r.Header.Get("Range"), "bytes=%d-", &first)
		x.send(206, x.stored[first:first+9], "ETag", x.etag, "Content-Length", "9",
			"Content-Range", fmt.Sprintf("bytes %d-%d/%d", first, first+8, len(x.stored)))
	})},
	{name: "packed on the way", want: ".......", answer: onGet(func(x exchange) {
		if x.acceptsGzip() {
			x.send(200, packed(x.stored), "ETag", `W/"`+x.etag+`"`, "Content-Encoding", "gzip")
		} else {
			x.pass()
		}
	})},
	{name: "always packed", want: "rrrrr.r", answer: onGet(func(x exchange) {
		x.whole(packed(x.stored), "Content-Encoding", "gzip")
	})},
	{name: "unpacked by default", want: "..---..", isPacked: true, answer: onGet(func(x exchange) {
		if x.acceptsGzip() {
			x.pass()
		} else {
			x.send(200, x.plain, "ETag", `W/"`+x.etag+`"`)
		}
	})},
	{name: "always unpacked", want: "rr---.r", isPacked: true, answer: onGet(func(x exchange) { x.whole(x.plain) })},
	{name: "replaced, condition ignored", want: "mm-----", change: "replace", answer: func(x exchange) {
		x.send(200, bytes.ToUpper(x.stored), "ETag", `"new"`, "Content-Length", fmt.Sprint(len(x.stored)))
	}},
}

// storeReaders has the ways to read an object. Each starts, and returns a function that reads and compares.
var storeReaders = []struct {
	name    string
	isLarge bool
	start   func(t *testing.T, b Bucket, site operator.Site, o specimen) func() error
}{
	{"records", false, func(t *testing.T, b Bucket, site operator.Site, o specimen) func() error {
		s := sourceOf(t, b, o.key)
		starter, _ := operator.As[operator.Starter](s)
		check(t, starter.Start(t.Context(), site))
		splits, err := s.Splits(t.Context())
		check(t, err)
		return func() error {
			lines, err := readSplit(t, s, splits[0], func() {})
			return sameBytes([]byte(strings.Join(lines, "\n")+"\n"), o.plain, err)
		}
	}},
	{"ranges", true, func(t *testing.T, b Bucket, site operator.Site, o specimen) func() error {
		l := &listing{bucket: b}
		check(t, l.Start(t.Context(), site))
		in, err := l.Open(container.File{Name: objectName(b, o.key), Version: o.etag, Size: int64(len(o.stored))})
		check(t, err)
		return func() (err error) {
			for _, at := range []int{len(o.stored) - 100, 4} { // a footer, and then a column
				got := make([]byte, 100)
				err = cmp.Or(err, sameBytes(got, o.stored[at:at+100], in.ReadAt(t.Context(), got, int64(at))))
			}
			return err
		}
	}},
	{"pieces", false, func(t *testing.T, b Bucket, site operator.Site, o specimen) func() error {
		s := sessionAt(t, b, site)
		return func() error {
			spool := s.newSpool(container.Handle(textLines).Format(), 0)
			defer spool.Close()
			pieces, err := s.download(t.Context(), b.Name, []string{o.key}, spool)
			if err != nil {
				return err
			}
			got, err := io.ReadAll(pieces[0])
			return sameBytes(got, o.stored, err)
		}
	}},
	{"blob", false, blobAt(0, -1)},
	{"blob range", false, blobAt(100, 50)},
	{"lookup", false, func(t *testing.T, b Bucket, site operator.Site, o specimen) func() error {
		s := sessionAt(t, b, site)
		return func() error {
			var found entry
			err := s.do(t.Context(), func() (err error) {
				found, _, err = s.client.stat(t.Context(), b.Name, o.key)
				return err
			})
			return sameBytes(fmt.Append(nil, found.ETag, found.Size), fmt.Append(nil, o.etag, len(o.stored)), err)
		}
	}},
	{"transfer", false, func(t *testing.T, b Bucket, site operator.Site, o specimen) func() error {
		c, hash := &commit{session: sessionAt(t, b, site), keepsOthers: true}, sha256.Sum256(o.stored)
		c.token.Bucket = b.Name
		return func() error {
			at := unknown
			err := c.do(t.Context(), func() (err error) {
				at, err = c.look(t.Context(), &object{Key: o.key, Size: int64(len(o.stored)), Hash: hash[:]})
				return err
			})
			if at == nothing {
				return fs.ErrNotExist
			}
			return sameBytes(fmt.Append(nil, at), fmt.Append(nil, replaceable), c.explain("look in", err))
		}
	}},
}

func blobAt(offset, n int64) func(*testing.T, Bucket, operator.Site, specimen) func() error {
	return func(t *testing.T, b Bucket, site operator.Site, o specimen) func() error {
		s, want := blobsIn(t, b, "", rightKey), o.stored[offset:]
		if n >= 0 {
			want = want[:n]
		}
		read := func() error {
			r, err := s.Get(t.Context(), o.key, offset, n)
			if err != nil {
				return err
			}
			defer r.Close()
			got, err := io.ReadAll(r)
			return sameBytes(got, want, err)
		}
		return func() error {
			if err := read(); !operator.IsUnavailable(err) {
				return err
			}
			site.Wait("")
			return read()
		}
	}
}

func sessionAt(t *testing.T, b Bucket, site operator.Site) *session {
	s, err := startSession(t.Context(), site, options{bucket: b})
	check(t, err)
	return s
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func sameBytes(got, want []byte, err error) error {
	if err == nil && !bytes.Equal(got, want) {
		return fmt.Errorf("got %d bytes %.40q, want %d bytes %.40q", len(got), got, len(want), want)
	}
	return err
}

// TestStoreAnswers gives each answer to each reader.
func TestStoreAnswers(t *testing.T) {
	t.Parallel()
	_, text := numbered(200, 10)
	large := make([]byte, blockBytes+1000)
	_, _ = rand.Read(large)
	onStores(t, func(t *testing.T, b Bucket) {
		store := library(t, b.Store)
		put := func(t *testing.T, key string, plain []byte, isPacked bool) specimen {
			o, options := specimen{key: key, stored: plain, plain: plain}, minio.PutObjectOptions{}
			options.DisableContentSha256 = true
			if isPacked {
				o.stored, options.ContentEncoding = packed(plain), "gzip"
			}
			info, err := store.PutObject(t.Context(), b.Name, key, bytes.NewReader(o.stored), int64(len(o.stored)),
				"", "", options)
			check(t, err)
			o.etag = info.ETag
			return o
		}
		shared := map[[2]bool]specimen{}
		for _, isPacked := range []bool{false, true} {
			shared[[2]bool{false, isPacked}] = put(t, fmt.Sprint("small-", isPacked), []byte(text), isPacked)
			shared[[2]bool{true, isPacked}] = put(t, fmt.Sprint("large-", isPacked), large, isPacked)
		}

		for _, a := range storeAnswers {
			var readers sync.WaitGroup
			for i, reader := range storeReaders {
				if a.want[i] == '-' {
					continue
				}
				readers.Go(func() {
					t.Run(a.name+"/"+reader.name, func(t *testing.T) {
						o, change := shared[[2]bool{reader.isLarge, a.isPacked}], func() {}
						if a.change != "" {
							o = put(t, fmt.Sprint(a.change, i), o.plain, false)
						}
						if a.change == "replace" {
							change = func() { put(t, o.key, []byte("new"), false) }
						} else if a.change == "delete" {
							change = func() {
								check(t, store.RemoveObject(t.Context(), b.Name, o.key, minio.RemoveObjectOptions{}))
							}
						}

						var isWrong atomic.Bool
						near := behindGateway(t, b, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
							if isWrong.Load() && (a.isAway || path.Base(r.URL.Path) == o.key) {
								a.answer(exchange{w, r, store, o})
							} else {
								store.ServeHTTP(w, r)
							}
						})
						site := newTrial(t, near).site()
						site.Wait = func(string) func() { isWrong.Store(false); return func() {} }
						read := reader.start(t, near, site, o)
						change()
						isWrong.Store(true)
						err := read()
						if got := verdict(err, !isWrong.Load()); got != a.want[i] {
							t.Errorf("got %c and the error %v, want %c", got, err, a.want[i])
						}
					})
				})
			}
			readers.Wait()
		}
	})
}

// verdict returns a letter of storeAnswers, or ?.
func verdict(err error, hasWaited bool) byte {
	switch {
	case err == nil && hasWaited:
		return 'w'
	case err == nil:
		return '.'
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, errLost), codeOf(err) == noSuchKey,
		strings.Contains(err.Error(), "replaced or deleted"):
		return 'm'
	case operator.IsPermanent(err) && strings.Contains(err.Error(), "as they are stored"):
		return 'r'
	}
	return '?'
}

// TestLookups looks for objects that have no first byte or look like a gateway's page, and for a directory.
func TestLookups(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		putObjects(t, b, map[string]string{"dir/empty": ""})
		_, err := library(t, b.Store).PutObject(t.Context(), b.Name, "page", strings.NewReader(webPage),
			int64(len(webPage)), "", "", minio.PutObjectOptions{ContentType: "text/html"})
		check(t, err)
		c := sessionAt(t, b, newTrial(t, b).site()).client
		for key, want := range map[string]string{"dir/empty": "", "page": webPage} {
			found, _, err := c.stat(t.Context(), b.Name, key)
			check(t, err)
			body, err := c.get(t.Context(), b.Name, found, 0, found.Size)
			check(t, err)
			got, err := io.ReadAll(body)
			check(t, cmp.Or(sameBytes(got, []byte(want), err), body.Close()))
		}
		for _, key := range []string{"dir", "page/below"} {
			if found, _, err := c.stat(t.Context(), b.Name, key); codeOf(err) != noSuchKey {
				t.Errorf("%s: got %+v and the error %v, want none", key, found, err)
			}
		}
	})
}

// TestListingAnswers lists with the source and with the store of checkpoints. The second page first fails once.
func TestListingAnswers(t *testing.T) {
	t.Parallel()
	const token = "a+b/c%20=="
	page := func(next, more string, keys ...string) string {
		text := fmt.Sprintf("<ListBucketResult><IsTruncated>%v</IsTruncated>%s", next != "", more)
		for _, key := range keys {
			text += "<Contents><Key>" + key + "</Key><ETag>1</ETag><Size>1</Size></Contents>"
		}
		next = strings.Trim(next, "-")
		return text + "<NextContinuationToken>" + next + "</NextContinuationToken></ListBucketResult>"
	}
	const encoded, broken = "<EncodingType>url</EncodingType>", "names no new page"
	for _, c := range []struct{ name, bucket, first, second, want string }{
		{"encoded", "lake", page(token, encoded, "in/a+b"), page("", encoded, "in/a%2Bb"), "in/a b,in/a+b"},
		{"not encoded", "lake", page("", "", "in/100%", "in/a+b"), "", "in/100%,in/a+b"},
		{"empty page", "lake", page(token, ""), page("", "", "in/a"), "in/a"},
		{"no order", "lake--use1-az4--x-s3", page(token, "", "in/b", "out/x"), page("", "", "in/a"), "in/a,in/b"},
		{"no token", "lake", page("-", "", "in/a"), "", broken},
		{"token ignored", "lake", page(token, "", "in/a"), page(token, "", "in/a"), broken},
	} {
		var hasFailed atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch q := r.URL.Query(); {
			case q.Has("start-after") || c.bucket != "lake" && q.Get("prefix") == "in":
				answer(http.StatusBadRequest, "InvalidRequest")(w, r, nil)
			case q.Get("continuation-token") != token:
				fmt.Fprint(w, c.first)
			case !hasFailed.Swap(true):
				w.WriteHeader(http.StatusNotFound)
			default:
				fmt.Fprint(w, c.second)
			}
		}))
		defer server.Close()
		l := &listing{bucket: storeAt(server.URL).Bucket(c.bucket), prefix: "in"}
		check(t, l.Start(t.Context(), newTrial(t, l.bucket).site()))
		found, err := l.List(t.Context())
		var keys []string
		for _, f := range found.Files {
			keys = append(keys, strings.TrimPrefix(f.Name, objectName(l.bucket, "")))
		}
		names, blobErr := namesIn(t.Context(), blobsIn(t, l.bucket, "in", rightKey))
		for i, got := range []string{strings.Join(keys, ","), "in/" + strings.Join(names, ",in/")} {
			err := []error{err, blobErr}[i]
			if err == nil && got != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: got %q and the error %v, want %q", c.name, got, err, c.want)
			}
		}
	}
}

// TestWriteAnswers answers each request that changes the bucket. None may pass for done.
func TestWriteAnswers(t *testing.T) {
	t.Parallel()
	for _, reply := range []func(exchange){
		fixed(404, "default backend - 404"), staticPage,
		fixed(200, " \n<Error><Code>SlowDown</Code></Error>"),
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			reply(exchange{ResponseWriter: w})
		}))
		defer server.Close()
		c, ctx := blobsIn(t, storeAt(server.URL).Bucket("lake"), "", rightKey).client, t.Context()
		u := startedUpload{"lake", "a", "1"}
		_, beginErr := c.beginUpload(ctx, "lake", "a", nil)
		_, partErr := c.putPart(ctx, u, 0, payload{})
		for i, err := range []error{
			beginErr, partErr, c.completeUpload(ctx, u, nil, nil), c.abortUpload(ctx, u),
			c.put(ctx, "lake", "a", payload{}, nil), c.deleteOne(ctx, "lake", "a"), c.deleteAll(ctx, "lake", nil),
		} {
			if !isUnavailable(err) {
				t.Errorf("request %d: got %v, want an outage", i, err)
			}
		}
	}
}

// TestEncryption has a bucket that demands an encryption when an object is created, and refuses its headers otherwise.
// As with SSE-KMS, the ETag of an object is no hash of it.
func TestEncryption(t *testing.T) {
	t.Parallel()
	const name, arn = "X-Amz-Server-Side-Encryption", "arn:aws:kms:eu-west-1:1:key/2"
	onStores(t, func(t *testing.T, b Bucket) {
		for setting, want := range map[string]string{
			"sse-s3": "AES256 ", "sse-kms": "aws:kms ", "sse-kms:" + arn: "aws:kms " + arn,
		} {
			b := newBucket(t, b.Store)
			near := behindGateway(t, b, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
				got := r.Header.Get(name) + " " + r.Header.Get(name+"-Aws-Kms-Key-Id")
				if creates := isPut(r) || r.URL.Query().Has("uploads"); creates && got != want {
					answer(http.StatusForbidden, accessDenied)(w, r, store)
					return
				} else if !creates && got != " " {
					t.Errorf("%s %s asks for encryption", r.Method, r.URL)
				}
				maps.DeleteFunc(r.Header, func(key string, _ []string) bool { return strings.HasPrefix(key, name) })
				x := exchange{ResponseWriter: w, store: store}
				x.r = signer.SignV4(*r, "flyball", "flyball-secret", "", "us-east-1")
				x.edit(func(h http.Header, body []byte) []byte {
					if isPut(r) {
						h.Set("ETag", `"no hash"`)
					}
					return body
				})
			})
			checkpoint := func(encryption string) error {
				query := url.Values{"endpoint": {near.Store.Endpoint}, "encryption": {encryption}}
				s, err := openBlobs(&url.URL{Host: b.Name, Path: "/state", RawQuery: query.Encode()}, rightKey.get)
				check(t, err)
				defer s.client.http.CloseIdleConnections()
				return cmp.Or(putText(t.Context(), s, "a"), s.Delete(t.Context(), []string{"a"}))
			}
			wantRemedy(t, checkpoint(""), "demands encryption, ask for that kind and key (encryption= in the URL)")
			s := sessionAt(t, near, newTrial(t, near).site())
			wantRemedy(t, s.put(t.Context(), b.Name, "a", io.NewSectionReader(strings.NewReader("a"), 0, 1)),
				"demands encryption, ask for that kind and key (Encryption)")

			near.Store.Encryption = setting
			check(t, checkpoint(setting))
			x, dir := newTrial(t, near).with(KeepOthers()), t.TempDir()
			sink, files := x.start(), versions(t, dir, 1)
			x.commit(sink, x.persist(x.open(sink), files...))
			wantVisible(t, b, dir, files)

			near.Name = newBucket(t, b.Store).Name
			records := newRecordTrial(t, near, 1, Roll(1<<20, time.Hour), MarkSuccess())
			records.add(0, 1)
			records.complete(running)
			records.add(0, 2)
			records.complete(operator.Barrier{Watermark: operator.MaxTimestamp, Last: true})
			records.want(0, "_SUCCESS", "1 2")
		}

		if strings.HasSuffix(t.Name(), "minio") { // it has no service for keys
			b.Store.Encryption = "sse-kms:key"
			s := sessionAt(t, b, newTrial(t, b).site())
			wantRemedy(t, s.put(t.Context(), b.Name, "a", io.NewSectionReader(strings.NewReader("a"), 0, 1)),
				"check that the store has the encryption (Encryption)")
		}
	})
}

// TestRegionLookup has stores that tell the region of a bucket in several ways.
func TestRegionLookup(t *testing.T) {
	t.Parallel()
	for want, reply := range map[string]func(exchange){
		"eu-north-1": fixed(200, "<LocationConstraint>eu-north-1</LocationConstraint>"),
		"eu-west-1":  fixed(200, "<LocationConstraint>EU</LocationConstraint>"),
		"us-east-1":  fixed(200, "<LocationConstraint/>"),
		"us-west-2":  fixed(403, "<Error><Code>AccessDenied</Code></Error>", "X-Amz-Bucket-Region", "us-west-2"),
	} {
		var lookups atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !r.URL.Query().Has("location") {
				if got := r.Header.Get("Authorization"); !strings.Contains(got, "/"+want+"/s3/") {
					t.Errorf("got %s, want the region %s", got, want)
				}
			} else if lookups.Add(1) == 1 {
				w.WriteHeader(http.StatusNotFound) // of a gateway
			} else {
				reply(exchange{ResponseWriter: w})
			}
		}))
		defer server.Close()
		store := storeAt(server.URL)
		store.Region = ""
		c, err := store.connect(variables{}.get, stallTime, false)
		check(t, err)
		defer c.http.CloseIdleConnections()
		remove := func() error { return c.deleteOne(t.Context(), "lake", "a") }
		first, err := remove(), cmp.Or(remove(), remove())
		if !isUnavailable(first) || err != nil || lookups.Load() != 2 {
			t.Errorf("%s: got %v, then %v, after %d lookups", want, first, err, lookups.Load())
		}
	}
}

// TestStoreSettings connects to nothing.
func TestStoreSettings(t *testing.T) {
	home := t.TempDir()
	replaceFile(t, filepath.Join(home, ".aws", "credentials"),
		"[default]\naws_access_key_id=first\naws_secret_access_key=s\n"+
			"[lab]\naws_access_key_id=lab\naws_secret_access_key=s\n")
	env := variables{"HOME": home}
	const aws, local = "https://s3.amazonaws.com", "http://localhost:9000"
	for _, c := range []struct {
		store        Store
		bucket, want string // the ID of the key and the address of the object n, or a part of the error
	}{
		{Store{}, "abc", `"" ` + local + "/abc/n"},
		{Store{AccessKey: "profile:"}, "abc", `"first"`},
		{Store{AccessKey: "profile:lab"}, "abc", `"lab"`},
		{Store{AccessKey: "profile:other"}, "abc", `the profile "other" of ` + home},
		{Store{AccessKey: "profile:lab", SecretKey: "env:HOME"}, "abc", "leave out SecretKey"},
		{Store{Addressing: "virtual"}, "abc", "http://abc.localhost:9000/n"},
		{Store{Addressing: "dns"}, "abc", "want path or virtual"},
		{Store{Encryption: "AES256"}, "abc", "want sse-s3, sse-kms or sse-kms:KEY"},
		{Store{Encryption: "sse-kms:"}, "abc", "want sse-s3, sse-kms or sse-kms:KEY"},
		{Store{Endpoint: aws, Region: "eu-west-1"}, "abc", "https://abc.s3.dualstack.eu-west-1.amazonaws.com/n"},
		{Store{Endpoint: aws, Region: "eu-west-1", Addressing: "path"}, "abc", ".amazonaws.com/abc/n"},
		{Store{Endpoint: "https://s3-fips.us-west-2.amazonaws.com"}, "abc", "https://abc.s3-fips.us-west-2."},
		{Store{Endpoint: aws, Region: "us-west-2"}, "a--usw2-az1--x-s3", "--x-s3.s3express-usw2-az1.us-west-2.amazon"},
	} {
		client, err := c.store.withDefaults(env.get).connect(env.get, stallTime, false)
		got := fmt.Sprint(err)
		if err == nil {
			key, err := client.keys.current(t.Context())
			check(t, err)
			got = fmt.Sprintf("%q %s", key.AccessKeyID, client.url(request{bucket: c.bucket, key: "n"}, client.region))
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s, want %s", c.store, got, c.want)
		}
	}

	records, err := Store{}.withDefaults(env.get).connect(env.get, stallTime, false)
	check(t, err)
	checkpoints, err := openBlobs(&url.URL{Host: "abc"}, env.get)
	check(t, err)
	for c, want := range map[*client]string{
		records: "default of objects.Store", checkpoints.client: "AWS is the default",
	} {
		if err := c.explain("open", "abc", context.DeadlineExceeded); !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
