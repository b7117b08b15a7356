package results

import (
	"bufio"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
)

// run distinguishes the directories of programs that run at the same time.
var run = rand.Text()

// Dir returns the output directory of a program. It is different in each run and the same for all
// calls of a run. Dir does not create it.
func Dir(name string) string { return filepath.Join(TempDir(name), run) }

// TempDir returns the directory that all runs of a program share. If another user has created the usual one, it
// returns a directory for the current user. TempDir does not create it.
func TempDir(name string) string {
	dir := filepath.Join(os.TempDir(), "flyball-"+name)
	probe, err := os.MkdirTemp(dir, ".probe-")
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Sprintf("%s-%d", dir, os.Getuid())
	}
	if err == nil {
		_ = os.Remove(probe) // an empty directory does no harm
	}
	return dir
}

// Lines iterates over the lines, with their ends, of the files that package file has written as
// JSON to path or to directories below it, in the order of the files' names. The caller may keep a
// line. An error ends the iteration.
func Lines(path string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		files, err := files(path)
		if err != nil {
			yield(nil, err)
			return
		}

		for _, name := range files {
			if !lines(name, yield) {
				return
			}
		}
	}
}

// files returns the visible files that match path-*.jsonl and path/**/*.jsonl.
func files(path string) ([]string, error) {
	all, err := filepath.Glob(path + "-*.jsonl")
	if err != nil {
		return nil, err
	}
	err = filepath.WalkDir(path, func(name string, d fs.DirEntry, err error) error {
		hidden := strings.HasPrefix(filepath.Base(name), ".")
		if err == nil && !d.IsDir() && !hidden && filepath.Ext(name) == ".jsonl" {
			all = append(all, name)
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return all, err
}

// lines yields the lines of one file. It returns false if the iteration has ended.
func lines(name string, yield func([]byte, error) bool) bool {
	f, err := os.Open(name)
	if err != nil {
		yield(nil, err)
		return false
	}
	defer f.Close()

	for in := bufio.NewReader(f); ; {
		line, err := in.ReadBytes('\n')
		if len(line) > 0 && !yield(line, nil) {
			return false
		}
		if err == io.EOF {
			return true
		}
		if err != nil {
			yield(nil, err)
			return false
		}
	}
}

// Read returns all records in the [Lines] of path.
func Read[T any](path string) (all []T, err error) {
	for line, err := range Lines(path) {
		var v T
		if err == nil {
			err = json.Unmarshal(line, &v)
		}
		if err != nil {
			return nil, fmt.Errorf("read record %d of %s: %w", len(all)+1, path, err)
		}
		all = append(all, v)
	}
	return all, nil
}
