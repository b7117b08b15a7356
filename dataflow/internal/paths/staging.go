package paths

import (
	"iter"
	"path/filepath"
	"regexp"
	"strings"
)

// Discovered yields the elements of a file's path that [List] has found below a directory or by a wildcard, with their
// offsets. It omits elements that the listed path asks for: by name, or by a pattern that begins with a dot or an
// underscore.
func Discovered(listed, file string) iter.Seq2[int, string] {
	const separator = string(filepath.Separator)
	return func(yield func(int, string) bool) {
		if file == listed {
			return
		}
		var asked []string // List returns clean paths, so their elements line up with these
		if clean := filepath.Clean(listed); clean != "." {
			asked = strings.Split(strings.TrimSuffix(clean, separator), separator)
		}
		at := 0
		for i, name := range strings.Split(file, separator) {
			isAsked := i < len(asked) && (asked[i] == name || hiddenPattern.MatchString(asked[i]))
			if !isAsked && !yield(at, name) {
				return
			}
			at += len(name) + len(separator)
		}
	}
}

var (
	// hiddenPattern matches the patterns that spell out a leading dot or underscore.
	hiddenPattern = regexp.MustCompile(`^[\\[]?[._]`)
	// stagingName matches the directories in which Hadoop, Spark, Hive and Impala keep files until they commit them.
	stagingName = regexp.MustCompile(`^_(temporary|staging|tmp|task_tmp|_magic|impala_insert_staging)([-_.][^=]*)?$`)
	// outputName matches the end of the names that sinks give to committed files and objects.
	outputName = regexp.MustCompile(`-\d{4,}-\d{8,}-\d{3,}\.\w+(\.gz|\.zst)?$`)
)

// IsOutput reports whether a sink may have written the file at a relative path with slashes. None writes below a dot.
func IsOutput(path string) bool {
	return outputName.MatchString(path) && !strings.Contains("/"+path, "/.")
}

// ListCommitted is like [List], but leaves out the files in staging directories, such as _temporary, unless the path
// asks for them.
func ListCommitted(path string) (Listing, error) {
	all, err := List(path)
	l := Listing{Unlisted: all.Unlisted, Missing: all.Missing}
	for i, file := range all.Files {
		if !isStaged(path, file) {
			l.Files, l.Infos = append(l.Files, file), append(l.Infos, all.Infos[i])
		}
	}
	return l, err
}

// isStaged reports whether a listed file is in a staging directory. A sink's partition may have the same name.
func isStaged(listed, file string) bool {
	if !strings.HasPrefix(file, "_") && !strings.Contains(file, string(filepath.Separator)+"_") {
		return false // the usual case, for each followed file in each round
	}
	for at, name := range Discovered(listed, file) {
		if isDir := at+len(name) < len(file); isDir && stagingName.MatchString(name) {
			return !IsOutput(filepath.ToSlash(file[at:]))
		}
	}
	return false
}
