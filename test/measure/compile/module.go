// Command compile measures how long the compiler takes for a user's package, which it builds again after each edit. It
// compares the checkout with an earlier commit, in turns, and prints a table in Markdown.
//
//	make measure NAME=compile
//	make measure NAME=compile FLAGS='-base HEAD -program tutorial -top 20'
//
// The programs are the first flow of docs/start/first-flow.md, and the packages of test/released/testdata/programs.
// Flyball's own packages are built beforehand and do not count. The flag -top lists the generic types and functions
// that have the most code in each program.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/flyball-stream/flyball/test/kit/platform"
)

const (
	flyball  = "github.com/flyball-stream/flyball"
	tutorial = "tutorial" // name of the program of docs/start/first-flow.md
)

// A module is a user's module with all programs, which requires one version of Flyball.
type module struct {
	dir      string
	compiler string
	programs []string // directories
}

// prepare makes two modules in dir: one for a commit, and one for the checkout.
func prepare(dir, commit string) (base, today *module, err error) {
	checkout, err := output("", "go", "list", "-m", "-f", "{{.Dir}}", flyball)
	if err != nil {
		return nil, nil, err
	}
	old, archive := filepath.Join(dir, "flyball"), filepath.Join(dir, "flyball.tar")
	if _, err := output(checkout, "git", "archive", "--prefix=flyball/", "-o", archive, commit); err != nil {
		return nil, nil, fmt.Errorf("%w\nin a shallow clone, run git fetch --unshallow", err)
	}
	if _, err := output(dir, "tar", "-xf", archive); err != nil {
		return nil, nil, err
	}
	if base, err = newModule(filepath.Join(dir, "base"), checkout, old); err != nil {
		return nil, nil, err
	}
	today, err = newModule(filepath.Join(dir, "today"), checkout, checkout)
	return base, today, err
}

// newModule makes a module with the programs of a checkout that requires the version of Flyball in a directory.
func newModule(dir, checkout, version string) (*module, error) {
	if err := copyPrograms(dir, checkout); err != nil {
		return nil, err
	}
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(version, name))
		if err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), text, 0o666)); err != nil {
			return nil, err
		}
	}
	if _, err := output(dir, "go", "mod", "edit", "-module=released",
		"-require="+flyball+"@v0.0.0", "-replace="+flyball+"="+version); err != nil {
		return nil, err
	}

	// A program counts if it has flows or steps of its own, and the version has all packages that it imports.
	const format = `{{range .Imports}}{{if and (eq . "` + flyball + `/dataflow") (not $.DepsErrors)}}` +
		`{{$.ImportPath}}{{end}}{{end}}`
	list, err := output(dir, "go", "list", "-e", "-f", format, "./...")
	if err != nil {
		return nil, err
	}
	m := &module{dir: dir, programs: strings.Fields(strings.ReplaceAll(list, "released/", ""))}
	m.compiler, err = output(dir, "go", "tool", "-n", "compile")
	return m, err
}

// copyPrograms copies the released programs and the first flow of the tutorial to dir.
func copyPrograms(dir, checkout string) error {
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(checkout, "test/released/testdata/programs"))); err != nil {
		return err
	}
	page, err := os.ReadFile(filepath.Join(checkout, "docs/start/first-flow.md"))
	if err != nil {
		return err
	}
	_, rest, _ := bytes.Cut(page, []byte("```go\n"))
	source, _, found := bytes.Cut(rest, []byte("```"))
	if !found {
		return errors.New("docs/start/first-flow.md has no block of Go code")
	}
	return errors.Join(os.Mkdir(filepath.Join(dir, tutorial), 0o777),
		os.WriteFile(filepath.Join(dir, tutorial, "main.go"), source, 0o666))
}

// object returns the file to which a program is compiled.
func (m *module) object(program string) string { return filepath.Join(m.dir, program, "package.a") }

// compile runs the compiler for one package as the go command does, after it has built the packages that it imports.
func (m *module) compile(program string) (cost, error) {
	list, err := output(m.dir, "go", "list", "-f", `{{join .GoFiles " "}}:{{join .Imports " "}}`, "./"+program)
	if err != nil {
		return cost{}, err
	}
	files, imports, _ := strings.Cut(list, ":")
	config, err := output(m.dir, "go", append([]string{"list", "-trimpath", "-export", "-deps", "-f",
		"{{if .Export}}packagefile {{.ImportPath}}={{.Export}}{{end}}"}, strings.Fields(imports)...)...)
	if err != nil {
		return cost{}, err
	}
	if err := os.WriteFile(filepath.Join(m.dir, program, "importcfg"), []byte(config), 0o666); err != nil {
		return cost{}, err
	}

	cmd := exec.Command(m.compiler, append([]string{"-p", "main", "-complete", "-pack", "-importcfg", "importcfg",
		fmt.Sprint("-c=", min(runtime.NumCPU(), 4)), "-o", m.object(program)}, strings.Fields(files)...)...)
	cmd.Dir = filepath.Join(m.dir, program)
	if out, err := cmd.CombinedOutput(); err != nil {
		return cost{}, fmt.Errorf("compile %s in %s: %w\n%s", program, filepath.Base(m.dir), err, out)
	}
	return cost{cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), platform.Peak(cmd.ProcessState)}, nil
}

// output runs a command in a directory and returns what it prints, without white space at the ends.
func output(dir, name string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", name, args[0], err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}
