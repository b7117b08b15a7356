package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A listing is the store of the objects that a source reads.
type listing struct {
	bucket      Bucket
	prefix      string
	pattern     string        // of names; empty for all
	maxAge      time.Duration // 0 for none
	dating      *dating       // nil without ByDate
	ignoresLogs bool          // of tables

	session  atomic.Pointer[session]  // of the current attempt
	progress atomic.Pointer[progress] // likewise
}

var _ interface {
	operator.ResourceReader
	operator.Starter
} = (*listing)(nil)

func (l *listing) String() string { return fmt.Sprintf("%q in %v", l.prefix, l.bucket) }

func (l *listing) Start(ctx context.Context, site operator.Site) error {
	s, err := startSession(ctx, site, options{bucket: l.bucket})
	if err == nil {
		l.session.Store(s)
	}
	return err
}

// below returns a key without the prefix, or false if the prefix is neither the key nor a directory of it.
func (l *listing) below(key string) (string, bool) {
	if key == l.prefix || l.prefix == "" {
		return key[len(l.prefix):], true
	}
	return strings.CutPrefix(key, strings.TrimSuffix(l.prefix, "/")+"/")
}

func (l *listing) Covers(name string) bool {
	key, inBucket := strings.CutPrefix(name, objectName(l.bucket, ""))
	rest, ok := l.below(key)
	return inBucket && ok && !container.IsHidden(rest)
}

// Reads reports whether the listing would have the objects of a sink.
func (l *listing) Reads(resource string) bool {
	name, inStore := strings.CutPrefix(resource, l.bucket.Store.Endpoint+" ")
	matches, _ := path.Match(l.pattern, path.Base(name))
	return inStore && l.Covers(name) && (matches || l.pattern == "")
}

func (l *listing) fileOf(o entry) container.File {
	return container.File{Name: objectName(l.bucket, o.Key), Version: o.ETag, Size: o.Size}
}

// wants reports whether the options choose an object, and no earlier use of [ByDate] has dealt with it.
func (l *listing) wants(o entry, p *progress, now time.Time) bool {
	matches, _ := path.Match(l.pattern, path.Base(o.Key))
	return !strings.HasSuffix(o.Key, "/") && l.Covers(objectName(l.bucket, o.Key)) && (matches || l.pattern == "") &&
		(l.maxAge == 0 || o.LastModified.After(now.Add(-l.maxAge))) &&
		!slices.ContainsFunc(p.others, func(c *calendar) bool { return c.hasSeen(o) })
}

func (l *listing) List(ctx context.Context) (container.Listing, error) {
	p := cmp.Or(l.progress.Load(), &progress{}) // a check lists without an attempt
	if p.err != nil {
		return container.Listing{}, p.err
	} else if l.dating != nil {
		return l.listRecent(ctx, p)
	}
	found, now := container.Listing{IsChosen: l.pattern != ""}, time.Now()
	err := l.session.Load().list(ctx, l.prefix, func(o entry) bool {
		if f := l.fileOf(o); l.wants(o, p, now) {
			found.Files = append(found.Files, f)
		} else if rest, ok := l.below(o.Key); ok {
			found.AddLog(f, len(f.Name)-len(rest))
		}
		return true
	})
	found.Files = inOrder(found.Files)
	for dir, files := range found.Logs {
		found.Logs[dir] = inOrder(files)
	}
	return found, err
}

// inOrder sorts files by name, which directory buckets do not, and drops those that a listing has repeated.
func inOrder(files []container.File) []container.File {
	slices.SortFunc(files, func(a, b container.File) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(files, func(a, b container.File) bool { return a.Name == b.Name })
}

func (l *listing) Open(f container.File) (container.Input, error) {
	key := strings.TrimPrefix(f.Name, objectName(l.bucket, ""))
	return &objectInput{session: l.session.Load(), File: f, key: key}, nil
}

// blockBytes is the size of a request for text. No request stays open between reads, because a flow may pause for long.
const blockBytes = 1 << 20

// An objectInput reads one version of an object by ranges.
type objectInput struct {
	container.File
	session *session
	key     string

	block   []byte // the latest range that was read ahead
	blockAt int64
	next    int64 // behind the latest read
}

// ReadAt reads ahead if reads follow each other, or if the object is small.
func (in *objectInput) ReadAt(ctx context.Context, b []byte, at int64) error {
	follows, isSmall := at == in.next, in.Size <= blockBytes
	in.next = at + int64(len(b))
	for len(b) > 0 {
		if at >= in.blockAt && at < in.blockAt+int64(len(in.block)) {
			n := copy(b, in.block[at-in.blockAt:])
			b, at, follows = b[n:], at+int64(n), true
			continue
		}
		if !follows && !isSmall || len(b) >= blockBytes {
			return in.get(ctx, b, at)
		}
		in.blockAt = at
		if isSmall {
			in.blockAt = 0
		}
		if in.block == nil {
			in.block = make([]byte, min(in.Size, blockBytes))
		}
		in.block = in.block[:min(in.Size-in.blockAt, blockBytes)]
		if err := in.get(ctx, in.block, in.blockAt); err != nil {
			in.block = nil
			return err
		}
	}
	return nil
}

// errReplaced does not say which, because SeaweedFS gives the same answer for both.
var errReplaced = container.Unreadable{Err: errors.New("the object was replaced or deleted after it was listed")}

// get reads a range. If a body ends early, it asks for the rest.
func (in *objectInput) get(ctx context.Context, b []byte, at int64) error {
	s, version := in.session, entry{Key: in.key, ETag: in.Version, Size: in.Size}
	if in.Version == "" {
		return operator.Permanent(fmt.Errorf("read %q: the store lists it without an ETag; use another", in.Name))
	}
	err := s.do(ctx, func() error {
		body, err := s.client.get(ctx, s.bucket.Name, version, at, int64(len(b)))
		if err == errOtherVersion {
			if isListed, listErr := s.client.isListed(ctx, s.bucket.Name, in.key, in.Version); !isListed {
				return cmp.Or[error](listErr, errReplaced)
			}
		}
		if err != nil {
			return err
		}
		defer body.Close()
		n, err := io.ReadFull(body, b)
		b, at = b[n:], at+int64(n)
		return err
	})
	switch code := codeOf(err); {
	case errors.Is(err, errReplaced), code == noSuchKey:
		return errReplaced
	case code == archived:
		return container.Unreadable{Err: errors.New("the object is archived; restore it")}
	}
	return s.explain(fmt.Sprintf("read %q in", in.key), err)
}

func (in *objectInput) Close() error { return nil }
