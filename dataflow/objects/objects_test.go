package objects

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/flyball-stream/flyball/dataflow/transfer"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/process"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

// servers runs a command of test/servers/objects.sh, and returns its output.
func servers(arguments ...string) (string, error) {
	command := exec.Command("../../test/servers/objects.sh", arguments...)
	command.Stderr = os.Stderr
	out, err := command.Output()
	return strings.TrimSpace(string(out)), err
}

func TestMain(m *testing.M) {
	os.Setenv("OBJECT_STORE_SECRET", "flyball-secret")
	stop := startStores()
	status := process.Main(m, func(c child) (string, bool) {
		if err := c.run(); err != nil {
			return err.Error(), false
		}
		return "", true
	})
	stop()
	os.Exit(status)
}

// startStores starts the stores, unless OBJECT_STORES names running ones.
func startStores() (stop func()) {
	if os.Getenv("OBJECT_STORES") != "" {
		return func() {}
	}
	dir, err := serversDir("objects-test") // `make servers` uses another one
	if err != nil {
		panic(err)
	}
	stores, err := servers("start", dir)
	if err != nil {
		panic(fmt.Sprintf("start the stores: %v", err))
	}
	os.Setenv("OBJECT_STORES", stores)
	return func() {
		if _, err := servers("stop", dir); err != nil {
			fmt.Fprintln(os.Stderr, "stop the stores:", err)
		}
	}
}

// serversDir returns the directory of stores, which are installed once.
func serversDir(name string) (string, error) {
	dir, err := os.UserCacheDir()
	return filepath.Join(dir, "flyball", "servers", name), err
}

// onStores runs a test with a bucket in one of the stores, or with -long in each.
func onStores(t *testing.T, test func(t *testing.T, b Bucket)) {
	onEach(t, long.OneOf(t, allStores()), test)
}

func allStores() []string { return strings.Fields(os.Getenv("OBJECT_STORES")) }

// onEach runs a test with a bucket in each of some stores.
func onEach(t *testing.T, stores []string, test func(t *testing.T, b Bucket)) {
	for _, entry := range stores {
		name, endpoint, _ := strings.Cut(entry, "=")
		t.Run(name, func(t *testing.T) {
			test(t, newBucket(t, storeAt(endpoint)))
		})
	}
}

// proxied returns a bucket behind a proxy, which a test may stop.
func proxied(t *testing.T, b Bucket) (Bucket, *proxy.Proxy) {
	t.Helper()
	p := proxy.New(t, strings.TrimPrefix(b.Store.Endpoint, "http://"))
	b.Store.Endpoint = "http://" + p.Address
	return b, p
}

// storeAt returns a store of test/servers/objects.sh.
func storeAt(endpoint string) Store {
	return Store{Endpoint: endpoint, Region: "us-east-1", AccessKey: "flyball", SecretKey: "env:OBJECT_STORE_SECRET"}
}

// library returns a client of minio-go that is closed after the test. It shares no requests with the package.
func library(t testing.TB, s Store) *minio.Core {
	t.Helper()
	connections := &http.Transport{DisableCompression: true}
	c, err := minio.NewCore(strings.TrimPrefix(s.Endpoint, "http://"), &minio.Options{
		Creds: credentials.NewStaticV4("flyball", "flyball-secret", ""), Transport: connections, Region: "us-east-1",
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(connections.CloseIdleConnections)
	return c
}

// newBucket makes a bucket for the test.
func newBucket(t testing.TB, s Store) Bucket {
	t.Helper()
	b := s.Bucket(fmt.Sprintf("test-%d", time.Now().UnixNano()))
	c := library(t, s)
	if err := c.MakeBucket(t.Context(), b.Name, minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		removeAll(t, c, b.Name)
	})
	return b
}

// removeAll deletes a bucket with its objects.
func removeAll(t testing.TB, c *minio.Core, bucket string) {
	ctx := context.Background()
	objects := c.Client.ListObjects(ctx, bucket, minio.ListObjectsOptions{Recursive: true})
	for failure := range c.RemoveObjects(ctx, bucket, objects, minio.RemoveObjectsOptions{}) {
		t.Log(failure.Err)
	}
	if err := c.RemoveBucket(ctx, bucket); err != nil {
		t.Log(err)
	}
}

// content returns bytes that differ for each seed.
func content(seed string, size int) []byte {
	b := make([]byte, size)
	sum := sha256.Sum256([]byte(seed))
	for i := range b {
		b[i] = sum[i%len(sum)] + byte(i>>8) + byte(i>>16)
	}
	return b
}

// makeFile writes a file for the flow, as the receiver of a transfer does.
func makeFile(t testing.TB, dir, path string, version uint64, content []byte) transfer.File {
	t.Helper()
	location := filepath.Join(dir, fmt.Sprintf("%x-%d", sha256.Sum256([]byte(path)), version))
	if err := os.WriteFile(location, content, 0o666); err != nil {
		t.Fatal(err)
	}
	hash := sha256.Sum256(content)
	return transfer.File{Path: path, Version: version, Size: int64(len(content)), Hash: hash[:], Location: location}
}

// visible returns the objects of a bucket in the order of their keys. It reads their contents, and
// returns them as the records of the files in dir.
func visible(t testing.TB, b Bucket, dir string) (files []transfer.File, err error) {
	t.Helper()
	c := library(t, b.Store)
	for o := range c.Client.ListObjects(t.Context(), b.Name, minio.ListObjectsOptions{Recursive: true}) {
		if o.Err != nil {
			return nil, o.Err
		}
		body, info, _, err := c.GetObject(t.Context(), b.Name, o.Key, minio.GetObjectOptions{})
		if err != nil {
			return nil, err
		}
		h := sha256.New()
		size, err := io.Copy(h, body)
		if err := cmp.Or(err, body.Close()); err != nil {
			return nil, err
		}
		hash := h.Sum(nil)
		if got := info.UserMetadata["Sha256"]; got != hex.EncodeToString(hash) {
			return nil, fmt.Errorf("object %q has the hash %s in its metadata, want %x", o.Key, got, hash)
		}
		version, err := strconv.ParseUint(info.UserMetadata["Version"], 10, 64)
		if err != nil {
			return nil, err
		}
		location := filepath.Join(dir, fmt.Sprintf("%x-%d", sha256.Sum256([]byte(o.Key)), version))
		files = append(files, transfer.File{Path: o.Key, Version: version, Size: size, Hash: hash, Location: location})
	}
	return files, nil
}
