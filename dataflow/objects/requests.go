package objects

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
)

// This file has the requests of sources and sinks of records. Each is repeated while the store is away.

// list calls a function with the objects below a prefix, in any order, until it returns false.
func (s *session) list(ctx context.Context, prefix string, each func(entry) bool) error {
	return s.explain(fmt.Sprintf("list %q in", prefix), s.client.list(ctx, s.bucket.Name, prefix, s.do, each))
}

// put stores an object with one request, which makes it visible.
func (s *session) put(ctx context.Context, bucket, key string, content *io.SectionReader) error {
	sum := md5.New()
	if err := container.Copy(sum, content); err != nil {
		return err
	}
	body := payload{content: content, size: content.Size(), md5: sum.Sum(nil)}
	err := s.do(ctx, func() error { return s.client.put(ctx, bucket, key, body, nil) })
	return s.explain(fmt.Sprintf("write %q to", key), err)
}

// putAll stores objects by key.
func (s *session) putAll(ctx context.Context, contents map[string]*io.SectionReader) error {
	keys := slices.Collect(maps.Keys(contents))
	return forEach(ctx, len(keys), func(ctx context.Context, i int) error {
		return s.put(ctx, s.bucket.Name, keys[i], contents[keys[i]])
	})
}

// remove deletes objects, which need not exist.
func (s *session) remove(ctx context.Context, bucket string, keys []string) error {
	var left []string
	for some := range slices.Chunk(keys, maxDeletes) {
		// Stores that lack this request answer in many ways, so no error counts.
		if len(some) == 1 || s.client.deleteAll(ctx, bucket, some) != nil {
			left = append(left, some...)
		}
	}
	return forEach(ctx, len(left), func(ctx context.Context, i int) error {
		err := s.do(ctx, func() error { return s.client.deleteOne(ctx, bucket, left[i]) })
		return s.explain(fmt.Sprintf("delete %q in", left[i]), err)
	})
}

// download copies objects to a spool. It returns errLost if one is missing.
func (s *session) download(
	ctx context.Context, bucket string, keys []string, to *container.Spool,
) ([]*io.SectionReader, error) {
	contents := make([]*io.SectionReader, len(keys))
	var mu sync.Mutex // guards the spool
	get := func(ctx context.Context, i int) error {
		body, err := s.client.get(ctx, bucket, entry{Key: keys[i]}, 0, maxPut) // the answer to a range has the size
		if err != nil {
			return err
		}
		defer body.Close()
		if body.size < 0 {
			return errLength
		}
		mu.Lock()
		content, space, err := to.Reserve(body.size)
		mu.Unlock()
		contents[i] = content
		if err == nil {
			_, err = io.CopyN(io.NewOffsetWriter(space, 0), body, body.size)
		}
		if local, ok := errors.AsType[*os.PathError](err); ok {
			return errors.New(local.Error()) // its cause would pass for an error of the network
		}
		return err
	}
	return contents, forEach(ctx, len(keys), func(ctx context.Context, i int) error {
		err := s.do(ctx, func() error { return get(ctx, i) })
		if codeOf(err) == noSuchKey {
			return errLost
		}
		return s.explain(fmt.Sprintf("read %q in", keys[i]), err)
	})
}

// awaitStore returns when the store answers, whatever it says.
func (s *session) awaitStore(ctx context.Context) error {
	_ = s.do(ctx, func() error { return s.client.ping(ctx, s.bucket.Name) })
	return ctx.Err()
}

// createScratch creates a file in the directory of the step.
func (s *session) createScratch() (*os.File, error) {
	dir, err := s.site.Dir()
	if err != nil {
		return nil, err
	}
	return os.CreateTemp(dir, fmt.Sprintf("scratch-%d-", s.site.Generation))
}

// removeOldScratch removes the scratch files of earlier attempts.
func (s *session) removeOldScratch() error {
	dir, err := s.site.Dir()
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		var generation uint64
		if _, err := fmt.Sscanf(e.Name(), "scratch-%d-", &generation); err == nil && generation < s.site.Generation {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
	return err
}

// newSpool returns a spool in the directory of the step.
func (s *session) newSpool(f *container.Format, limit int) *container.Spool {
	return container.NewSpool(f, limit, s.createScratch)
}
