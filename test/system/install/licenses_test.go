//go:build system

package install

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// phrases has words that occur in the text of one license alone.
var phrases = map[string]string{
	"Apache-2.0": "Apache License",
	"BSD":        "Redistribution and use in source",
	"EDL-1.0":    "Eclipse Distribution License",
	"ISC":        "for any purpose with or without fee",
	"MIT":        "Permission is hereby granted, free of charge",
	"MPL-2.0":    "Mozilla Public License",
	"PostgreSQL": "without fee, and without a written agreement",
}

// TestLicenses compares the table in docs/reference/licenses.md with the license files of the modules that programs
// link.
func TestLicenses(t *testing.T) {
	t.Parallel()
	connectors, _ := filepath.Glob(root + "/dataflow/*/go.mod")
	base := linked(t, root, "./cluster", "./dataflow/...")
	table := "| with | license | modules |\n|---|---|---|\n" + rows(t, "any flow", base)
	program := linked(t, root+"/cluster/cmd/flyball-sql", ".")
	for _, file := range connectors {
		more := linked(t, filepath.Dir(file), "./...")
		maps.DeleteFunc(more, func(path, _ string) bool { return base[path] != "" })
		table += rows(t, "`dataflow/"+filepath.Base(filepath.Dir(file))+"`", more)
		maps.DeleteFunc(program, func(path, _ string) bool { return base[path] != "" || more[path] != "" })
	}
	table += rows(t, "only `flyball-sql`", program)

	page, err := os.ReadFile(root + "/docs/reference/licenses.md")
	if err != nil || !strings.HasSuffix(string(page), "\n\n"+table) {
		t.Errorf("docs/reference/licenses.md must end with this table; error %v\n\n%s", err, table)
	}
}

// linked returns the directories of the modules of others that packages import on Linux, by path.
func linked(t *testing.T, dir string, packages ...string) map[string]string {
	args := append([]string{"list", "-deps", "-f", "{{with .Module}}{{.Path}} {{.Dir}}{{end}}"}, packages...)
	modules := map[string]string{}
	for line := range strings.Lines(run(t, dir, []string{"GOOS=linux", "GOARCH=amd64"}, "go", args...)) {
		if path, dir, ok := strings.Cut(strings.TrimSpace(line), " "); ok && !strings.HasPrefix(path, module) {
			modules[path] = dir
		}
	}
	return modules
}

// rows returns a row for each combination of licenses that the modules have.
func rows(t *testing.T, with string, modules map[string]string) (table string) {
	byLicense := map[string][]string{}
	for _, path := range slices.Sorted(maps.Keys(modules)) {
		files, _ := filepath.Glob(filepath.Join(modules[path], "LICENSE*"))
		var text []byte
		for _, file := range files {
			b, _ := os.ReadFile(file) // without it no license is found
			text = append(text, b...)
		}
		words := strings.Join(strings.Fields(string(text)), " ")
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(phrases)), func(name string) bool {
			return !strings.Contains(words, phrases[name])
		})
		if len(names) == 0 {
			t.Errorf("%s has a license that this test does not know; read it before users get it", path)
		}
		license := strings.Join(names, ", ")
		byLicense[license] = append(byLicense[license], strings.TrimPrefix(path, "github.com/"))
	}
	for _, license := range slices.Sorted(maps.Keys(byLicense)) {
		table += fmt.Sprintf("| %s | %s | %s |\n", with, license, strings.Join(byLicense[license], ", "))
	}
	return table
}
