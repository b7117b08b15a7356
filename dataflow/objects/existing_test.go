package objects

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// putOthers writes the contents of files as another program does.
func putOthers(t *testing.T, b Bucket, files []transfer.File) {
	t.Helper()
	for _, f := range files {
		_, err := library(t, b.Store).FPutObject(t.Context(), b.Name, f.Path, f.Location, minio.PutObjectOptions{})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// wantContents compares the contents of objects with those of files.
func wantContents(t *testing.T, b Bucket, files []transfer.File) {
	t.Helper()
	for _, f := range files {
		body, _, _, err := library(t, b.Store).GetObject(t.Context(), b.Name, f.Path, minio.GetObjectOptions{})
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(body)
		_ = body.Close()
		if want, _ := os.ReadFile(f.Location); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s has not the content of version %d: %v", f.Path, f.Version, err)
		}
	}
}

func TestKeepOthers(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x, dir := newTrial(t, b).with(KeepOthers()), t.TempDir()
		stored := x.collectStored()
		var others []transfer.File // with the sizes of the first versions
		for _, f := range versions(t, dir, 1) {
			others = append(others, makeFile(t, dir, f.Path, 0, content("other", int(f.Size))))
		}
		putOthers(t, b, others)

		s := x.start()
		x.commit(s, x.persist(x.open(s), versions(t, dir, 1)...))
		wantContents(t, b, others)
		if len(x.refused) != 2 || len(*stored) > 0 || len(uploads(t, b, "large")) > 0 {
			t.Errorf("%v are refused and %q are stored, want both refused and no upload left", x.refused, *stored)
		}

		x.stops = true
		s, second := x.start(), versions(t, dir, 2)
		token := x.persist(x.open(s), second...)
		err := s.Commit(t.Context(), token)
		if !strings.Contains(fmt.Sprint(err), "without the option objects.KeepOthers") {
			t.Errorf("Commit: got %v, want the remedy", err)
		}
		wantContents(t, b, others)
		x.options.keepsOthers = false
		x.commit(x.start(), token)
		wantVisible(t, b, dir, second)
	})
}

// TestSameContentIsAdopted finds its files in the bucket, and later replaces them.
func TestSameContentIsAdopted(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		dir := t.TempDir()
		putOthers(t, b, versions(t, dir, 1))
		for i, state := range []string{"first", "second"} {
			x := newTrial(t, b).with(KeepOthers())
			x.state, x.stops = state, true
			s := x.start()
			w := x.open(s)
			for version := uint64(i + 1); version <= uint64(i+2); version++ {
				x.commit(s, x.persist(w, versions(t, dir, version)...))
				wantVisible(t, b, dir, versions(t, dir, version))
			}
		}
	})
}

// TestFileBecomesDirectory writes a file below the name of an object.
func TestFileBecomesDirectory(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		x, dir := newTrial(t, b).with(KeepOthers()), t.TempDir()
		s := x.start()
		w := x.open(s)
		for _, path := range []string{"lab/run", "lab/run/a"} {
			x.commit(s, x.persist(w, makeFile(t, dir, path, 1, []byte("text"))))
		}
		log := x.log.String()
		if !strings.Contains(log, "key=lab/run\n") || strings.Contains(log, "key=lab\n") {
			t.Errorf("the log has %q, want only the object", log)
		}
	})
}
