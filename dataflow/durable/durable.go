// Package durable writes files and directories that survive a power cut. It is for authors of connectors.
package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// SyncDir makes the names in a directory durable. Windows and some network file systems cannot sync a directory. That
// is no error: there, names are as durable as the file system makes them.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	if runtime.GOOS != "windows" {
		err = SyncFile(d)
	}
	if IsUnsupported(err) {
		err = nil
	}
	return errors.Join(err, d.Close())
}

// SyncFile makes the content of a file durable, unless the file [IsTemporary]. Windows syncs only files that are open
// for writing.
func SyncFile(f *os.File) error {
	if IsTemporary(f.Name()) {
		return nil
	}
	return f.Sync()
}

// IsUnsupported reports whether the error of a call with valid arguments, such as the sync of a directory, says that
// the file system lacks the operation.
//
// It is for the engine and the built-in connectors, and may change in any release.
func IsUnsupported(err error) bool {
	return errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.EBADF)
}

// ErrIsFile is the error for a directory that would have the name of a file.
var ErrIsFile = errors.New("it is a file; name a directory")

// MakeDir creates a directory and those above it, and syncs their names.
func MakeDir(dir string) error {
	if info, err := os.Stat(dir); err == nil {
		if !info.IsDir() {
			return &fs.PathError{Op: "mkdir", Path: dir, Err: ErrIsFile}
		}
		return nil
	}

	if above := filepath.Dir(dir); above != dir {
		if err := MakeDir(above); err != nil {
			return err
		}
	}

	if err := os.Mkdir(dir, 0o777); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := SyncDir(filepath.Dir(dir)); err != nil {
		return errors.Join(err, os.Remove(dir)) // otherwise the next attempt would not sync it
	}
	return nil
}

// WriteFile replaces the content of a file atomically and durably: after a crash the file has the old content or the
// new one. It writes to the path with the suffix ".new" first, so calls for one path must not overlap.
func WriteFile(path string, content []byte, perm os.FileMode) error {
	next := path + ".new"
	f, err := os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, perm)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err := errors.Join(err, SyncFile(f), f.Close()); err != nil {
		_ = os.Remove(next) // the next call truncates it
		return err
	}
	return Rename(next, path)
}

// Rename renames a file whose content is durable, and makes the new name durable.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(to))
}
