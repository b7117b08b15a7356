package objects

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

var textLines = format.Lines(format.Text(), ".txt")

// putObjects stores objects by key.
func putObjects(t testing.TB, b Bucket, contents map[string]string) {
	t.Helper()
	c := library(t, b.Store)
	var keys []string
	for key := range contents {
		keys = append(keys, key)
	}
	err := forEach(t.Context(), len(keys), func(ctx context.Context, i int) error {
		content := contents[keys[i]]
		_, err := c.PutObject(ctx, b.Name, keys[i], strings.NewReader(content), int64(len(content)), "", "",
			minio.PutObjectOptions{DisableContentSha256: true})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// numbered returns lines with numbers and some bytes each.
func numbered(n, size int) (lines []string, text string) {
	for i := range n {
		lines = append(lines, fmt.Sprintf("%0*d", size-1, i))
	}
	return lines, strings.Join(lines, "\n") + "\n"
}

func sourceOf(t *testing.T, b Bucket, prefix string, opts ...dataflow.ReadOption[string]) dataflow.Source[string] {
	return dataflowtest.SourceOf[string](t, func(g *dataflow.Graph) { Read(g, "in", b.At(prefix), textLines, opts...) })
}

// started starts a source, and returns its splits.
func started(t *testing.T, s dataflow.Source[string]) []operator.Split {
	t.Helper()
	starter, _ := operator.As[operator.Starter](s)
	if err := starter.Start(t.Context(), newTrial(t, Bucket{}).site()); err != nil {
		t.Fatal(err)
	}
	splits, err := s.Splits(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return splits
}

// readSplit reads a split to its end or its first error. It calls a function after the first batch.
func readSplit(
	t *testing.T, s dataflow.Source[string], split operator.Split, meanwhile func(),
) (lines []string, err error) {
	r, err := s.Open(t.Context(), split, nil)
	for pool := operator.NewPool[string](); err == nil; meanwhile = func() {} {
		b := pool.Get()
		_, err = dataflowtest.Fetch(t.Context(), r, b)
		lines = append(lines, b.Values...)
		meanwhile()
	}
	if err == io.EOF {
		err = r.Close()
	}
	return lines, err
}

func TestSourceConforms(t *testing.T) {
	onStores(t, func(t *testing.T, b Bucket) {
		_, text := numbered(20, 10)
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		if _, err := io.WriteString(z, strings.ReplaceAll(text, "0", "o")); errors.Join(err, z.Close()) != nil {
			t.Fatal(err)
		}
		putObjects(t, b, map[string]string{"in/a": text, "in/b.gz": packed.String(), "in/c": "no end"})
		dataflowtest.TestSource(t, func() dataflow.Source[string] { return sourceOf(t, b, "in") })

		// Each new key sorts before the old ones, and several have the same second.
		next := 1000
		dataflowtest.TestGrowing(t, func(t *testing.T) dataflowtest.Input[string] {
			return dataflowtest.Input[string]{
				Source: func() dataflow.Source[string] {
					return sourceOf(t, b, "new", Follow[string](time.Millisecond))
				},
				Add: func(lines []string) error {
					next--
					putObjects(t, b, map[string]string{fmt.Sprint("new/", next): strings.Join(lines, "\n")})
					return nil
				},
			}
		}, func(i int) string { return fmt.Sprint(i) })
	})
}

func TestListing(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		odd := []string{"in/100% a+b", "in/_p=1/x", "in/a%2Fb", "in/ä &<?#"}
		contents := map[string]string{"in/folder/": "", "in/empty": ""}
		for _, key := range append(odd, "in/_SUCCESS", "in/_temporary/0/a", "in/.a.crc", "in/d_$folder$", "in2/a") {
			contents[key] = key
		}
		for i := range 1010 {
			contents[fmt.Sprintf("many/%04d.%d", i, i%2)] = "x"
		}
		putObjects(t, b, contents)

		s := sourceOf(t, b, "in")
		var got []string
		for _, split := range started(t, s) {
			lines, err := readSplit(t, s, split, func() {})
			got = append(got, lines...)
			if err != nil {
				t.Error(err)
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, odd) {
			t.Errorf("got %q, want %q", got, odd)
		}
		started(t, sourceOf(t, b, "in/empty"))
		for want, s := range map[int]dataflow.Source[string]{
			1010: sourceOf(t, b, "many/", MaxAge[string](time.Hour)),
			505:  sourceOf(t, b, "", Match[string]("*.1")),
			1:    sourceOf(t, b, "many/0007.1"),
			0:    sourceOf(t, b, "in", Follow[string](time.Second), MaxAge[string](time.Nanosecond)),
		} {
			if splits := started(t, s); len(splits) != want {
				t.Errorf("got %d splits, want %d", len(splits), want)
			}
		}
	})
}

// TestPageIsNoListing has a proxy that answers with a web page. A source that took it for an empty listing would forget
// its objects, and read them again.
func TestPageIsNoListing(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		putObjects(t, b, map[string]string{"a": "a"})
		var hasFailed atomic.Bool
		near := behindGateway(t, b, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if r.URL.Query().Has("list-type") && !hasFailed.Swap(true) {
				_, _ = io.WriteString(w, "<!DOCTYPE html><html><body>Back soon</body></html>")
				return
			}
			store.ServeHTTP(w, r)
		})
		if splits := started(t, sourceOf(t, near, "", Follow[string](time.Second))); len(splits) != 1 {
			t.Errorf("got %d splits, want 1", len(splits))
		}
	})
}

func TestDeltaTable(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		s := sourceOf(t, b, "t", Follow[string](time.Nanosecond))
		started(t, s)
		putObjects(t, b, map[string]string{"t/a.txt": "a", "t/_delta_log/0.json": "{}"})
		_, err := s.Splits(t.Context())
		wantRemedy(t, err, "objects.AllFiles")
		for _, option := range []dataflow.ReadOption[string]{AllFiles[string](), Match[string]("*.txt")} {
			if splits := started(t, sourceOf(t, b, "t", option)); len(splits) != 1 {
				t.Errorf("got %d splits, want 1", len(splits))
			}
		}
	})
}

// TestSparkLog follows a job that writes each file before it commits it.
func TestSparkLog(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		s := sourceOf(t, b, "t", Follow[string](time.Nanosecond), Match[string]("*.txt"))
		started(t, s)
		batch := func(name string) string { return "v1\n" + `{"path":"s3a://b/t/` + name + `","action":"add"}` }
		for want, added := range []map[string]string{
			{"t/_spark_metadata/0": "v1", "t/failed.txt": "a", "t/k=1/a.txt": "a"},
			{"t/_spark_metadata/1": batch("k=1/a.txt"), "t/b.txt": "b"},
			{"t/_spark_metadata/2": batch("b.txt")},
		} {
			putObjects(t, b, added)
			if splits, err := s.Splits(t.Context()); len(splits) != want || err != nil {
				t.Errorf("got %d splits and the error %v, want %d", len(splits), err, want)
			}
		}
	})
}

// TestSlowUpload completes an upload after a later object was listed. Its ETag is not a hash of its content.
func TestSlowUpload(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		c, ctx := library(t, b.Store), t.Context()
		upload, err := c.NewMultipartUpload(ctx, b.Name, "slow", minio.PutObjectOptions{})
		if err != nil {
			t.Fatal(err)
		}
		putObjects(t, b, map[string]string{"quick": "quick"})
		s := sourceOf(t, b, "", Follow[string](time.Nanosecond))
		started(t, s)
		part, partErr := c.PutObjectPart(ctx, b.Name, "slow", upload, 1, strings.NewReader("slow"), 4,
			minio.PutObjectPartOptions{})
		_, err = c.CompleteMultipartUpload(ctx, b.Name, "slow", upload,
			[]minio.CompletePart{{PartNumber: 1, ETag: part.ETag}}, minio.PutObjectOptions{})
		splits, listErr := s.Splits(ctx)
		if err = errors.Join(partErr, err, listErr); err != nil || len(splits) != 2 {
			t.Fatalf("got %d splits and the error %v", len(splits), err)
		}
		if lines, err := readSplit(t, s, splits[1], func() {}); err != nil || !slices.Equal(lines, []string{"slow"}) {
			t.Errorf("got %q, %v", lines, err)
		}
	})
}

// TestForgetting deletes two objects, of which a checkpoint has one as read.
func TestForgetting(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		putObjects(t, b, map[string]string{"a": "a", "b": "b", "c": "c"})
		s, ctx := sourceOf(t, b, "", Follow[string](time.Nanosecond)), t.Context()
		splits := started(t, s)
		committer, _ := operator.As[operator.Committer](s)
		pruner, _ := operator.As[operator.Pruner](s)
		err := committer.Committed(ctx, 1, []operator.Committed{
			{Split: splits[0], Done: true}, {Split: splits[1]}, {Split: splits[2], Done: true},
		})
		for _, key := range []string{"a", "b"} {
			err = errors.Join(err, library(t, b.Store).RemoveObject(ctx, b.Name, key, minio.RemoveObjectOptions{}))
		}
		var forgotten []string
		for range 5 {
			listed, listErr := s.Splits(ctx)
			forgotten, err = append(forgotten, pruner.Forgotten()...), errors.Join(err, listErr)
			for _, split := range listed {
				err = errors.Join(err, committer.Committed(ctx, 2, []operator.Committed{{Split: split, Done: true}}))
			}
		}
		if err != nil || !slices.Equal(forgotten, []string{splits[0].ID}) {
			t.Errorf("got %q, %v, want only %q", forgotten, err, splits[0].ID)
		}
	})
}

func TestObjectChangesWhileRead(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		want, text := numbered(3000, 500)
		for cause, change := range map[string]func(){
			"replaced": func() { putObjects(t, b, map[string]string{"a": strings.ReplaceAll(text, "0", "o")}) },
			"deleted": func() {
				_ = library(t, b.Store).RemoveObject(t.Context(), b.Name, "a", minio.RemoveObjectOptions{})
			},
		} {
			putObjects(t, b, map[string]string{"a": text})
			s, skipping := sourceOf(t, b, ""), sourceOf(t, b, "", SkipUnreadable[string]())
			split := started(t, skipping)[0]
			check := func(s dataflow.Source[string]) error {
				c, _ := operator.As[operator.Checker](s)
				return c.Check(t.Context(), operator.Trial{Positions: []operator.Committed{{Split: split}}})
			}
			before := check(s)
			got, err := readSplit(t, s, started(t, s)[0], change)
			const message = `/a": the object was replaced or deleted after it was listed. To go on`
			wantRemedy(t, check(s), message)
			if after := check(skipping); before != nil || after != nil {
				t.Errorf("%s: the check returns %v before, and %v with the remedy", cause, before, after)
			}
			if !operator.IsPermanent(err) || !strings.Contains(err.Error(), message) ||
				!slices.Equal(got, want[:len(got)]) {
				t.Errorf("%s: got %d lines and the error %v, want old lines and %s", cause, len(got), err, message)
			}
			if got, err := readSplit(t, skipping, split, func() {}); err != nil || len(got) > 0 {
				t.Errorf("with the remedy: got %d lines and the error %v", len(got), err)
			}
		}
	})
}

// TestBodyEndsEarly cuts off each body after some bytes. All requests must have a range and a condition.
func TestBodyEndsEarly(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, b Bucket) {
		want, text := numbered(3000, 500)
		putObjects(t, b, map[string]string{"a": text})
		var sent atomic.Int64
		near := behindGateway(t, b, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if !strings.HasSuffix(r.URL.Path, "/a") {
				store.ServeHTTP(w, r)
				return
			}
			if r.Header.Get("If-Match") == "" || r.Header.Get("Range") == "" {
				t.Errorf("a request has only the headers %v", r.Header)
			}
			whole := httptest.NewRecorder()
			store.ServeHTTP(whole, r)
			for name, values := range whole.Header() {
				w.Header()[name] = values
			}
			w.WriteHeader(whole.Code)
			body := whole.Body.Next(600_000)
			sent.Add(int64(len(body)))
			_, _ = w.Write(body) // the server closes the connection if it is short
		})
		s := sourceOf(t, near, "")
		got, err := readSplit(t, s, started(t, s)[0], func() {})
		if err != nil || !slices.Equal(got, want) || sent.Load() != int64(len(text)) {
			t.Errorf("got %d lines from %d bytes and the error %v, want %d from %d", len(got), sent.Load(), err,
				len(want), len(text))
		}
	})
}
