package console

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// sources are the files and directories from which dist is built. web/vite.config.ts has the same list.
var sources = []string{"package-lock.json", "public", "src", "svelte.config.js", "tsconfig.json", "vite.config.ts"}

// needSources skips a test in the module cache, which lacks the module of the sources.
func needSources(t *testing.T) {
	t.Helper()
	if _, err := os.Stat("web"); errors.Is(err, fs.ErrNotExist) {
		t.Skip("only a clone has the sources of the console")
	}
}

func TestDistIsBuiltFromSources(t *testing.T) {
	needSources(t)
	web, hash := os.DirFS("web"), sha256.New()
	for _, source := range sources {
		err := fs.WalkDir(web, source, func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case path == "src/schema": // generated types, which leave no code
				return fs.SkipDir
			case d.IsDir() || strings.HasPrefix(d.Name(), "."):
				return nil
			}
			content, err := fs.ReadFile(web, path)
			fmt.Fprintf(hash, "%s\x00%s\x00", path, content)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if got := fmt.Sprintf("%x\n", hash.Sum(nil)); got != sourcesHash {
		t.Error("the sources in web have changed since dist was built; run make console")
	}
}

// TestLockFileNamesNoRegistry keeps the lock file usable with any mirror.
func TestLockFileNamesNoRegistry(t *testing.T) {
	needSources(t)
	lock, err := os.ReadFile("web/package-lock.json")
	if err != nil {
		t.Fatal(err)
	}
	if line := regexp.MustCompile(`"resolved": .*`).Find(lock); line != nil {
		t.Errorf("web/package-lock.json has %s; run npm install in web, whose .npmrc leaves such lines out", line)
	}
}
