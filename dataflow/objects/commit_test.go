package objects

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// versions returns the given version of a small and of a large file.
func versions(t *testing.T, dir string, version uint64) []transfer.File {
	seed := fmt.Sprint("version ", version)
	return []transfer.File{
		makeFile(t, dir, "large", version, content(seed, smallFile+10-int(version))),
		makeFile(t, dir, "small", version, content(seed, 10-int(version))),
	}
}

// TestCommitAgain commits tokens again, as a flow does when it starts. On another host the sink asks
// the store for the objects.
func TestCommitAgain(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x, dir := newTrial(t, b), t.TempDir()
		s := x.start()
		w := x.open(s)
		first, second := versions(t, dir, 1), versions(t, dir, 2)
		old := x.persist(w, first...)
		x.commit(s, old)
		wantVisible(t, b, dir, first)
		token := x.persist(w, second...)
		x.commit(s, token)
		wantVisible(t, b, dir, second)

		x.commit(s, old)
		wantVisible(t, b, dir, second)
		x.commit(x.start(), token)
		x.dir = t.TempDir()
		other := x.start()
		x.commit(other, old)
		wantVisible(t, b, dir, second)
		x.commit(other, token)
		wantVisible(t, b, dir, second)
	})
}

// TestOtherFlow commits a token for the second time, where another flow has left objects with higher
// versions. Such an object is no proof that the token was committed.
func TestOtherFlow(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		other, dir := newTrial(t, b), t.TempDir()
		other.state = "other"
		s := other.start()
		other.commit(s, other.persist(other.open(s), versions(t, dir, 9)...))

		x, files := newTrial(t, b), versions(t, dir, 1)
		token := x.persist(x.open(x.start()), files...)
		x.commit(x.start(), token)
		wantVisible(t, b, dir, files)
	})
}

// TestDeletedObjects commits a token again after a consumer has deleted the objects.
func TestDeletedObjects(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x, dir := newTrial(t, b), t.TempDir()
		s := x.start()
		token := x.persist(x.open(s), versions(t, dir, 1)...)
		x.commit(s, token)
		c := library(t, b.Store)
		for _, key := range []string{"large", "small"} {
			if err := c.RemoveObject(t.Context(), b.Name, key, minio.RemoveObjectOptions{}); err != nil {
				t.Fatal(err)
			}
		}
		x.commit(x.start(), token)
		wantVisible(t, b, dir, nil)
	})
}

// TestExpiredUpload commits after the store has removed an upload, as a lifecycle rule does.
func TestExpiredUpload(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x, dir := newTrial(t, b), t.TempDir()
		files := versions(t, dir, 1)
		token := x.persist(x.open(x.start()), files...)
		abortUploads(t, b, "large")
		err := x.start().Commit(t.Context(), token)
		want := `1 of 2 files of checkpoint 1 are not in bucket`
		if !operator.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("Commit: got %v, want a permanent error with %q", err, want)
		}
		wantVisible(t, b, dir, files[1:])

		stored := x.with(SkipLost()).collectStored()
		s := x.start()
		x.commit(s, token)
		if !slices.Equal(*stored, []string{"small"}) {
			t.Errorf("%q are reported as stored, want the small file", *stored)
		}
		files = versions(t, dir, 2)
		x.commit(s, x.persist(x.open(s), files...))
		wantVisible(t, b, dir, files)
	})
}

// uploads returns the IDs of the open uploads of a key.
func uploads(t *testing.T, b Bucket, key string) (ids []string) {
	t.Helper()
	found, err := library(t, b.Store).ListMultipartUploads(t.Context(), b.Name, key, "", "", "", 1000)
	if err != nil {
		t.Fatal(err)
	}
	for _, u := range found.Uploads {
		ids = append(ids, u.UploadID)
	}
	return ids
}

func abortUploads(t *testing.T, b Bucket, key string) {
	t.Helper()
	for _, id := range uploads(t, b, key) {
		if err := library(t, b.Store).AbortMultipartUpload(t.Context(), b.Name, key, id); err != nil {
			t.Fatal(err)
		}
	}
}

// TestAbandonedUploads ends an attempt with uploads that no checkpoint has. The next attempt aborts
// them. An attempt that was replaced does not abort the uploads of its successor.
func TestAbandonedUploads(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x, dir := newTrial(t, b), t.TempDir()
		w := x.open(x.start())
		x.persist(w, versions(t, dir, 1)...)
		x.persist(w, versions(t, dir, 2)...)
		if n := len(uploads(t, b, "large")); n != 2 {
			t.Fatalf("the store has %d uploads, want 2", n)
		}

		late := x.start()
		w = x.open(x.start())
		if n := len(uploads(t, b, "large")); n != 0 {
			t.Errorf("the store has %d uploads of earlier attempts", n)
		}
		x.persist(w, versions(t, dir, 3)...)
		x.open(late)
		if n := len(uploads(t, b, "large")); n != 1 {
			t.Errorf("the store has %d uploads of the present attempt, want 1", n)
		}
	})
}

// TestSameKey writes several versions of a file between two checkpoints, and two files with one key.
func TestSameKey(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x, dir := newTrial(t, b), t.TempDir()
		s := x.start()
		first, second := versions(t, dir, 1), versions(t, dir, 2)
		x.commit(s, x.persist(x.open(s), first[0], second[0], first[0], first[1], second[1], first[1]))
		wantVisible(t, b, dir, second)
		if n := len(uploads(t, b, "large")); n != 0 {
			t.Errorf("the store has %d uploads of replaced files", n)
		}
	})
}

// TestLargeFile writes a file with several parts, of which the last is short.
func TestLargeFile(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x, dir := newTrial(t, b), t.TempDir()
		s := x.start()
		f := makeFile(t, dir, "scan", 1, content("scan", 2*minPart+1))
		token := x.persist(x.open(s), f)
		if k, err := parseToken(token); err != nil || len(k.Objects[0].Parts) != 3 {
			t.Fatalf("got token %s and error %v, want 3 parts", token, err)
		}
		x.commit(s, token)
		wantVisible(t, b, dir, []transfer.File{f})
	})
}

// TestManySmallFiles writes more small files than a checkpoint takes.
func TestManySmallFiles(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x, dir := newTrial(t, b), t.TempDir()
		s := x.start()
		var files []transfer.File
		for i := range maxSmall/smallFile + 20 {
			path := fmt.Sprint("file ", i)
			files = append(files, makeFile(t, dir, path, 1, content(path, smallFile)))
		}
		token := x.persist(x.open(s), files...)
		if len(token) > 2*maxSmall {
			t.Errorf("the token has %d bytes", len(token))
		}
		x.commit(s, token)
		wantVisible(t, b, dir, files)
	})
}

// TestBuffers has a share of memory that takes two small files.
func TestBuffers(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x, dir := newTrial(t, b), t.TempDir()
		least, _ := new(sink).Buffers(1)
		x.buffers = least + 2*smallCopies*smallFile
		s := x.start()
		var files []transfer.File
		for _, path := range []string{"a", "b", "c", "d"} {
			files = append(files, makeFile(t, dir, path, 1, content(path, smallFile)))
		}
		token := x.persist(x.open(s), files...)
		if len(token)/smallFile != 2 {
			t.Errorf("the token has %d bytes, want two files", len(token))
		}
		x.commit(s, token)
		wantVisible(t, b, dir, files)
	})
}

// TestPartSize compares the sizes of parts with the limits of S3.
func TestPartSize(t *testing.T) {
	t.Parallel()
	for _, size := range []int64{1, minPart, minPart + 1, maxParts * minPart, maxParts*minPart + 1, 1 << 40, 5 << 40} {
		part := partSize(size)
		parts := int64(math.Ceil(float64(size) / float64(part)))
		if part < 5<<20 || part > 5<<30 || parts > 10_000 {
			t.Errorf("a file of %d bytes has %d parts of %d bytes", size, parts, part)
		}
	}
}
