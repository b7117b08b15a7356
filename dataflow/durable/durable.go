// Package durable writes files and directories that survive a power cut. It is for authors of connectors.
package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// SyncDir makes the names in a directory durable.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(syncHandle(d), d.Close())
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
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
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
