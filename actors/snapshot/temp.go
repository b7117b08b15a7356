package snapshot

import (
	"os"
	"path/filepath"
	"strings"
)

// cachePrefix begins the names of the directories of [MakeCacheDir].
const cachePrefix = "flyball-cache-"

// MakeCacheDir creates a temporary state directory for a job whose checkpoints are in a bucket. It first removes those
// of processes that have died, which would fill the disk in a crash loop.
func MakeCacheDir() (string, error) {
	entries, _ := os.ReadDir(os.TempDir()) // MkdirTemp reports an error that matters
	for _, e := range entries {
		dir := filepath.Join(os.TempDir(), e.Name())
		if e.IsDir() && strings.HasPrefix(e.Name(), cachePrefix) && isAbandoned(dir) {
			_ = os.RemoveAll(dir) // the next start tries again
		}
	}
	return os.MkdirTemp("", cachePrefix)
}

// isAbandoned reports whether a store has had the directory, and has it no more. It takes the lock before it writes
// the identity.
func isAbandoned(dir string) bool {
	_, err := Owner(dir)
	return err == nil && checkUnlocked(dir) == nil
}
