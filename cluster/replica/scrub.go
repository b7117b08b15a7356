package replica

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// Disks can change bytes without an error. The receiver reads its replicas once an hour, one after the other, and
// compares them with their certificates, so that damage is found before a replica is needed. It reads slowly to leave
// the disk to others.
const (
	scrubBytes = 256 << 10 // bytes read at a time
	scrubRate  = 4 << 20   // bytes per second
)

var scrubPeriod = failpoint.NewThreshold("replica.scrub-period", time.Hour)

// scrub verifies a replica once in each period. It returns an error if the replica is damaged, and nil when ctx ends.
func (r *Receiver) scrub(ctx context.Context, dir string) error {
	for {
		env.Wait(ctx, r.scrubPeriod)
		select {
		case <-ctx.Done():
			return nil
		case r.scrubbing <- struct{}{}:
		}
		err := verify(ctx, dir)
		<-r.scrubbing
		if err != nil {
			return err
		}
	}
}

// verify returns an error if a file of a replica differs from its certificates. The sender may change files
// meanwhile.
func verify(ctx context.Context, dir string) error {
	for name, extents := range certifiedExtents(dir) {
		for _, e := range extents {
			sum, err := checksumSlowly(ctx, filepath.Join(dir, stateName, filepath.FromSlash(name)), e)
			switch {
			case ctx.Err() != nil:
				return nil
			case err == nil && sum == e.sum:
			case !slices.Contains(certifiedExtents(dir)[name], e):
				// The file has been changed or removed since the certificates were read.
			case volume.FailedIO(err) && !errors.Is(err, syscall.EIO):
				// The cause lies outside the file, for example too many open files.
			default:
				return fmt.Errorf("the replica is damaged: %s: %w", name, cmp.Or(err, volume.ErrChecksum))
			}
		}
	}
	return nil
}

// A slowReader reads scrubRate bytes per second.
type slowReader struct {
	io.Reader
	ctx context.Context
}

func (s slowReader) Read(b []byte) (int, error) {
	n, err := s.Reader.Read(b)
	env.Wait(s.ctx, time.Duration(n)*time.Second/scrubRate)
	return n, cmp.Or(err, s.ctx.Err())
}

// checksumSlowly returns the checksum of a part of a file.
func checksumSlowly(ctx context.Context, path string, e extent) (uint32, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	in := slowReader{io.NewSectionReader(f, e.offset, e.length), ctx}
	return checksumOf(bufio.NewReaderSize(in, scrubBytes), e.length)
}

// An extent is a part of a file with its checksum.
type extent struct {
	offset, length int64
	sum            uint32
}

// appendCertificate appends a header that certifies the extent of a file.
func (e extent) appendCertificate(b []byte, path string, epoch uint64, chain uint32) []byte {
	h := header{op: opExtent, epoch: epoch, path: path, offset: e.offset, length: e.length, sum: e.sum}
	return h.appendTo(b, chain)
}

// readCertificates returns the certificates of a replica. If the file cannot be read, the replica is being removed,
// and readCertificates returns none.
func readCertificates(dir string) []header {
	b, _ := os.ReadFile(filepath.Join(dir, certificatesName))
	return parseCertificates(b)
}

// certifiedExtents returns, by file, the extents whose checksums are known. It omits the files that the last
// operation concerns, because the session may still be changing them.
func certifiedExtents(dir string) map[string][]extent {
	headers := readCertificates(dir)
	extents := extentsOf(headers)
	for _, h := range slices.Backward(headers) {
		if h.op == opRetain {
			return nil // any file may be being removed
		}
		if h.op < opExtent {
			removeExtents(extents, h.path)
			break
		}
	}
	return extents
}

// extentsOf returns, by file, the extents whose checksums are known after all operations in headers.
func extentsOf(headers []header) map[string][]extent {
	extents := map[string][]extent{}
	for _, h := range headers {
		switch h.op {
		case opExtent, opWrite:
			if h.offset == 0 {
				delete(extents, h.path)
			}
			if h.length > 0 {
				extents[h.path] = append(extents[h.path], extent{h.offset, h.length, h.sum})
			}
		case opRename:
			part := h.path + volume.PartSuffix
			removeExtents(extents, h.path)
			extents[h.path] = extents[part]
			delete(extents, part)
		case opRemove:
			removeExtents(extents, h.path)
		}
	}
	return extents
}

// removeExtents removes the extents of the file at a path and of all files below it.
func removeExtents(extents map[string][]extent, path string) {
	maps.DeleteFunc(extents, func(name string, _ []extent) bool { return isWithin(name, path) })
}
