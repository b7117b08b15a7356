// Typecheck checks the types of all packages and tests of the workspace for other platforms.
//
//	go run ./test/kit/typecheck [-tags TAGS] darwin/arm64 windows/amd64
//
// It finds the errors that the compiler would, but generates no code and skips the function bodies of dependencies.
// go vet would first compile all packages for each platform.
package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	tags := flag.String("tags", "", "build tags")
	flag.Parse()
	c := checker{fset: token.NewFileSet(), files: map[string]*ast.File{}}
	for _, platform := range flag.Args() {
		if err := c.checkPlatform(platform, *tags); err != nil {
			log.Fatalf("%s: %v", platform, err)
		}
	}
	slices.Sort(c.findings)
	for _, finding := range slices.Compact(c.findings) {
		fmt.Println(finding)
	}
	if len(c.findings) > 0 {
		os.Exit(1)
	}
}

// A listed is a package in the output of go list.
type listed struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string
	DepOnly         bool
	Error           *struct{ Err string }

	checked map[string]*types.Package // the packages before it
}

// Import implements [types.Importer].
func (p *listed) Import(path string) (*types.Package, error) {
	if found := p.checked[cmp.Or(p.ImportMap[path], path)]; found != nil {
		return found, nil
	}
	return nil, fmt.Errorf("%s has no files for this platform", path)
}

type checker struct {
	fset     *token.FileSet
	files    map[string]*ast.File
	findings []string
}

func (c *checker) checkPlatform(platform, tags string) error {
	system, arch, _ := strings.Cut(platform, "/")
	list := exec.Command("go", "list", "-e", "-deps", "-test", "-tags="+tags,
		"-json=ImportPath,Dir,GoFiles,ImportMap,DepOnly,Error", "work")
	list.Env, list.Stderr = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0"), os.Stderr
	out, err := list.Output()
	if err != nil {
		return err
	}

	report := func(err error) { c.findings = append(c.findings, fmt.Sprintf("%s: %v", platform, err)) }
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); { // a package follows its imports
		p := &listed{checked: checked}
		if err := d.Decode(p); err != nil {
			return err
		}
		if p.Error != nil {
			report(fmt.Errorf("%s: %s", p.ImportPath, p.Error.Err))
		}
		if p.Error != nil || p.ImportPath == "unsafe" || strings.HasSuffix(p.ImportPath, ".test") {
			continue
		}
		files, err := c.parse(p)
		if err != nil {
			return err
		}
		config := types.Config{
			Importer: p, IgnoreFuncBodies: p.DepOnly, Sizes: types.SizesFor("gc", arch), Error: report,
		}
		path, _, _ := strings.Cut(p.ImportPath, " ") // without the name of a test
		checked[p.ImportPath], _ = config.Check(path, c.fset, files, nil)
	}
	return nil
}

func (c *checker) parse(p *listed) (files []*ast.File, err error) {
	for _, name := range p.GoFiles {
		path := filepath.Join(p.Dir, name)
		if c.files[path] == nil {
			if c.files[path], err = parser.ParseFile(c.fset, path, nil, parser.SkipObjectResolution); err != nil {
				return nil, err
			}
		}
		files = append(files, c.files[path])
	}
	return files, nil
}
