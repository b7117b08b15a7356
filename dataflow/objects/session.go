package objects

import (
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A session is the connection to a store during one attempt. Writers and commits share it.
type session struct {
	ctx             context.Context // of the attempt
	site            operator.Site
	bucket          Bucket
	client          *client
	outage          *remote.Outage
	troubles        trouble.Set
	smallLimit      int64 // of smallBytes
	ledger          *ledger
	abortOldUploads func() // aborts the uploads of earlier attempts; only its first call has an effect

	refuse func(file any, err error) error // decides on a file that the store refuses

	fileSlots chan struct{} // has an element for each file that is being uploaded
	partSlots chan struct{} // has an element for each part that is being sent

	mu         sync.Mutex
	smallBytes int64 // bytes of small files that writers have collected

	commits   int           // number of commits in progress
	committed chan struct{} // is closed when no commit is in progress any more
}

// startSession connects to the store and checks that the bucket exists.
func startSession(ctx context.Context, site operator.Site, o options) (*session, error) {
	b := o.bucket.Store.withDefaults(os.Getenv).Bucket(o.bucket.Name)
	client, err := b.Store.connect(os.Getenv, cmp.Or(o.stall, stallTime), false)
	if err == nil && s3utils.CheckValidBucketName(b.Name) != nil {
		err = fmt.Errorf("%q is not the name of a bucket; correct it", b.Name)
	}
	if err != nil {
		return nil, refuseStart(err)
	}
	context.AfterFunc(ctx, client.http.CloseIdleConnections)
	s := &session{
		ctx: ctx, site: site, bucket: b, client: client, outage: remote.NewOutageFor(site.WaitFor),
		smallLimit: maxSmall,
		fileSlots:  make(chan struct{}, maxRequests), partSlots: make(chan struct{}, maxRequests), refuse: site.Refuse,
	}
	if site.Buffers > 0 {
		s.smallLimit = (site.Buffers - requestBytes) / smallCopies
	}
	s.abortOldUploads = sync.OnceFunc(s.abortAbandoned)
	if s.ledger, err = openLedger(site); err != nil {
		return nil, err
	}
	return s, s.checkBucket(ctx)
}

// checkTime is how long the check of the bucket may take at the start of an attempt.
const checkTime = 10 * time.Second

// checkBucket returns an error if the bucket does not exist or the access key is wrong. An access
// key that may only write objects passes.
func (s *session) checkBucket(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	err := s.client.ping(ctx, s.bucket.Name)
	if codeOf(err) == accessDenied && s.client.keys.origin != "" {
		s.client.login.Succeed()
		return nil
	}
	return s.explain("open", err)
}

// explain adds the action, the bucket and a remedy to an error.
func (s *session) explain(action string, err error) error {
	return s.client.explain(action, s.bucket.Name, err)
}

// maxFaults is the number of internal errors of the store after which a request fails. With the pauses
// between them, that takes about a minute.
const maxFaults = 30

// do repeats a request until the store has carried it out or refused it. While the store cannot be
// reached or refuses the login, the status of the step says that it waits.
func (s *session) do(ctx context.Context, request func() error) error {
	faults, isLogged := 0, false
	return s.outage.RetryFor(ctx, request, func(err error) remote.Cause {
		if operator.IsPermanent(err) { // it may wrap an Errno, which would pass for an error of the network
			return remote.Cause{}
		}
		if cause := s.client.loginCause(err); cause.What != "" {
			if !isLogged { // a cause has no details
				s.site.Log.Warn("cannot log in to the store; the request is repeated", "err", err)
				isLogged = true
			}
			return cause
		}
		if !isUnavailable(err) {
			faults++
			if faults > maxFaults || !isFault(err) {
				return remote.Cause{}
			}
		}
		state, advice := describeFault(err)
		return remote.Cause{What: fmt.Sprintf("the store %s, %s", s.bucket.Store.Endpoint, state), Remedy: advice}
	})
}

// describeFault describes a store whose request has failed. One that is down gets the default remedy.
func describeFault(err error) (state, advice string) {
	switch {
	case codeOf(err) != "":
		return "which answers: " + codeOf(err), "check the health, the space and the rate limits of the store"
	case err == errOtherVersion:
		return "which lists another version of an object than it sends", "check for a cache before the store"
	case statusOf(err) != 0:
		return fmt.Sprint("in whose place something else answers: ", statusOf(err)),
			"check the endpoint, and any proxy before the store"
	}
	return "which does not answer", ""
}

// reserve reserves memory for a small file. It returns false if writers have collected too many
// bytes already. It accepts every empty file, because some stores refuse to upload an empty part.
func (s *session) reserve(size int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if size > 0 && s.smallBytes+size > s.smallLimit {
		return false
	}
	s.smallBytes += size
	return true
}

func (s *session) release(size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.smallBytes -= size
}

// beginCommit records that a commit is in progress until end is called.
func (s *session) beginCommit() (end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commits++
	if s.commits == 1 {
		s.committed = make(chan struct{})
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.commits--
		if s.commits == 0 {
			close(s.committed)
		}
	}
}

// waitCommitted waits while a commit is in progress on this host.
func (s *session) waitCommitted(ctx context.Context) error {
	s.mu.Lock()
	committed, running := s.committed, s.commits > 0
	s.mu.Unlock()
	if !running {
		return nil
	}
	select {
	case <-committed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// forEach calls f for the numbers from 0 to n-1, several at the same time. After an error it begins
// no further call, and returns the first error.
func forEach(ctx context.Context, n int, f func(ctx context.Context, i int) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	slots := make(chan struct{}, maxRequests)
	var calls sync.WaitGroup
	for i := 0; i < n && acquire(ctx, slots) == nil && ctx.Err() == nil; i++ {
		calls.Go(func() {
			defer func() { <-slots }()
			if err := f(ctx, i); err != nil {
				stop(err)
			}
		})
	}
	calls.Wait()
	return context.Cause(ctx)
}

// acquire waits for a free slot in a channel that limits concurrency, and takes it. The caller
// frees the slot by receiving from the channel.
func acquire(ctx context.Context, slots chan struct{}) error {
	select {
	case slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// list calls a function with the objects below a prefix, in any order, until it returns false.
func (s *session) list(ctx context.Context, prefix string, each func(entry) bool) error {
	return s.explain(fmt.Sprintf("list %q in", prefix), s.client.list(ctx, s.bucket.Name, prefix, s.do, each))
}

// pages calls a function with the pages of a listing, until it returns false.
func (s *session) pages(ctx context.Context, prefix string, query url.Values, each func(page) bool) error {
	return s.explain(fmt.Sprintf("list %q in", prefix), s.client.pages(ctx, s.bucket.Name, prefix, query, s.do, each))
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
