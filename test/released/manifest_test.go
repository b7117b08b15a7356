//go:build system

package released

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// latestManifest returns the latest checkpoint of a flow. It is empty if there is none, or if the flow has just deleted
// it.
func latestManifest(name string) *snapshot.Manifest {
	dir := stateOf(name)
	want, m := fmt.Sprintf("checkpoint-%08d", latestCheckpoint(dir)), new(snapshot.Manifest)
	_ = filepath.WalkDir(dir, func(path string, _ os.DirEntry, _ error) error {
		if filepath.Base(path) == want {
			record, _ := os.ReadFile(path)
			_ = m.UnmarshalBinary(record)
		}
		return nil
	})
	return m
}

// hasSplit reports whether a flow's latest checkpoint has a split of some kind.
func hasSplit(name string, is func(snapshot.SplitOffset) bool) bool {
	return slices.ContainsFunc(latestManifest(name).Tasks, func(t snapshot.TaskSnapshot) bool {
		return slices.ContainsFunc(t.Splits, is)
	})
}
