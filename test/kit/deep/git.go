package main

import (
	"fmt"
	"os/exec"
	"strings"
)

// pinLine matches the lines that make pin writes to go.mod, go.sum and go.work. They call for no part.
const pinLine = `^[[:space:]]*github\.com/flyball-stream/flyball[^ ]* v[0-9]`

// hasChanged reports whether the working tree differs from a commit in any of the paths. Untracked files count.
func hasChanged(commit string, paths []string) (bool, error) {
	// Some versions of git apply -I only to a patch, and not with --quiet or --name-only.
	patch, err := git(append([]string{"diff", "--no-ext-diff", "-U0", "-I", pinLine, commit, "--"}, paths...)...)
	if err != nil {
		return false, err
	}
	untracked, err := git(append([]string{"ls-files", "--others", "--exclude-standard", "--"}, paths...)...)
	return patch != "" || untracked != "", err
}

// git runs git in the current directory and returns its output.
func git(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err == nil {
		return strings.TrimSpace(string(out)), nil
	}
	if message := strings.TrimSpace(stderr.String()); message != "" {
		return "", fmt.Errorf("git %s: %s", args[0], message)
	}
	return "", fmt.Errorf("git %s: %w", args[0], err)
}
