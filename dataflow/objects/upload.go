package objects

import (
	"context"
	"crypto/md5"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"mime"
	"net/http"
	"os"
	"path"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// An upload is a file that is being stored.
type upload struct {
	object
	location string // of the content, on this machine
	refused  bool   // the store does not accept the object, and the flow goes on without it
	replaced bool   // a later file of the transaction has the same key
}

// record returns the record of the file.
func (u *upload) record() transfer.File {
	f := u.object.record()
	f.Location = u.location
	return f
}

const (
	minPart  = 16 << 20 // bytes; stores want at least 5 MiB
	maxParts = 10_000   // of one upload
)

// partSize returns the size of the parts of a file, in whole MiB.
func partSize(size int64) int64 {
	const mib = 1 << 20
	needed := (size + maxParts - 1) / maxParts
	return max(minPart, (needed+mib-1)/mib*mib)
}

// header returns the headers with the object's metadata.
func (o *object) header(from origin) http.Header {
	h := http.Header{}
	for name, value := range o.metadata(from) {
		h.Set(metaPrefix+name, value)
	}
	if kind := mime.TypeByExtension(path.Ext(o.Key)); kind != "" {
		h.Set("Content-Type", kind)
	}
	return h
}

// upload sends the parts of a file to the store. The object is not visible until the commit
// completes the upload.
func (t *transaction) upload(u *upload) error {
	s, ctx := t.writer.session, t.ctx
	file, err := os.Open(u.location)
	if err != nil {
		return u.readError(err)
	}
	defer file.Close()
	if len(u.Hash) == 0 { // the metadata needs it, and the store wants the metadata first
		h := sha256.New()
		if _, err := io.Copy(h, io.NewSectionReader(file, 0, u.Size)); err != nil {
			return u.readError(err)
		}
		u.Hash = h.Sum(nil)
	}

	err = s.do(ctx, func() (err error) {
		u.Upload, err = s.client.beginUpload(ctx, s.bucket.Name, u.Key, u.header(t.origin))
		return err
	})
	if err == nil {
		if err := recordUpload(t.uploadList, startedUpload{s.bucket.Name, u.Key, u.Upload}); err != nil {
			return err
		}
		err = s.uploadParts(ctx, u, file)
	}

	if isRefusal(err) {
		u.refused = true
		return s.refuse(u.record(), u.refusal(err))
	}
	return s.explain(fmt.Sprintf("write file %q to", u.Path), err)
}

// refusal describes the store's refusal of an object.
func (o *object) refusal(err error) error {
	return fmt.Errorf("file %q: the store does not accept an object with the key %q: %w; rename the file, or %s",
		o.Path, o.Key, err, remedy.Say(remedy.AvoidKey))
}

// uploadParts reads each part twice: once to compute hashes, and once to send it, usually from the
// cache of the operating system. So it needs no memory for parts.
func (s *session) uploadParts(ctx context.Context, u *upload, file *os.File) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	size := partSize(u.Size)
	u.Parts = make([]string, (u.Size+size-1)/size)
	whole, total := sha256.New(), int64(0)
	var sending sync.WaitGroup
	for i := range u.Parts {
		part := io.NewSectionReader(file, int64(i)*size, min(size, u.Size-int64(i)*size))
		sum, n, err := sumPart(part, whole)
		total += n
		if err != nil {
			stop(u.readError(err))
			break
		}

		if acquire(ctx, s.partSlots) != nil {
			break
		}
		sending.Go(func() {
			defer func() { <-s.partSlots }()
			body := payload{content: part, size: part.Size(), md5: sum}
			if err := s.do(ctx, func() (err error) {
				u.Parts[i], err = s.client.putPart(ctx, startedUpload{s.bucket.Name, u.Key, u.Upload}, i, body)
				return err
			}); err != nil {
				stop(err)
			}
		})
	}

	sending.Wait()
	if err := context.Cause(ctx); err != nil {
		return err
	}
	return u.checkContent(total, [sha256.Size]byte(whole.Sum(nil)))
}

// sumPart returns the MD5 hash of a part, which stores compare, and adds the part to the hash of
// the whole file.
func sumPart(part io.Reader, whole hash.Hash) (sum []byte, n int64, err error) {
	h := md5.New()
	n, err = io.Copy(io.MultiWriter(h, whole), part)
	return h.Sum(nil), n, err
}
