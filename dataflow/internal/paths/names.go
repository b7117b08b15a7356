package paths

import (
	"path/filepath"
	"strings"
)

// Resolve returns the absolute path without symbolic links. The part of the path that does not
// exist stays as it is.
func Resolve(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}

	missing := ""
	for existing := path; ; existing = filepath.Dir(existing) {
		if real, err := filepath.EvalSymlinks(existing); err == nil {
			return filepath.Join(real, missing), nil
		}
		if existing == filepath.Dir(existing) {
			return path, nil
		}
		missing = filepath.Join(filepath.Base(existing), missing)
	}
}

// Absolute returns the absolute path, or the path itself if the working directory is unknown.
func Absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// Covers reports whether pattern, which may also be a file or a directory, stands for a path. If
// the working directory is unknown, it does.
func Covers(pattern, path string) bool {
	pattern, err1 := filepath.Abs(pattern)
	path, err2 := filepath.Abs(path)
	if err1 != nil || err2 != nil || pattern == path {
		return true
	}

	separator := string(filepath.Separator)
	if strings.HasPrefix(path, strings.TrimSuffix(pattern, separator)+separator) {
		return true
	}
	matches, err := filepath.Match(pattern, path)
	return err == nil && matches
}

// CoversOutput reports whether a path or pattern stands for the files of the sink with a resource. Their names have
// numbers between the resource's name and its extension.
func CoversOutput(pattern, resource string) bool {
	pattern, err := Resolve(pattern)
	if err != nil || !filepath.IsAbs(resource) {
		return false // the sink does not write files
	}
	ext := filepath.Ext(resource)
	name := strings.TrimSuffix(resource, ext) + "-0001-00000001-000" + ext
	return Covers(pattern, name) || Covers(pattern, name+".gz") || Covers(pattern, name+".zst")
}
