package snapshot

import (
	"bytes"
	"cmp"
	"runtime/debug"
	"strings"
)

// thisRelease names the running program: its version of Flyball, and its own version and revision.
var thisRelease = releaseOf(debug.ReadBuildInfo())

const enginePath = "github.com/flyball-stream/flyball"

// releaseOf returns the name of the program with the given build information, for example "Flyball v1.2.0 in
// example.com/shop (devel), revision 1a2b3c4d5e6f". A version is "(devel)" if the build does not know it, because there
// is no tag or the module was replaced by a directory.
func releaseOf(info *debug.BuildInfo, ok bool) string {
	if !ok {
		return "Flyball of an unknown version"
	}

	engine := info.Main
	for _, m := range info.Deps {
		if m.Path == enginePath && m.Replace != nil {
			engine = *m.Replace
		} else if m.Path == enginePath {
			engine = *m
		}
	}

	text := "Flyball " + cmp.Or(engine.Version, "(devel)")
	if info.Main.Path != enginePath {
		text += " in " + cmp.Or(info.Main.Path, "a program") + " " + cmp.Or(info.Main.Version, "(devel)")
	}

	recorded := map[string]string{}
	for _, s := range info.Settings {
		recorded[s.Key] = s.Value
	}
	if revision := recorded["vcs.revision"]; revision != "" {
		text += ", revision " + revision[:min(12, len(revision))]
		if recorded["vcs.modified"] == "true" {
			text += " with changes"
		}
	}
	return text
}

// releasePrefix begins the last line of a record, which names the release that wrote it. The line follows the value,
// where no release reads on, so it can be found whatever the format of the value is.
const releasePrefix = "\nwritten by "

// releaseIn returns the name of the release that wrote a record, or "" if the record does not contain one.
func releaseIn(record []byte) string {
	i := bytes.LastIndex(record, []byte(releasePrefix))
	if i < 0 {
		return ""
	}
	name := string(record[i+len(releasePrefix):])
	if strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r > '~' }) {
		return "" // the prefix was a part of the value
	}
	return name
}
