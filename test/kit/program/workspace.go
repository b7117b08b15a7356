package program

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// CopyWorkspace writes the checkout's go.work and go.work.sum to dir, with absolute paths. After "go work use", a
// module in dir is built with the checkout.
//
// Replace lines would do that too, but would compile the engine again: with -trimpath the build cache keys a package
// by the version of its module, and only in a workspace does a module have none.
func CopyWorkspace(dir string) error {
	root, err := findRoot()
	if err != nil {
		return err
	}
	work, err := readWorkspace(filepath.Join(root, "go.work"))
	if err != nil {
		return fmt.Errorf("read the workspace in %s: %w", root, err)
	}
	sums, err := os.ReadFile(filepath.Join(root, "go.work.sum"))
	if err != nil {
		return err
	}

	var text strings.Builder
	fmt.Fprintf(&text, "go %s\n", work.Go)
	for _, use := range work.Use {
		fmt.Fprintf(&text, "use %q\n", filepath.Join(root, use.DiskPath))
	}
	for _, r := range work.Replace {
		fmt.Fprintf(&text, "replace %s %s => %q\n", r.Old.Path, r.Old.Version, filepath.Join(root, r.New.Path))
	}
	if err := os.WriteFile(filepath.Join(dir, "go.work"), []byte(text.String()), 0o666); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "go.work.sum"), sums, 0o666)
}

// A workspace is a go.work file, as "go work edit -json" prints it.
type workspace struct {
	Go      string
	Use     []struct{ DiskPath string }
	Replace []struct {
		Old, New struct{ Path, Version string }
	}
}

func readWorkspace(file string) (work workspace, err error) {
	cmd := exec.Command("go", "work", "edit", "-json", file)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return work, err
	}
	err = json.Unmarshal(out, &work)
	return work, err
}
