package remote

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// The directories of a bucket.
const (
	ownersDir      = "owners/"
	packsDir       = "packs/"
	checkpointsDir = "checkpoints/"
	savepointsDir  = "savepoints/"
	logDir         = "log/"
	doubtsDir      = "doubts/"
)

// A stamp is the name of an owner or a pack.
type stamp struct {
	generation snapshot.Generation
	id         string // a ULID
}

func (s stamp) in(dir string) string { return fmt.Sprintf("%s%020d-%s", dir, s.generation, s.id) }

// parseStamp returns false if the name is not one that [stamp.in] returns.
func parseStamp(dir, name string) (s stamp, ok bool) {
	const ulidLength = 26
	_, err := fmt.Sscanf(strings.TrimPrefix(name, dir), "%d-%s", &s.generation, &s.id)
	return s, err == nil && len(s.id) == ulidLength && s.in(dir) == name
}

// A version is the name of a record. It is stored, so its fields keep their names.
type version struct {
	Savepoint  bool
	Generation snapshot.Generation // of the writer
	Number     uint64              // of the checkpoint; 0 for the beginning of the flow
	Sequence   uint64              // counts the records of the writer
}

func (v version) String() string {
	dir := checkpointsDir
	if v.Savepoint {
		dir = savepointsDir
	}
	return fmt.Sprintf("%s%020d-%020d-%d", dir, v.Generation, v.Number, v.Sequence)
}

// parseVersion returns false if the name is not one that [version.String] returns.
func parseVersion(name string) (v version, ok bool) {
	dir, rest, _ := strings.Cut(name, "/")
	v.Savepoint = dir+"/" == savepointsDir
	_, err := fmt.Sscanf(rest, "%d-%d-%d", &v.Generation, &v.Number, &v.Sequence)
	return v, err == nil && v.String() == name
}

// compare orders records by age.
func (v version) compare(w version) int {
	return cmp.Or(cmp.Compare(v.Generation, w.Generation), cmp.Compare(v.Number, w.Number),
		cmp.Compare(v.Sequence, w.Sequence))
}

// An entryName is the name of an entry of a commit log.
type entryName struct {
	generation snapshot.Generation
	id         uint64
}

func (n entryName) String() string { return fmt.Sprintf("%s%020d-%020d", logDir, n.generation, n.id) }

// parseEntryName returns false if the name is not one that [entryName.String] returns.
func parseEntryName(name string) (n entryName, ok bool) {
	_, err := fmt.Sscanf(name, logDir+"%d-%d", &n.generation, &n.id)
	return n, err == nil && n.String() == name
}

func (n entryName) compare(m entryName) int {
	return cmp.Or(cmp.Compare(n.generation, m.generation), cmp.Compare(n.id, m.id))
}

// isOwnName reports whether a flow could have written an object in one of the directories.
func isOwnName(dir, name string) bool {
	_, isStamp := parseStamp(dir, name)
	_, isVersion := parseVersion(name)
	_, isEntry := parseEntryName(name)
	_, isDoubt := parseDoubt(name)
	return isStamp || isVersion || isEntry || isDoubt || dir == spillDir
}
