package objects

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// variables is the whole environment of a store under test.
type variables map[string]string

func (v variables) get(name string) string { return v[name] }

func keyOf(id, secret string) variables {
	return variables{"AWS_ACCESS_KEY_ID": id, "AWS_SECRET_ACCESS_KEY": secret}
}

var rightKey = keyOf("flyball", "flyball-secret")

func blobsIn(t *testing.T, b Bucket, prefix string, env variables) *blobs {
	t.Helper()
	s, err := openBlobs(&url.URL{
		Scheme: "s3", Host: b.Name, Path: "/" + prefix, RawQuery: url.Values{"endpoint": {b.Store.Endpoint}}.Encode(),
	}, env.get)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.client.http.CloseIdleConnections)
	return s
}

func namesIn(ctx context.Context, s blob.Store) (names []string, err error) {
	for o, err := range s.List(ctx, "") {
		if err != nil {
			return nil, err
		}
		names = append(names, o.Name)
	}
	slices.Sort(names)
	return names, nil
}

func putText(ctx context.Context, s blob.Store, name string) error {
	return s.Put(ctx, name, strings.NewReader(name), int64(len(name)))
}

// tryAll returns the errors of all kinds of requests.
func tryAll(ctx context.Context, s blob.Store) map[string]error {
	errs := map[string]error{"Put": putText(ctx, s, "a")}
	_, errs["Get"] = s.Get(ctx, "a", 0, -1)
	errs["Delete"] = s.Delete(ctx, []string{"a"})
	_, errs["List"] = namesIn(ctx, s)
	return errs
}

func TestBlobsConform(t *testing.T) {
	onStores(t, func(t *testing.T, b Bucket) {
		blobtest.Conformance(t, blobsIn(t, b, "", rightKey))
		neighbour := blobsIn(t, b, "a b/ü+%2F&=?#-2", rightKey)
		if err := putText(t.Context(), neighbour, "owners/1"); err != nil {
			t.Fatal(err)
		}
		blobtest.Conformance(t, blobsIn(t, b, "a b/ü+%2F&=?#", rightKey))
		if names, err := namesIn(t.Context(), neighbour); len(names) != 1 {
			t.Errorf("a longer prefix has %q and the error %v, want its one object", names, err)
		}
	})
}

// TestBlobsPages lists and deletes more objects than one request can, beside an object that stands for a folder.
func TestBlobsPages(t *testing.T) {
	onStores(t, func(t *testing.T, b Bucket) {
		s, want := blobsIn(t, b, "p", rightKey), make([]string, maxDeletes+5)
		_, err := library(t, b.Store).Client.PutObject(t.Context(), b.Name, "p/", nil, 0, minio.PutObjectOptions{})
		err = cmp.Or(err, forEach(t.Context(), len(want), func(ctx context.Context, i int) error {
			want[i] = fmt.Sprintf("%d/a+b %04d", i%3, i)
			return s.Put(ctx, want[i], strings.NewReader(""), 0)
		}))
		slices.Sort(want)
		if got, listErr := namesIn(t.Context(), s); !slices.Equal(got, want) {
			t.Errorf("%d of %d names, and the error %v", len(got), len(want), cmp.Or(err, listErr))
		}
		err = s.Delete(t.Context(), want)
		if got, listErr := namesIn(t.Context(), s); len(got) > 0 || err != nil || listErr != nil {
			t.Errorf("%d names are left, with the error %v", len(got), cmp.Or(err, listErr))
		}
	})
}

func TestBlobsPutIsOneRequest(t *testing.T) {
	onStores(t, func(t *testing.T, b Bucket) {
		var requests atomic.Int64
		s := blobsIn(t, behindGateway(t, b, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			requests.Add(1)
			store.ServeHTTP(w, r)
		}), "p", rightKey)
		want := bytes.Repeat(content("pack", 1<<20+1), 64)[:64<<20]
		_, err := namesIn(t.Context(), s)
		if err := cmp.Or(err, s.Put(t.Context(), "a", bytes.NewReader(want), 64<<20)); err != nil {
			t.Fatal(err)
		}
		if n := requests.Load(); n != 2 {
			t.Errorf("%d requests for a List and a Put", n)
		}
		r, err := s.Get(t.Context(), "a", 60<<20, -1)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		if got, err := io.ReadAll(r); !bytes.Equal(got, want[60<<20:]) {
			t.Errorf("%d other bytes, and the error %v", len(got), err)
		}
	})
}

func TestBlobsRefusals(t *testing.T) {
	onStores(t, func(t *testing.T, b Bucket) {
		secure := b
		secure.Store.Endpoint = strings.Replace(b.Store.Endpoint, "http", "https", 1)
		for _, c := range []struct {
			store  *blobs
			remedy string
		}{
			{blobsIn(t, b.Store.Bucket(b.Name+"-missing"), "p", rightKey), "create the bucket"},
			{blobsIn(t, b, "p", keyOf("flyball", "wrong")), "check the key in AWS_ACCESS_KEY_ID"},
			{blobsIn(t, b, "p", keyOf("nobody", "wrong")), "check the key in AWS_ACCESS_KEY_ID"},
			{blobsIn(t, b, "p", nil), "no key was found"},
			{blobsIn(t, secure, "p", rightKey), "begin the endpoint with http://"},
		} {
			for op, err := range tryAll(t.Context(), c.store) {
				if op == "Delete" && err == nil && c.store.bucket != b.Name {
					continue // SeaweedFS finds nothing to delete
				}
				if !operator.IsPermanent(err) || errors.Is(err, fs.ErrNotExist) ||
					!strings.Contains(err.Error(), c.remedy) {
					t.Errorf("%s: %v, want a permanent error with %q", op, err, c.remedy)
				}
			}
		}
	})
}

// TestBlobsStrangeAnswers gives answers of proxies and broken stores. None may pass for an empty bucket.
func TestBlobsStrangeAnswers(t *testing.T) {
	refusal := func(code string) string { return "<Error><Code>" + code + "</Code></Error>" }
	for _, c := range []struct {
		status     int
		body, want string
		permanent  bool
	}{
		{200, "", "not that of an S3", false},
		{200, "<html><body>Sign in</body></html>", "not that of an S3", false},
		{200, refusal("InternalError"), "(InternalError)", false},
		{200, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>", "not that of an S3", false},
		{200, "<ListBucketResult><Contents><Key>p/a</Key></Contents>", "not that of an S3", false},
		{404, "default backend - 404", "check the endpoint", false},
		{404, refusal("NoSuchKey"), "NoSuchKey", false},
		{403, "<html>Forbidden</html>", "check the endpoint", false},
		{307, "", "307", false},
		{503, refusal("SlowDown"), "SlowDown", false},
		{403, refusal("RequestTimeTooSkewed"), "differ by 2h0m", false},
		{301, "<Error><Code>PermanentRedirect</Code><Region>eu-west-1</Region></Error>", "region=eu-west-1", true},
		{403, refusal("AccessDenied"), "s3:PutObject", true},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if strings.Contains(c.body, "Skewed") {
				w.Header().Set("Date", time.Now().Add(-2*time.Hour).UTC().Format(http.TimeFormat))
			}
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		}))
		s := blobsIn(t, storeAt(server.URL).Bucket("bucket"), "p", rightKey)
		s.found.Store(true)
		for op, err := range tryAll(t.Context(), s) {
			if err == nil || errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), c.want) ||
				operator.IsPermanent(err) != c.permanent || operator.IsUnavailable(err) == c.permanent {
				t.Errorf("%s with the answer %d %s: %v, want %q", op, c.status, c.body, err, c.want)
			}
		}
		server.Close()
	}
}

// TestBlobsOfSimpleStores passes the conformance test without deletions of several objects, and without ranges.
func TestBlobsOfSimpleStores(t *testing.T) {
	onStores(t, func(t *testing.T, b Bucket) {
		direct := blobsIn(t, b, "", rightKey)
		simple := behindGateway(t, b, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if r.Method == http.MethodPost {
				http.Error(w, "<Error><Code>NotImplemented</Code></Error>", http.StatusNotImplemented)
				return
			}
			if r.Header.Get("Range") != "" {
				name := strings.TrimPrefix(r.URL.Path, "/"+b.Name+"/")
				if whole, err := direct.Get(r.Context(), name, 0, -1); err == nil {
					defer whole.Close()
					w.Header().Set("ETag", `"1"`)
					_, _ = io.Copy(w, whole)
					return
				}
			}
			store.ServeHTTP(w, r)
		})
		blobtest.Conformance(t, blobsIn(t, simple, "p", rightKey))
	})
}

// TestBlobsBrokenDownload ends the connection, or the context, in the middle of an object.
func TestBlobsBrokenDownload(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"1"`)
		w.Header().Set("Content-Length", "2")
		fmt.Fprint(w, "x")
		w.(http.Flusher).Flush()
		if strings.HasSuffix(r.URL.Path, "stalled") {
			<-r.Context().Done()
		}
	}))
	defer server.Close()
	s := blobsIn(t, storeAt(server.URL).Bucket("bucket"), "p", rightKey)
	for name, want := range map[string]error{"cut": io.ErrUnexpectedEOF, "stalled": context.Canceled} {
		ctx, cancel := context.WithCancel(t.Context())
		r, err := s.Get(ctx, name, 0, -1)
		if err != nil {
			t.Fatal(err)
		}
		if name == "stalled" {
			go cancel()
		}
		if _, err := io.ReadAll(r); !errors.Is(err, want) || operator.IsPermanent(err) {
			t.Errorf("%s: %v, want %v", name, err, want)
		}
		cancel()
		r.Close()
	}
}

// TestBlobsURLs connects to nothing.
func TestBlobsURLs(t *testing.T) {
	region, local := variables{"AWS_REGION": "eu-west-1"}, variables{"AWS_ENDPOINT_URL": "http://localhost:9000/"}
	for _, c := range []struct {
		url  string
		env  variables
		want string // the region and the address of the object n, or a part of the error
	}{
		{"s3://abc", nil, "us-east-1 https://abc.s3.us-east-1.amazonaws.com/n"},
		{"s3://abc/p/", region, "eu-west-1 https://abc.s3.eu-west-1.amazonaws.com/p/n"},
		{"s3://a.b.c/p", region, "eu-west-1 https://s3.eu-west-1.amazonaws.com/a.b.c/p/n"},
		{"s3://abc/p?region=cn-north-1", region, "cn-north-1 https://abc.s3.cn-north-1.amazonaws.com.cn/p/n"},
		{"s3://abc?endpoint=https://s3.us-west-2.amazonaws.com", region, "us-west-2 https://abc.s3.us-west-2."},
		{"s3://abc/a%20b+c", local, "us-east-1 http://localhost:9000/abc/a%20b%2Bc/n"},
		{"s3://abc?endpoint=https://localhost:443&addressing=virtual", local, "us-east-1 https://abc.localhost/n"},
		{"s3://id:hush@abc/p", nil, "takes no key"},
		{"s3://abc/p?endpoint=http://id:hush@localhost", nil, "takes no key"},
		{"s3://abc/p?secret_key=hush", nil, `no parameter "secret_key"`},
		{"s3://localhost:9000/abc", nil, "not the name of a bucket"},
		{"s3:///p", nil, "not the name of a bucket"},
		{"s3://abc/p?endpoint=localhost:9000", nil, "want a URL like https://"},
		{"s3://abc/p?region=a/b", nil, "not a region"},
		{"s3://abc/p/../q", nil, "stores disagree"},
		{"s3://abc/p//q", nil, "stores disagree"},
		{"s3://abc/p#q", nil, "%23"},
		{"s3://abc/p", keyOf("id", ""), "set both"},
		{"s3://abc/p", keyOf("id", "hush\n"), "line break"},
		{"s3://abc/p", variables{"HOME": t.TempDir(), "AWS_PROFILE": "p"}, "correct AWS_SHARED_CREDENTIALS_FILE"},
		{"s3://abc/p", variables{"AWS_WEB_IDENTITY_TOKEN_FILE": t.TempDir() + "/none"}, "correct AWS_WEB_IDENTITY"},
	} {
		u, err := url.Parse(c.url)
		if err != nil {
			t.Fatal(err)
		}
		b, err := openBlobs(u, c.env.get)
		got := fmt.Sprint(err)
		if err == nil {
			got = b.client.region + " " + b.client.url(request{bucket: b.bucket, key: b.prefix + "n"}, b.client.region)
		}
		if !strings.Contains(got, c.want) || strings.Contains(got, "hush") {
			t.Errorf("%s with %v: %s, want %s", c.url, c.env, got, c.want)
		}
	}
}

func replaceFile(t *testing.T, path, text string) {
	t.Helper()
	if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

// TestBlobsProfile corrects the key in a credentials file while the store is open.
func TestBlobsProfile(t *testing.T) {
	onStores(t, func(t *testing.T, b Bucket) {
		home := t.TempDir()
		write := func(secret string) {
			replaceFile(t, filepath.Join(home, ".aws", "credentials"), "[flows] # ours\r\n"+
				"aws_access_key_id=flyball\r\naws_secret_access_key = "+secret+"\r\n# aws_secret_access_key = old\n"+
				"[default]\naws_access_key_id = other\naws_secret_access_key = other\n")
		}
		write("wrong")
		s := blobsIn(t, b, "p", variables{"HOME": home, "AWS_PROFILE": "flows"})
		if err := putText(t.Context(), s, "a"); !strings.Contains(fmt.Sprint(err), `the profile "flows" of `+home) {
			t.Errorf("a wrong key: %v, want an error that names the profile", err)
		}
		write("flyball-secret")
		if err := putText(t.Context(), s, "a"); err != nil {
			t.Error(err)
		}
	})
}

// TestBlobsWebIdentity has a token service that gives the key whose ID is the token.
func TestBlobsWebIdentity(t *testing.T) {
	onStores(t, func(t *testing.T, b Bucket) {
		var exchanges atomic.Int64
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			exchanges.Add(1)
			switch token := r.FormValue("WebIdentityToken"); {
			case token == "forged" || r.FormValue("RoleArn") != "role":
				http.Error(w, "<Error><Code>InvalidIdentityToken</Code></Error>", http.StatusBadRequest)
			case token == "away":
				w.WriteHeader(http.StatusServiceUnavailable)
			default:
				fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
					<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>%s</AccessKeyId>
					<SecretAccessKey>flyball-secret</SecretAccessKey><Expiration>%s</Expiration>
					</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`,
					token, time.Now().Add(time.Hour).Format(time.RFC3339))
			}
		}))
		defer service.Close()
		file := filepath.Join(t.TempDir(), "token")
		replaceFile(t, file, "")
		s := blobsIn(t, b, "p", variables{
			"AWS_WEB_IDENTITY_TOKEN_FILE": file, "AWS_ROLE_ARN": "role", "AWS_ENDPOINT_URL_STS": service.URL,
		})
		works := func(err error) bool { return err == nil }
		for _, step := range []struct {
			token     string
			want      func(error) bool
			exchanges int64
		}{
			{"forged", operator.IsPermanent, 1},
			{"away", operator.IsUnavailable, 1},
			{"expired", operator.IsPermanent, 2}, // the store knows no such key, not even at the second try
			{"away", operator.IsUnavailable, 1},
			{"flyball\n", works, 1},
			{"away", works, 0},
		} {
			replaceFile(t, file, step.token)
			err := putText(t.Context(), s, "a")
			if n := exchanges.Swap(0); !step.want(err) || n != step.exchanges {
				t.Errorf("token %q: the error %v after %d exchanges, want %d", step.token, err, n, step.exchanges)
			}
		}
	})
}

func TestBlobsArchived(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		s := blobsIn(t, behindGateway(t, b, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if !r.URL.Query().Has("list-type") {
				answer(http.StatusForbidden, "InvalidObjectState")(w, r, store)
				return
			}
			fmt.Fprint(w, "<ListBucketResult>")
			for _, class := range []string{"STANDARD", "GLACIER_IR", "GLACIER", "DEEP_ARCHIVE"} {
				fmt.Fprintf(w, "<Contents><Key>p/%s</Key><StorageClass>%[1]s</StorageClass></Contents>", class)
			}
			fmt.Fprint(w, "</ListBucketResult>")
		}), "p", rightKey)
		var archived []string
		for o, err := range s.List(t.Context(), "") {
			if err != nil {
				t.Fatal(err)
			} else if o.IsArchived {
				archived = append(archived, o.Name)
			}
		}
		if !slices.Equal(archived, []string{"GLACIER", "DEEP_ARCHIVE"}) {
			t.Errorf("%q are listed as archived", archived)
		}
		if _, err := s.Get(t.Context(), "GLACIER", 0, -1); !errors.Is(err, blob.ErrArchived) {
			t.Errorf("got %v, want ErrArchived", err)
		}
	})
}
