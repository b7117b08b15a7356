package durable

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// temporary has a directory once for each mark. The marks belong to the process, so that a connector need not know
// whether its state directory is temporary.
var temporary struct {
	sync.RWMutex
	dirs []string
}

// MarkTemporary declares that nothing in a directory is needed after a power cut. Until unmark is called, this package
// syncs nothing there. The engine and package dataflowtest mark their temporary directories.
//
// It is for the engine and the built-in connectors, and may change in any release.
func MarkTemporary(dir string) (unmark func()) {
	dir = filepath.Clean(dir)
	temporary.Lock()
	defer temporary.Unlock()
	temporary.dirs = append(temporary.dirs, dir)
	return sync.OnceFunc(func() {
		temporary.Lock()
		defer temporary.Unlock()
		i := slices.Index(temporary.dirs, dir)
		temporary.dirs = slices.Delete(temporary.dirs, i, i+1)
	})
}

// IsTemporary reports whether a path is a directory of [MarkTemporary] or lies below one. It compares only the text.
//
// It is for the engine and the built-in connectors, and may change in any release.
func IsTemporary(path string) bool {
	path = filepath.Clean(path)
	temporary.RLock()
	defer temporary.RUnlock()
	return slices.ContainsFunc(temporary.dirs, func(dir string) bool {
		rest, ok := strings.CutPrefix(path, dir)
		return ok && (rest == "" || os.IsPathSeparator(rest[0]))
	})
}
