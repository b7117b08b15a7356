// Package blobtest tests implementations of [blob.Store], and has one in memory for tests of its callers.
package blobtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Conformance checks that an empty store keeps the contract of [blob.Store]. It leaves the store empty.
func Conformance(t *testing.T, store blob.Store) {
	t.Helper()
	for _, c := range []struct {
		name  string
		check func(*trial)
	}{
		{"ranges", ranges}, {"missing", missing}, {"prefixes", prefixes}, {"names", names},
		{"broken body", brokenBody}, {"context", endedContext}, {"concurrent", concurrent},
	} {
		t.Run(c.name, func(t *testing.T) {
			x := &trial{t, store, map[string][]byte{}}
			x.list("")
			c.check(x)
			x.list("")
			x.delete(slices.Collect(maps.Keys(x.want))...)
			x.list("")
		})
	}
}

// A trial compares a store with a map.
type trial struct {
	*testing.T
	store blob.Store
	want  map[string][]byte
}

func noise(seed byte, size int) []byte {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(content) // never fails
	return content
}

func (x *trial) put(name string, content []byte) {
	x.Helper()
	body := bytes.NewReader(append(slices.Clip(content), "beyond the size"...))
	if err := x.store.Put(x.Context(), name, body, int64(len(content))); err != nil {
		x.Fatalf("Put(%q): %v", name, err)
	}
	x.want[name] = content
}

func (x *trial) delete(names ...string) {
	x.Helper()
	if err := x.store.Delete(x.Context(), names); err != nil {
		x.Fatalf("Delete(%q): %v", names, err)
	}
	for _, name := range names {
		delete(x.want, name)
	}
}

func (x *trial) read(name string, offset, n int64) ([]byte, error) {
	r, err := x.store.Get(x.Context(), name, offset, n)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

func (x *trial) get(name string, offset, n int64) {
	x.Helper()
	got, err := x.read(name, offset, n)
	want, exists := x.want[name]
	want = want[min(offset, int64(len(want))):]
	if n >= 0 && n < int64(len(want)) {
		want = want[:n]
	}
	switch {
	case !exists && !errors.Is(err, fs.ErrNotExist):
		x.Errorf("Get(%q, %d, %d) of a missing object: %v, want fs.ErrNotExist", name, offset, n, err)
	case exists && (err != nil || !bytes.Equal(got, want)):
		x.Errorf("Get(%q, %d, %d): %d bytes and the error %v, want %d others", name, offset, n, len(got), err,
			len(want))
	}
}

func (x *trial) list(prefix string) {
	x.Helper()
	var got, want []string
	for o, err := range x.store.List(x.Context(), prefix) {
		if err != nil {
			x.Fatalf("List(%q): %v", prefix, err)
		}
		got = append(got, fmt.Sprint(o.Name, ": ", o.Size))
	}
	for name, content := range x.want {
		if strings.HasPrefix(name, prefix) {
			want = append(want, fmt.Sprint(name, ": ", len(content)))
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		x.Errorf("List(%q) = %q, want %q", prefix, got, want)
	}
}

func ranges(x *trial) {
	for i, size := range []int64{1<<20 + 3, 0, 1, 1000} { // each replaces the last
		x.put("ranges/object", noise(byte(i), int(size)))
		for _, r := range [][2]int64{
			{0, -1}, {0, 0}, {0, 1}, {0, size}, {0, size + 9}, {1, -1}, {size / 2, size / 4}, {size / 2, size},
			{size, -1}, {size, 1}, {size + 9, 1},
		} {
			x.get("ranges/object", r[0], r[1])
		}
	}
}

func missing(x *trial) {
	x.put("missing/a", []byte("a"))
	x.put("missing/b", []byte("b"))
	x.delete()
	x.delete("missing/never")
	x.delete("missing/never", "missing/a", "nowhere/never")
	for _, name := range []string{"missing/a", "missing/b", "missing/never", "nowhere/never"} {
		x.get(name, 0, -1)
		x.get(name, 0, 0)
		x.get(name, 5, 5)
	}
}

func prefixes(x *trial) {
	for i, name := range []string{"p", "pa/1", "pa/10", "pa/2/x", "pa-b/1", "pab/1", "q/pa/1"} {
		x.put(name, noise(0, i))
	}
	for _, prefix := range []string{"p", "pa", "pa/", "pa/1", "pa/2", "pa/2/", "pa/3", "none/", "q/p"} {
		x.list(prefix)
	}
	for range x.store.List(x.Context(), "") {
		break // a store that yields again panics
	}
}

func names(x *trial) {
	for _, name := range []string{"a b", "a+b", "a%20b", "a%", "a&b=c", "a#b", "größe/日本", "a'b;c,d@e~"} {
		x.put("names/"+name, []byte(name))
	}
	for name := range x.want {
		x.get(name, 0, -1)
		x.list(name)
	}
	for _, name := range []string{"", "/a", "a/", "a//b", "../a", "a/./b", ".a", "a\xff"} {
		_, getErr := x.read(name, 0, -1)
		for _, err := range []error{
			x.store.Put(x.Context(), name, strings.NewReader("a"), 1), getErr,
			x.store.Delete(x.Context(), []string{name}),
		} {
			if !operator.IsPermanent(err) {
				x.Errorf("the name %q gives the error %v, want a permanent one", name, err)
			}
		}
	}
}

// A bodyFunc is a body of zeros that calls a function before each read.
type bodyFunc func(end int64) error

func (f bodyFunc) ReadAt(p []byte, offset int64) (int, error) {
	if err := f(offset + int64(len(p))); err != nil {
		return 0, err
	}
	clear(p)
	return len(p), nil
}

func brokenBody(x *trial) {
	const size = 1 << 20
	x.put("broken/old", []byte("old"))
	failing := bodyFunc(func(end int64) error {
		if end > size/2 {
			return errors.New("bad sector")
		}
		return nil
	})
	for _, body := range []io.ReaderAt{failing, bytes.NewReader(make([]byte, size-1))} {
		for _, name := range []string{"broken/old", "broken/new"} {
			if err := x.store.Put(x.Context(), name, body, size); err == nil {
				x.Errorf("Put(%q) of a body that ends early: no error", name)
			}
			x.get(name, 0, -1)
		}
	}
}

func endedContext(x *trial) {
	x.put("context/a", noise(0, 1<<20))
	ctx, cancel := context.WithCancel(x.Context())
	defer cancel()
	r, err := x.store.Get(ctx, "context/a", 0, -1)
	if err != nil {
		x.Fatal(err)
	}
	defer r.Close()
	cancel()

	errs := map[string]error{"List": nil}
	_, errs["Read"] = io.ReadAll(r)
	_, errs["Get"] = x.store.Get(ctx, "context/a", 0, -1)
	errs["Put"] = x.store.Put(ctx, "context/b", strings.NewReader("b"), 1)
	errs["Delete"] = x.store.Delete(ctx, []string{"context/a"})
	for _, err := range x.store.List(ctx, "") {
		errs["List"] = err
	}
	for op, err := range errs {
		if !errors.Is(err, context.Canceled) || operator.IsPermanent(err) {
			x.Errorf("%s after the end of the context: %v, want context.Canceled", op, err)
		}
	}
}

// concurrent checks what fencing needs: each writer that lists after its Put sees all whose Put had returned before.
func concurrent(x *trial) {
	var mu sync.Mutex
	var writers sync.WaitGroup
	for i := range 16 {
		writers.Go(func() {
			name := fmt.Sprint("owners/", i)
			if err := x.store.Put(x.Context(), name, strings.NewReader(""), 0); err != nil {
				x.Error(err)
				return
			}
			mu.Lock()
			x.want[name] = nil
			unseen := maps.Clone(x.want)
			mu.Unlock()

			for o, err := range x.store.List(x.Context(), "owners/") {
				delete(unseen, o.Name)
				if err != nil {
					x.Error(err)
				}
			}
			if len(unseen) > 0 {
				x.Errorf("a List after their Put lacks %q", slices.Sorted(maps.Keys(unseen)))
			}
		})
	}
	writers.Wait()
}
