// Package names selects the files of a directory by their names.
package names

import (
	"path"
	"slices"
	"strings"
)

// A Filter decides which files are sent. Paths are relative and have slashes. The zero Filter
// accepts all files without a hidden or temporary name.
type Filter struct {
	// Hidden also accepts files and directories with hidden or temporary names.
	Hidden bool

	include, exclude, markers []pattern
}

// Include adds patterns of files to send. Without any, all files are sent.
func (f *Filter) Include(patterns ...string) error { return add(&f.include, patterns) }

// Exclude adds patterns of files and directories that are not sent.
func (f *Filter) Exclude(patterns ...string) error { return add(&f.exclude, patterns) }

// Markers adds patterns of markers. Only Exclude keeps these files from being sent.
func (f *Filter) Markers(patterns ...string) error { return add(&f.markers, patterns) }

// HasMarkers reports whether any file can be a marker.
func (f *Filter) HasMarkers() bool { return len(f.markers) > 0 }

// IsMarker reports whether a pattern of markers matches the file itself.
func (f *Filter) IsMarker(file string) bool {
	return slices.ContainsFunc(f.markers, func(p pattern) bool { return p.matchesFile(file) })
}

func add(to *[]pattern, texts []string) error {
	for _, text := range texts {
		p, err := parse(text)
		if err != nil {
			return err
		}
		*to = append(*to, p)
	}
	return nil
}

// Enters reports whether files below a directory may be accepted. The caller has entered the
// directories above it.
func (f *Filter) Enters(dir string) bool { return !f.Hides(dir, true) && !matchAny(f.exclude, dir) }

// Accepts reports whether a file is sent. The caller has entered its directory.
func (f *Filter) Accepts(file string) bool {
	if f.IsMarker(file) {
		return !matchAny(f.exclude, file)
	}
	return !f.Hides(file, false) && f.Selects(file)
}

// Selects reports whether the patterns choose a file, whatever its name.
func (f *Filter) Selects(file string) bool {
	return (len(f.include) == 0 || matchAny(f.include, file)) && !matchAny(f.exclude, file)
}

// Hides reports whether a file or directory is left out because its name is hidden or temporary. It
// is not if a pattern to include asks for such a name, as ".z*" and "*.tmp" do, and "*" does not.
func (f *Filter) Hides(file string, isDir bool) bool {
	name := path.Base(file)
	if f.Hidden || !isDir && f.IsMarker(file) {
		return false
	}
	return isHidden(name) && !f.asksFor(name, isHidden) || !isDir && isTemporary(name) && !f.asksFor(name, isTemporary)
}

// asksFor reports whether an element of a pattern to include matches a name and has its mark.
func (f *Filter) asksFor(name string, hasMark func(string) bool) bool {
	return slices.ContainsFunc(f.include, func(p pattern) bool {
		return slices.ContainsFunc(p.elements, func(e string) bool { return hasMark(e) && matchName(e, name) })
	})
}

func matchAny(patterns []pattern, file string) bool {
	if len(patterns) == 0 {
		return false
	}
	elements := strings.Split(file, "/")
	return slices.ContainsFunc(patterns, func(p pattern) bool { return p.matches(elements) })
}

// isHidden reports whether a file is hidden, or is the lock file of an office program.
func isHidden(name string) bool { return strings.HasPrefix(name, ".") || strings.HasPrefix(name, "~$") }

// temporary has the extensions that browsers, copying tools and instruments give to unfinished
// files.
var temporary = []string{".part", ".partial", ".filepart", ".crdownload", ".tmp"}

func isTemporary(name string) bool {
	ext := path.Ext(name)
	return slices.ContainsFunc(temporary, func(t string) bool { return strings.EqualFold(ext, t) })
}
