package snapshot

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/gofrs/flock"
)

// cachePrefix begins the names of the temporary directories that are caches.
const cachePrefix = "flyball-cache-"

// MakeTempDir creates a temporary state directory. A cache is for a job whose checkpoints are in a bucket.
func MakeTempDir(isCache bool) (string, error) {
	prefix := "flyball-"
	if isCache {
		prefix = cachePrefix
		removeAbandonedCaches()
	}
	dir, err := os.MkdirTemp("", prefix)
	if err != nil {
		return "", fmt.Errorf("make a temporary state directory: %w; name a writable directory with -state DIR, "+
			"or in TMPDIR", err)
	}
	return dir, nil
}

// CheckWritable returns an error unless this process can write and lock a state directory, or for "" a temporary one.
// It is for a process that opens the directory only when another process fails.
func CheckWritable(dir string) (err error) {
	if dir == "" {
		if dir, err = MakeTempDir(true); err != nil {
			return err
		}
		defer os.RemoveAll(dir)
	}
	lock := flock.New(filepath.Join(dir, lockName), flock.SetFlag(os.O_RDWR|os.O_CREATE))
	if err = os.MkdirAll(dir, 0o700); err == nil {
		_, err = lock.TryRLock() // another process may have it
	}
	if err != nil {
		return fmt.Errorf("open state directory %s: %w; name one that this user can write and lock", dir, err)
	}
	return lock.Unlock()
}

// removeAbandonedCaches removes the caches of processes that have died, which would fill the disk in a crash loop.
func removeAbandonedCaches() {
	entries, _ := os.ReadDir(os.TempDir()) // MkdirTemp reports an error that matters
	for _, e := range entries {
		dir := filepath.Join(os.TempDir(), e.Name())
		if e.IsDir() && strings.HasPrefix(e.Name(), cachePrefix) && isAbandoned(dir) {
			_ = os.RemoveAll(dir) // the next start tries again
		}
	}
}

// isAbandoned reports whether a store has had the directory, and has it no more. It takes the lock before it writes
// the identity.
func isAbandoned(dir string) bool {
	_, err := Owner(dir)
	return err == nil && checkUnlocked(dir) == nil
}
