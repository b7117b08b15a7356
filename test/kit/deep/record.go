package main

import (
	"os"
	"path/filepath"
)

// A record is a directory with an empty file for each part that has passed on one tree of git.
type record string

// uncommitted is the record of a working tree with changes. It is always empty.
const uncommitted record = ""

// currentRecord returns the record of the working tree.
func currentRecord() (record, error) {
	changes, err := git("status", "--porcelain", "--untracked-files=normal")
	if err != nil || changes != "" {
		return uncommitted, err
	}
	tree, err := git("rev-parse", "HEAD^{tree}")
	if err != nil {
		return uncommitted, err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return uncommitted, err
	}
	return record(filepath.Join(cache, "flyball", "deep", tree)), nil
}

func (r record) file(part string) string { return filepath.Join(string(r), part) }

func (r record) has(part string) bool {
	if r == uncommitted {
		return false
	}
	_, err := os.Stat(r.file(part))
	return err == nil
}

func (r record) add(part string) error {
	if err := os.MkdirAll(string(r), 0o777); err != nil {
		return err
	}
	return os.WriteFile(r.file(part), nil, 0o666)
}

func (r record) remove(part string) error {
	if !r.has(part) {
		return nil
	}
	return os.Remove(r.file(part))
}
