package objects

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

const (
	// smallFile is the size, in bytes, up to which the content of a file can be in the checkpoint.
	// The commit then stores the file with one request. An upload takes at least three.
	smallFile = 64 << 10
	// maxSmall limits the bytes of small files that the writers of a host collect for a checkpoint.
	// Further small files are uploaded like large ones.
	maxSmall = 8 << 20
)

// A transaction has the files between two checkpoints.
type transaction struct {
	writer     *writer
	origin     origin
	ctx        context.Context // ends with the attempt, or when the transaction is discarded
	discard    context.CancelFunc
	uploadList string
	files      []*upload
	byKey      map[string]int // index in files of the latest file with a key
	smallBytes int64          // bytes of small files, which are reserved in the session
	running    sync.WaitGroup

	mu  sync.Mutex
	err error // first error of an upload
}

// add adds a file to the transaction. It replaces a file with the same key, unless that is a later
// version of the same file.
func (t *transaction) add(ctx context.Context, o object, f transfer.File) error {
	i, exists := t.byKey[o.Key]
	if exists && t.files[i].Path == o.Path && t.files[i].Version > o.Version {
		return nil
	}
	u := &upload{object: o, location: f.Location}
	if err := t.readOrUpload(ctx, u); err != nil {
		return err
	}

	if exists {
		t.files[i].replaced = true
	}
	t.byKey[o.Key] = len(t.files)
	t.files = append(t.files, u)
	return nil
}

// readOrUpload reads a small file into memory, or starts to upload a large one.
func (t *transaction) readOrUpload(ctx context.Context, u *upload) error {
	s := t.writer.session
	if u.Size <= smallFile {
		if s.reserve(u.Size) {
			t.smallBytes += u.Size
			return u.read()
		}
		// This checkpoint has no space for more small files, and an upload takes more requests. So
		// let a commit in progress end first: then the next checkpoint, which has space, comes soon.
		if err := s.waitCommitted(ctx); err != nil {
			return err
		}
	}
	if err := acquire(ctx, s.fileSlots); err != nil {
		return err
	}

	t.running.Go(func() {
		defer func() { <-s.fileSlots }()
		if err := t.upload(u); err != nil {
			t.fail(err)
		}
	})
	return nil
}

// releaseSmall lets other transactions collect small files.
func (t *transaction) releaseSmall() {
	t.writer.session.release(t.smallBytes)
	t.smallBytes = 0
}

// read reads a small file.
func (u *upload) read() (err error) {
	if u.content, err = os.ReadFile(u.location); err != nil {
		return u.readError(err)
	}
	return u.checkContent(int64(len(u.content)), sha256.Sum256(u.content))
}

// checkContent returns an error if the content has another size or hash than the record says. If
// the record has no hash, it sets the hash.
func (u *upload) checkContent(size int64, hash [sha256.Size]byte) error {
	if size != u.Size || len(u.Hash) > 0 && !bytes.Equal(hash[:], u.Hash) {
		return fmt.Errorf("file %q: the content at %s has changed", u.Path, u.location)
	}
	u.Hash = hash[:]
	return nil
}

func (u *upload) readError(err error) error {
	err = fmt.Errorf("file %q: %w", u.Path, err)
	if errors.Is(err, os.ErrNotExist) {
		return operator.Permanent(fmt.Errorf("%w; the sink needs a stream of transfer.Files, and the same "+
			"parallelism, so that it runs where the content is", err))
	}
	return err
}

func (t *transaction) fail(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil {
		t.err = err
	}
}

func (t *transaction) failure() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err
}

// prepared is a transaction that has ended and belongs to a checkpoint.
type prepared struct {
	t          *transaction
	checkpoint uint64
}

// Persist waits for the uploads, and returns the token that completes them. If an upload has
// failed, each call returns its error, so that the flow restarts.
func (p prepared) Persist(ctx context.Context) ([]byte, error) {
	uploaded := make(chan struct{})
	go func() {
		p.t.running.Wait()
		close(uploaded)
	}()
	select {
	case <-uploaded:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	p.t.discard() // releases the context
	if err := p.t.failure(); err != nil {
		return nil, err
	}

	w := p.t.writer
	k := token{origin: p.t.origin, Subtask: w.place.Subtask, Checkpoint: p.checkpoint, Bucket: w.bucket.Name}
	for _, u := range p.t.files {
		switch {
		case u.refused:
		case u.replaced:
			if u.Upload != "" { // otherwise the next attempt aborts it
				_ = w.session.abort(ctx, startedUpload{w.bucket.Name, u.Key, u.Upload})
			}
		default:
			k.Objects = append(k.Objects, u.object)
		}
	}
	p.t.releaseSmall()
	return k.encode()
}
