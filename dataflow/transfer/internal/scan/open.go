package scan

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow/internal/paths"
)

// A File is an open file with its state when it was opened.
type File struct {
	*os.File
	Size     int64
	Modified time.Time
	// Identity distinguishes the file from other files that have had the same path. Where the
	// system allows, it also changes whenever the content or the attributes of the file change.
	Identity uint64
	// Listed is the part of the identity that a listing of the directory has, too.
	Listed uint64
}

// Open opens a regular file. On all systems, other programs may rename and delete the file
// meanwhile.
func Open(path string) (*File, error) {
	f, err := paths.OpenShared(path)
	if err != nil {
		return nil, err
	}
	file := &File{File: f}
	if err := file.inspect(); err != nil {
		_ = f.Close()
		return nil, err
	}
	return file, nil
}

func (f *File) inspect() error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%q is not a regular file", f.Name())
	}
	f.Size, f.Modified, f.Listed = info.Size(), info.ModTime(), identityOf(info)
	f.Identity, err = identify(f.File, info)
	return err
}

// IsUnchanged reports whether the file is still as it was when it was opened. It misses a change
// of the same size within the resolution of the file system's clock; see also [File.CleanPages].
func (f *File) IsUnchanged() bool {
	// Network drives may return old attributes of an open file, but current ones when it is opened.
	now, err := Open(f.Name())
	if err != nil {
		return false
	}
	defer now.Close()
	return now.Size == f.Size && now.Modified.Equal(f.Modified) && now.Identity == f.Identity
}

// DigestOf returns the part of a hash that a journal keeps.
func DigestOf(sum []byte) uint64 { return binary.BigEndian.Uint64(sum) }

// CopyBuffer is the size of the buffer of [Copy].
const CopyBuffer = 128 << 10

// Copy copies a file until ctx ends.
func Copy(ctx context.Context, to io.Writer, from io.Reader) error {
	_, err := io.CopyBuffer(to, untilCanceled{ctx, from}, make([]byte, CopyBuffer))
	return err
}

// untilCanceled is a Reader that fails when its context ends.
type untilCanceled struct {
	ctx context.Context
	in  io.Reader
}

func (r untilCanceled) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.in.Read(p)
}

func hash(numbers ...uint64) uint64 {
	var b []byte
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return xxhash.Sum64(b)
}
