//go:build system || servers

package released

import (
	"encoding/binary"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var logFile = regexp.MustCompile(`^log-\d{8}$`)

// commitLogs returns the files of commit logs below a directory.
func commitLogs(dir string) (paths []string) {
	_ = filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err == nil && logFile.MatchString(e.Name()) { // a directory may be removed while it is listed
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

// The layout of a commit log. Its header ends with a note of the synced length. The head of a record begins with its
// number and its length.
const logNoteAt, logHeaderBytes, logHeadBytes = 20, 40, 20

// readLog returns a commit log, and the ends of its records. The first record is a marker, the others are commits.
func readLog(t *testing.T, path string) (log []byte, ends []int) {
	t.Helper()
	log, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for at := logHeaderBytes; at+logHeadBytes <= len(log) && binary.LittleEndian.Uint64(log[at:]) != 0; {
		if at += logHeadBytes + int(binary.LittleEndian.Uint32(log[at+8:])); at <= len(log) {
			ends = append(ends, at)
		}
	}
	return log, ends
}

// requireCommits ends a test unless a log below a directory has commits.
func requireCommits(t *testing.T, dir string) {
	t.Helper()
	for _, path := range commitLogs(dir) {
		if _, ends := readLog(t, path); len(ends) > 1 {
			return
		}
	}
	t.Fatalf("%s has no commit in its logs %v", dir, commitLogs(dir))
}

// served returns a number in a served table, or 0 if the row is missing. It reports whether the table has answered.
func served(address, table, key string) (n int, ok bool) {
	status, _, text, _ := answer("GET", address, "/tables/"+table+"/"+key, "")
	if status != http.StatusOK {
		return 0, status == http.StatusNotFound
	}
	n, err := strconv.Atoi(strings.TrimSpace(text))
	return n, err == nil
}

// A tableEvent is the data of an event at /watch, for a table of numbers.
type tableEvent struct {
	Start   bool
	Changes []struct {
		Key string
		Row int
	}
	Commit any
}
