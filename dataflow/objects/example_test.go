package objects_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/objects"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

type Params struct{ Store objects.Store }

// parameters returns the parameters for a store on this machine, see test/servers/objects.sh.
func parameters() Params {
	first, _, _ := strings.Cut(os.Getenv("OBJECT_STORES"), " ")
	_, endpoint, _ := strings.Cut(first, "=")
	return Params{objects.Store{Endpoint: endpoint, AccessKey: "flyball", SecretKey: "env:OBJECT_STORE_SECRET"}}
}

// newBucket makes a bucket, and returns a function that deletes it.
func newBucket(s objects.Store, name string) (_ *minio.Client, remove func()) {
	secretKey, _ := s.SecretKey.Value()
	client, err := minio.New(strings.TrimPrefix(s.Endpoint, "http://"), &minio.Options{
		Creds: credentials.NewStaticV4(s.AccessKey, secretKey, ""),
	})
	if err != nil {
		panic(err)
	}
	ctx := context.Background()
	remove = func() { _ = client.RemoveBucketWithOptions(ctx, name, minio.RemoveBucketOptions{ForceDelete: true}) }
	remove() // an interrupted test may have left it
	if err := client.MakeBucket(ctx, name, minio.MakeBucketOptions{}); err != nil {
		panic(err)
	}
	return client, remove
}

// makeBucket makes a bucket, and returns a function that prints its objects and deletes it.
func makeBucket(s objects.Store, name string) (list func()) {
	client, remove := newBucket(s, name)
	return func() {
		for o := range client.ListObjects(context.Background(), name, minio.ListObjectsOptions{Recursive: true}) {
			fmt.Println(o.Key, o.Size)
		}
		remove()
	}
}

// spectra returns the chunks of two small files.
func spectra() (chunks []transfer.Chunk) {
	for _, name := range []string{"run 1/a.txt", "run 1/b.txt"} {
		text := []byte("400 nm: 0.1\n")
		hash := sha256.Sum256(text)
		chunks = append(chunks, transfer.Chunk{
			Path: name, Version: 1, Size: int64(len(text)), Count: 1, Hash: hash[:], Data: text,
		})
	}
	return chunks
}

// The flow assembles files in a directory, and stores them in a bucket.
func ExampleWriteFiles() {
	p := parameters()
	list := makeBucket(p.Store, "spectra")
	dir, _ := os.MkdirTemp("", "spool")
	defer os.RemoveAll(dir)

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		chunks := dataflowtest.FromSlice(g, "chunks", spectra()) // usually from a broker
		files := transfer.Files(chunks, "files", dir)
		objects.WriteFiles(files, "archive", p.Store.Bucket("spectra"), objects.Prefix("lab 7/"))
	})

	list()
	// Output:
	// lab 7/run 1/a.txt 12
	// lab 7/run 1/b.txt 12
}

// The keys begin with the hash of the content, so a new version does not replace the one before.
func ExampleKeyFunc() {
	p := parameters()
	list := makeBucket(p.Store, "by-hash")
	dir, _ := os.MkdirTemp("", "spool")
	defer os.RemoveAll(dir)

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		files := transfer.Files(dataflowtest.FromSlice(g, "chunks", spectra()), "files", dir)
		byHash := objects.KeyFunc(func(f transfer.File) string {
			return fmt.Sprintf("%x/%s", f.Hash[:4], path.Base(f.Path))
		})
		objects.WriteFiles(files, "archive", p.Store.Bucket("by-hash"), byHash)
	})

	list()
	// Output:
	// 706d5b61/a.txt 12
	// 706d5b61/b.txt 12
}

// The bucket is shared with others, and a catalogue lists what is certain to be in it. The flow goes
// on if it was down for longer than the store keeps uploads.
func ExampleWhenStored() {
	p := parameters()
	list := makeBucket(p.Store, "shared")
	dir, _ := os.MkdirTemp("", "spool")
	defer os.RemoveAll(dir)

	catalogue := objects.WhenStored(func(_ context.Context, files []transfer.File) error {
		fmt.Println("stored", files[0].Path)
		return nil
	})
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		files := transfer.Files(dataflowtest.FromSlice(g, "chunks", spectra()[:1]), "files", dir)
		objects.WriteFiles(files, "archive", p.Store.Bucket("shared"),
			objects.KeepOthers(), objects.SkipLost(), catalogue)
	})

	list()
	// Output:
	// stored run 1/a.txt
	// run 1/a.txt 12
}
