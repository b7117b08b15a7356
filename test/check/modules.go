package check

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

var moduleRules = []Rule{
	{"modules", "a module that the Makefile does not list is not built, tested or looked at", checkModules},
	{"requirements", "whoever requires a module gets all that it requires", checkRequirements},
	{"long-tests", "a test that needs the flag -long runs only in the packages of LONG", checkLongTests},
	{"raced", "memory that goroutines share is tested under the race detector", checkRaced},
	{"connector-modules", "whoever uses one connector does not get the client of another", checkConnectorModules},
	{"installable", "go install refuses a module with a replace line", checkInstallable},
}

// connectorModules are the modules that programs require for one connector each.
var connectorModules = []string{
	"dataflow/kafka", "dataflow/objects", "dataflow/parquet", "dataflow/postgres", "dataflow/registry",
}

// webSources has a go.mod only to stay out of the root module. It has no Go code.
const webSources = "cluster/console/web"

// modules returns the directories with a go.mod, except test data and webSources.
func modules(t *Tree) (dirs []string) {
	for p := range t.Text {
		if path.Base(p) == "go.mod" && !strings.Contains(p, "/testdata/") && path.Dir(p) != webSources {
			dirs = append(dirs, path.Dir(p))
		}
	}
	return dirs
}

func checkModules(t *Tree) (found []Finding) {
	listed := listedInMakefile(t, "MODULES")
	for _, dir := range modules(t) {
		if !slices.Contains(listed, dir) {
			text := "this module is not in MODULES of the Makefile; add " + dir
			found = append(found, Finding{path.Join(dir, "go.mod"), 0, text})
		}
	}
	return found
}

// listedInMakefile returns the words of a variable's value.
func listedInMakefile(t *Tree, variable string) []string {
	text := strings.ReplaceAll(t.Text["Makefile"], "\\\n", " ")
	line := regexp.MustCompile(`(?m)^` + variable + ` := (.*)$`).FindStringSubmatch(text)
	if line == nil {
		return nil
	}
	return strings.Fields(line[1])
}

// checkLongTests finds test files that import test/kit/long in packages that the search "long" leaves out.
func checkLongTests(t *Tree) (found []Finding) {
	listed := listedInMakefile(t, "LONG")
	for _, f := range t.Go {
		for _, spec := range f.Syntax.Imports {
			if importPath(spec) == Module+"/test/kit/long" && !slices.Contains(listed, "./"+f.Dir()) {
				text := "this package is not in LONG of the Makefile; add ./" + f.Dir()
				found = append(found, f.at(spec.Pos(), "%s", text))
			}
		}
	}
	return found
}

// checkRaced finds product code of the root module that shares memory between goroutines and that make race leaves out.
// The other modules with such code are tested under the detector as a whole.
func checkRaced(t *Tree) (found []Finding) {
	var raced []string
	for _, pattern := range listedInMakefile(t, "RACED") {
		raced = append(raced, strings.Replace(strings.TrimPrefix(pattern, "./"), "...", "**", 1))
	}
	dirs := modules(t)
	shares := func(u use) bool { return slices.Contains([]power{spawn, lock, atomic, pool}, u.Power) }
	for _, f := range t.Go {
		if f.IsTest() || match("test/**", f.Dir()) || moduleOf(dirs, f.Dir()) != "." || matchAny(raced, f.Dir()) {
			continue
		}
		if slices.ContainsFunc(uses(f), shares) {
			found = append(found, Finding{f.Path, 0, "this package is not in RACED of the Makefile; add ./" + f.Dir()})
		}
	}
	return found
}

// checkConnectorModules finds lines in the go.mod of a connector that name another connector.
func checkConnectorModules(t *Tree) (found []Finding) {
	for _, dir := range connectorModules {
		file := path.Join(dir, "go.mod")
		for i, line := range strings.Split(t.Text[file], "\n") {
			for _, other := range connectorModules {
				if other != dir && slices.Contains(strings.Fields(line), Module+"/"+other) {
					found = append(found, Finding{file, i + 1, dir + " may not require " + other})
				}
			}
		}
	}
	return found
}

var replacement = regexp.MustCompile(`^\s*replace\b`)

// checkInstallable finds replace lines in modules with a go.work, which programs have so that they can be installed.
func checkInstallable(t *Tree) (found []Finding) {
	for _, dir := range modules(t) {
		if _, ok := t.Text[path.Join(dir, "go.work")]; !ok {
			continue
		}
		file := path.Join(dir, "go.mod")
		for i, line := range strings.Split(t.Text[file], "\n") {
			if replacement.MatchString(line) {
				found = append(found, Finding{file, i + 1, "move this replacement to go.work"})
			}
		}
	}
	return found
}

// checkRequirements finds direct requirements of a go.mod that no file of the module imports.
func checkRequirements(t *Tree) (found []Finding) {
	imported := map[string][]string{} // by module
	dirs := modules(t)
	for _, f := range t.Go {
		dir := moduleOf(dirs, f.Dir())
		for _, spec := range f.Syntax.Imports {
			imported[dir] = append(imported[dir], importPath(spec))
		}
	}
	for _, dir := range dirs {
		file := path.Join(dir, "go.mod")
		for i, line := range strings.Split(t.Text[file], "\n") {
			name := required(line)
			uses := func(p string) bool { return under([]string{name}, p) }
			if name != "" && !slices.ContainsFunc(imported[dir], uses) {
				text := "no file of this module imports " + name + "; run go mod tidy"
				found = append(found, Finding{file, i + 1, text})
			}
		}
	}
	return found
}

// moduleOf returns the innermost module that contains a directory.
func moduleOf(modules []string, dir string) string {
	for !slices.Contains(modules, dir) && dir != "." {
		dir = path.Dir(dir)
	}
	return dir
}

var requirement = regexp.MustCompile(`^(?:\t|require )(\S+\.\S+) v\S+$`)

// required returns the module that a line of a go.mod requires directly, or "".
func required(line string) string {
	if m := requirement.FindStringSubmatch(line); m != nil {
		return m[1]
	}
	return ""
}
