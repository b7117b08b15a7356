package snapshot

import (
	"fmt"
	"net/url"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

// DirFor returns the directory below parent for a name that a user has chosen, such as a job's name. Different names
// get different directories, also on macOS and Windows, which ignore case.
func DirFor(parent, name string) string {
	usual, other := url.PathEscape(name), portableName(name)
	if runtime.GOOS != "linux" {
		usual, other = other, usual
	}
	if other != usual {
		stored, _ := volume.Disk{}.List(parent) // the first use of the directory reports an error that matters
		if slices.Contains(stored, other) {     // by an earlier release, or on another system
			return filepath.Join(parent, other)
		}
	}
	return filepath.Join(parent, usual)
}

// portableName is [url.PathEscape], and also escapes capitals and, for Windows, colons, a final dot, and the
// names of devices.
func portableName(name string) string {
	stem, _, _ := strings.Cut(name, ".")
	devices := []string{"con", "prn", "aux", "nul", "com", "lpt"}
	isDevice := slices.Contains(devices, strings.TrimRight(stem, "0123456789"))
	var b strings.Builder
	for i, c := range []byte(name) {
		if 'A' <= c && c <= 'Z' || c == ':' || c == '.' && i == len(name)-1 || isDevice && i == 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteString(url.PathEscape(name[i : i+1]))
		}
	}
	return b.String()
}
