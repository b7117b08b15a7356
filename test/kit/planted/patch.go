package planted

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// applyPatch returns the files that a unified diff changes, by path. It changes nothing on the disk. A hunk is found
// by its old lines, which the file must have once, so it needs no context and its numbers do not matter.
func applyPatch(root, path string) (map[string]string, error) {
	patch, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for _, part := range strings.Split(string(patch), "\n+++ b/")[1:] {
		part, _, _ = strings.Cut(part, "\n--- a/")
		hunks := strings.Split(part, "\n@@")
		name := filepath.Join(root, hunks[0])
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		files[name] = string(text)
		for _, hunk := range hunks[1:] {
			before, after := sidesOf(hunk)
			if n := strings.Count(files[name], before); n != 1 {
				return nil, fmt.Errorf("%s has these lines %d times; change %s to fit:%s", hunks[0], n, path, before)
			}
			files[name] = strings.Replace(files[name], before, after, 1)
		}
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s changes no file", path)
	}
	return files, nil
}

// sidesOf returns the old and the new lines of a hunk, between line ends.
func sidesOf(hunk string) (before, after string) {
	before, after = "\n", "\n"
	for _, line := range strings.Split(hunk, "\n")[1:] {
		if strings.HasPrefix(line, " ") || strings.HasPrefix(line, "-") {
			before += line[1:] + "\n"
		}
		if strings.HasPrefix(line, " ") || strings.HasPrefix(line, "+") {
			after += line[1:] + "\n"
		}
	}
	return before, after
}
