//go:build system

package check

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/program"
)

// mostFunctions limits the functions that Go compiles for a package which only names a public type.
var mostFunctions = map[string]int{
	"dataflow.Graph":             200,
	"dataflow.Stream[int]":       250,
	"dataflow.Context[int, int]": 250,
	"dataflow.Value[int]":        200,
	"dataflow/operator.Site":     200,
	"cluster.Config":             200,
	"cluster.Job":                200,
	"cluster.Options":            250,
	"actors.Config":              550,
}

// TestPublicTypesAreCheap finds generic types that a public type reaches through unexported fields or methods. Users
// compile them again after each edit.
func TestPublicTypesAreCheap(t *testing.T) {
	root := program.Root(t)
	source, overlay := filepath.Join(t.TempDir(), "user.go"), filepath.Join(t.TempDir(), "overlay.json")
	files, _ := json.Marshal(map[string]any{"Replace": map[string]string{root + "/test/user/user.go": source}})
	write(t, overlay, string(files))

	for name, most := range mostFunctions {
		dir, _, _ := strings.Cut(name, ".")
		write(t, source, fmt.Sprintf("package user\nimport %q\nvar V *%s\n", module+"/"+dir, path.Base(name)))
		object := output(t, "go", "list", "-overlay", overlay, "-export", "-f", "{{.Export}}", "./test/user")
		symbols := output(t, "go", "tool", "nm", strings.TrimSpace(object))

		byType := map[string]int{}
		for _, m := range regexp.MustCompile(` T ([^ \[]+)\[`).FindAllStringSubmatch(symbols, -1) {
			byType[path.Base(m[1])]++
		}
		if n := strings.Count(symbols, " T "); n > most {
			t.Errorf("naming %s compiles %d functions, want at most %d; hide the new type as "+
				"dataflow/internal/process/index.go does: %v", name, n, most, byType)
		}
	}
}

// TestDownloadHasNoArchives keeps stored state and other large test data out of the published modules. A published
// version can never shrink.
func TestDownloadHasNoArchives(t *testing.T) {
	const mostBytes = 128 << 10
	files := strings.Split(output(t, "git", "-c", "safe.directory=*", "ls-files", "-z"), "\x00")
	var repository tree
	for _, file := range files {
		if path.Base(file) == "go.mod" {
			repository.modules = append(repository.modules, path.Dir(file))
		}
	}
	for _, file := range files {
		info, err := os.Stat(filepath.Join(program.Root(t), file))
		if err != nil || !strings.Contains(file, "/testdata/") || match("test/...", repository.moduleOf(file)) {
			continue
		}
		if info.Size() > mostBytes || strings.HasSuffix(file, ".tar.gz") || strings.HasSuffix(file, ".zip") {
			t.Errorf("users would download %s; move it to test/released/testdata, which has a go.mod", file)
		}
	}
}

// output runs a program in the root of the repository.
func output(t *testing.T, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = program.Root(t)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v", cmd, err)
	}
	return string(out)
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
		t.Fatal(err)
	}
}
