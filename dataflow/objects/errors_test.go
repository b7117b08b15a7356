package objects

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// TestMistakes starts with wrong parameters. Each error names the bucket and the remedy.
func TestMistakes(t *testing.T) {
	t.Setenv("WRONG_SECRET", "wrong")
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	onStores(t, func(t *testing.T, b Bucket) {
		for name, test := range map[string]struct {
			change func(b *Bucket)
			want   string
		}{
			"missing bucket": {func(b *Bucket) { b.Name = "missing" }, "create the bucket, or correct its name"},
			"wrong secret":   {func(b *Bucket) { b.Store.SecretKey = "env:WRONG_SECRET" }, "(SecretKey)"},
			"unknown key":    {func(b *Bucket) { b.Store.AccessKey = "nobody" }, "check the access key"},
			"no key":         {func(b *Bucket) { b.Store.AccessKey = "" }, "or give an access key"},
			"missing secret": {func(b *Bucket) { b.Store.SecretKey = "env:NOT_SET" }, "variable is not set"},
			"no TLS": {func(b *Bucket) {
				b.Store.Endpoint = strings.Replace(b.Store.Endpoint, "http", "https", 1)
			}, "begin the endpoint with http://"},
			"no URL": {func(b *Bucket) { b.Store.Endpoint = "127.0.0.1:9000" }, "want a URL"},
			"password in the URL": {func(b *Bucket) {
				b.Store.Endpoint = strings.Replace(b.Store.Endpoint, "//", "//flyball:secret@", 1)
			}, "use AccessKey and SecretKey"},
			"missing CA": {func(b *Bucket) { b.Store.CA = "/missing.pem" }, "read the authorities"},
		} {
			wrong := b
			test.change(&wrong)
			err := (&sink{options: options{bucket: wrong}}).Start(t.Context(), newTrial(t, b).site())
			if !operator.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), test.want) {
				t.Errorf("%s: got %v, want a permanent error with %q", name, err, test.want)
			}
		}
	})
}

// TestOtherServers starts with servers that answer as no local store does.
func TestOtherServers(t *testing.T) {
	t.Parallel()
	x := newTrial(t, Bucket{})
	begin := func(endpoint string) error {
		return (&sink{options: options{bucket: storeAt(endpoint).Bucket("lab")}}).Start(t.Context(), x.site())
	}
	check := func(what string, err error, want string) {
		if !operator.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want a permanent error with %q", what, err, want)
		}
	}

	elsewhere := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, `<Error><Code>AuthorizationHeaderMalformed</Code><Message>the region 'us-east-1' is `+
			`wrong; expecting 'eu-west-1'</Message><Region>eu-west-1</Region></Error>`)
	}))
	defer elsewhere.Close()
	check("wrong region", begin(elsewhere.URL), "(Region)")

	encrypted := httptest.NewTLSServer(http.NotFoundHandler())
	defer encrypted.Close()
	check("unknown authority", begin(encrypted.URL), "(CA)")
	check("TLS", begin(strings.Replace(encrypted.URL, "https", "http", 1)), "begin the endpoint with https://")

	encrypted.Close()
	if err := begin(encrypted.URL); !operator.IsUnavailable(err) {
		t.Errorf("no server: got %v, want an error that the store is unavailable", err)
	}
}

// TestWriteOnly writes with an access key that may neither read nor list objects.
func TestWriteOnly(t *testing.T) {
	onEach(t, allStores(), func(t *testing.T, b Bucket) {
		if strings.HasSuffix(t.Name(), "minio") {
			t.Skip("the server has one access key")
		}
		t.Setenv("WRITER_SECRET", "writer-secret")
		limited := b
		limited.Store.AccessKey, limited.Store.SecretKey = "writer", "env:WRITER_SECRET"
		x, dir := newTrial(t, limited), t.TempDir()
		s := x.start()
		files := versions(t, dir, 1)
		token := x.persist(x.open(s), files...)
		x.commit(s, token)
		wantVisible(t, b, dir, files)

		x.dir = t.TempDir()
		x.commit(x.start(), token)
		wantVisible(t, b, dir, files)

		// The sink cannot know whose the objects are, but the store keeps them.
		s = x.with(KeepOthers()).start()
		added := makeFile(t, dir, "new", 1, content("new", 1))
		x.commit(s, x.persist(x.open(s), append(versions(t, dir, 2), added)...))
		wantVisible(t, b, dir, append(files, added))
		if len(x.refused) != 2 || !strings.Contains(x.refused[0].Error(), "allow s3:GetObject") {
			t.Errorf("the refusals are %v, want two that ask for the permission", x.refused)
		}
	})
}

// TestNames writes files with unusual names in a flow.
func TestNames(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		dir := t.TempDir()
		var files, want []transfer.File
		for i, name := range []string{
			"run 1/a+b.txt", "100 %/#7?.txt", "%20", "Jörg/µm²/数据.csv", `"quoted" & <tagged>'s.xml`,
			"a=b;c,d@e:f!$*().~", "same/name", "same.name", strings.Repeat("x", 255), "tab\there",
		} {
			f := makeFile(t, dir, name, 1, content(name, i%2*smallFile+1))
			files = append(files, f)
			f.Path = "lab/" + name
			f.Location = makeFile(t, dir, f.Path, 1, nil).Location
			want = append(want, f)
		}
		dataflowtest.Run(t, func(g *dataflow.Graph) {
			WriteFiles(dataflowtest.FromSlice(g, "files", files), "out", b, Prefix("lab/"))
		})
		wantVisible(t, b, dir, want)
	})
}

// TestKeys checks names that stores refuse or change.
func TestKeys(t *testing.T) {
	for _, key := range []string{
		"", "/a", "a/", "a//b", "./a", "a/..", `a\b`, "a\x00b", "a\x1bb", "\uffff", "  ", "\xff",
		strings.Repeat("x", 256), strings.Repeat("x/", 512) + "x",
	} {
		if checkKey(key) == nil {
			t.Errorf("the key %q is allowed", key)
		}
	}
}

// TestChangedContent writes files whose content does not have the hash of the record.
func TestChangedContent(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		for _, f := range versions(t, t.TempDir(), 1) {
			if err := os.WriteFile(f.Location, content("other", int(f.Size)), 0o666); err != nil {
				t.Fatal(err)
			}
			x := newTrial(t, b)
			w := x.open(x.start())
			pool := operator.NewPool[transfer.File]()
			batch := pool.Get()
			batch.Append(f, operator.MinTimestamp)
			err := w.Write(t.Context(), batch)
			p, _ := w.Prepare(1)
			if err == nil {
				_, err = p.Persist(t.Context())
			}
			if err == nil || !strings.Contains(err.Error(), "has changed") {
				t.Errorf("file %s: got %v, want an error that the content has changed", f.Path, err)
			}
		}
	})
}

// TestStoreUnreachable cuts off a store while files are uploaded. The step says that it waits, and goes on when the
// store is back.
func TestStoreUnreachable(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		b, store := proxied(t, b)
		x, files := newTrial(t, b), t.TempDir()
		s := x.start()
		w := x.open(s)
		first, second := versions(t, files, 1), versions(t, files, 2)
		x.write(w, first...)
		store.Stop()
		x.write(w, second...)
		p, err := w.Prepare(1)
		if err != nil {
			t.Fatal(err)
		}

		persisted := make(chan error, 1)
		var token []byte
		go func() {
			var err error
			token, err = p.Persist(context.Background())
			persisted <- err
		}()
		if what := <-x.waits; !strings.Contains(what, b.Store.Endpoint) {
			t.Errorf("the step waits for %q, want the store's address", what)
		}
		store.Start()
		if err := <-persisted; err != nil {
			t.Fatal(err)
		}
		x.commit(s, token)
		wantVisible(t, b, files, second)
	})
}
