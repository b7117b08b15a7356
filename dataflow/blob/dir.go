package blob

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"math"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

const (
	// uploads is the subdirectory in which objects are written before they get their names. It is never removed, so
	// it also tells the store from an empty directory that has taken its place.
	uploads = ".uploads"
	// abandoned is the age at which a file in uploads is taken for the remains of a crash.
	abandoned = time.Hour
	// chunkSize is the most that is read or written at once.
	chunkSize = 256 << 10
)

// OpenDir opens the directory that a URL like file:///mnt/shared/orders names. Each object is a file.
//
// The directory must exist. If it vanishes or is replaced, as when its file system is unmounted, requests fail until it
// is back. Name a directory below a mount point: at the start, a mount point without its file system looks like a new
// store.
func OpenDir(u *url.URL) (Store, error) {
	name := u.Path
	if filepath.VolumeName(strings.TrimPrefix(name, "/")) != "" {
		name = strings.TrimPrefix(name, "/")
	}
	if u.Host != "" && u.Host != "localhost" || u.User != nil || u.RawQuery != "" || u.Fragment != "" ||
		!filepath.IsAbs(name) {
		return nil, operator.Permanent(fmt.Errorf(
			"%s names no directory; want three slashes and an absolute path, like file:///mnt/shared/orders",
			u.Redacted()))
	}
	d := &dir{path: filepath.Clean(name)}
	var err error
	switch d.first, err = os.Stat(d.path); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, operator.Permanent(fmt.Errorf("%v; create the directory, or mount its file system", err))
	case err != nil:
		return nil, operator.Permanent(err)
	case !d.first.IsDir():
		return nil, operator.Permanent(fmt.Errorf("%s: %w", d.path, durable.ErrIsFile))
	}
	return d, d.within(func(*os.Root) error { return nil })
}

// A dir is a store in a directory. Its files are touched by goroutines that callers do not wait for once their context
// has ended, because a call to a file server that is away cannot be interrupted.
type dir struct {
	path   string
	first  fs.FileInfo // of the directory when it was opened
	marked atomic.Bool // uploads has been seen
	swept  atomic.Bool // abandoned uploads have been removed
}

// within calls f with the directory. What f has found or missed counts only if the store is in its place before and
// after the call. The error does not wrap [fs.ErrNotExist].
func (d *dir) within(f func(*os.Root) error) error {
	root, err := d.open()
	if err != nil {
		return err
	}
	defer root.Close()
	err = f(root)
	again, gone := d.open()
	if gone != nil {
		return gone
	}
	again.Close()

	switch {
	case errors.Is(err, fs.ErrPermission):
		return operator.Permanent(fmt.Errorf("%s: %w; allow this user to read and write there", d.path, err))
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s: %v", d.path, err)
	case err != nil:
		return fmt.Errorf("%s: %w", d.path, err)
	}
	return nil
}

// open opens the directory, if it is still that of the store.
func (d *dir) open() (*os.Root, error) {
	root, err := os.OpenRoot(d.path)
	if err == nil {
		if err = d.recognize(root); err == nil {
			return root, nil
		}
		root.Close()
	}
	if errors.Is(err, fs.ErrPermission) {
		return nil, operator.Permanent(fmt.Errorf("%s: %w; allow this user to read and write there", d.path, err))
	}
	return nil, operator.Unavailable(fmt.Errorf("the directory %s is gone: %v; mount its file system again",
		d.path, err))
}

func (d *dir) recognize(root *os.Root) error {
	marked := d.marked.Load()
	_, err := root.Stat(uploads)
	if err == nil {
		d.marked.Store(true)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if info, err := root.Stat("."); err != nil || !marked && os.SameFile(info, d.first) {
		return err
	}
	return errors.New("another has taken its place")
}

// start runs f in the background, within the directory.
func (d *dir) start(ctx context.Context, f func(*os.Root) error, ended func(error)) (wait func() error) {
	done := make(chan error, 1)
	go func() {
		err := ctx.Err()
		if err == nil {
			err = d.within(f)
		}
		if ended != nil {
			ended(err)
		}
		done <- err
	}()
	return func() error {
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Put writes a file in uploads, syncs it and renames it.
func (d *dir) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	if err := CheckName(name); err != nil {
		return err
	}
	r, w := io.Pipe()
	defer context.AfterFunc(ctx, func() { r.CloseWithError(ctx.Err()) })()
	wait := d.start(ctx, func(root *os.Root) error { return d.write(root, name, r) },
		func(err error) { r.CloseWithError(err) })
	n, err := io.CopyBuffer(w, io.NewSectionReader(body, 0, size), buffer(size))
	if err == nil && n < size {
		err = fmt.Errorf("the body of %s has %d of %d bytes", name, n, size)
	}
	w.CloseWithError(err)
	return cmp.Or(err, wait())
}

func buffer(size int64) []byte { return make([]byte, max(1, min(size, chunkSize))) }

func (d *dir) write(root *os.Root, name string, body io.Reader) error {
	if err := root.MkdirAll(uploads, 0o777); err != nil {
		return err
	}
	upload := path.Join(uploads, rand.Text())
	f, err := root.OpenFile(upload, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return err
	}
	defer root.Remove(upload) // fails after the rename
	if info, err := f.Stat(); err == nil && !d.swept.Swap(true) {
		sweep(root, info.ModTime().Add(-abandoned))
	}

	_, err = io.CopyBuffer(struct{ io.Writer }{f}, body, buffer(chunkSize))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := root.MkdirAll(path.Dir(name), 0o777); err != nil {
		return err
	}
	if err := root.Rename(upload, name); err != nil {
		return err
	}
	for name != "." && err == nil { // another writer may have made a directory on the way, and not synced it yet
		name = path.Dir(name)
		err = durable.SyncDir(filepath.Join(d.path, name))
	}
	return err
}

// sweep removes the uploads that last changed before a time of the file server's clock. Errors leave them to the next
// process.
func sweep(root *os.Root, before time.Time) {
	entries, _ := fs.ReadDir(root.FS(), uploads)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.ModTime().Before(before) {
			_ = root.Remove(path.Join(uploads, e.Name()))
		}
	}
}

// Get opens a file, and reads it in the background.
func (d *dir) Get(ctx context.Context, name string, offset, n int64) (io.ReadCloser, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	if n < 0 {
		n = math.MaxInt64 - offset
	}
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	missing := false
	err := d.start(ctx, func(root *os.Root) error {
		f, err := root.Open(name)
		if err != nil {
			if missing = errors.Is(err, fs.ErrNotExist); missing {
				return nil
			}
			return err
		}
		go func() {
			defer f.Close()
			defer stop()
			_, err := io.CopyBuffer(w, io.NewSectionReader(f, offset, n), buffer(n))
			w.CloseWithError(err)
		}()
		return nil
	}, nil)()

	if err == nil && missing {
		err = &fs.PathError{Op: "open", Path: filepath.Join(d.path, name), Err: fs.ErrNotExist}
	}
	if err != nil {
		stop()
		r.Close()
		return nil, err
	}
	return fileReader{r, ctx}, nil
}

// A fileReader fails as soon as its context has ended, even if the next bytes are at hand.
type fileReader struct {
	io.ReadCloser
	ctx context.Context
}

func (r fileReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.ReadCloser.Read(p)
}

// List walks the directories that may have names with the prefix.
func (d *dir) List(ctx context.Context, prefix string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		var all []Object
		err := d.start(ctx, func(root *os.Root) (err error) {
			all, err = walk(root, prefix)
			return err
		}, nil)()
		if err != nil {
			yield(Object{}, err)
			return
		}
		for _, o := range all {
			if !yield(o, nil) {
				return
			}
		}
	}
}

func walk(root *os.Root, prefix string) (all []Object, err error) {
	err = fs.WalkDir(root.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		wanted := CheckName(name) == nil && name != "lost+found" &&
			(strings.HasPrefix(name, prefix) || e.IsDir() && strings.HasPrefix(prefix, name+"/"))
		switch {
		case e.IsDir() && !wanted:
			return fs.SkipDir
		case e.IsDir() || !wanted:
			return nil
		}
		info, err := root.Stat(name)
		if err == nil {
			all = append(all, Object{Name: name, Size: info.Size()})
		}
		if errors.Is(err, fs.ErrNotExist) { // deleted meanwhile
			return nil
		}
		return err
	})
	return all, err
}

// Delete removes files and syncs their directories. Those stay, because another writer may be about to use them.
func (d *dir) Delete(ctx context.Context, names []string) error {
	files := make([]string, len(names)) // the caller may reuse names once the context has ended
	for i, name := range names {
		if err := CheckName(name); err != nil {
			return err
		}
		files[i] = name
	}
	return d.start(ctx, func(root *os.Root) error {
		changed := map[string]bool{}
		for _, name := range files {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := root.Remove(name); err == nil {
				changed[path.Dir(name)] = true
			} else if !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		for name := range changed {
			if err := durable.SyncDir(filepath.Join(d.path, name)); err != nil {
				return err
			}
		}
		return nil
	}, nil)()
}
