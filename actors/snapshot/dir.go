package snapshot

import (
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

// ReadManifests returns the checkpoints of a state directory, oldest first. It opens and locks nothing, so a flow may
// write to the directory at the same time. It omits damaged checkpoints and does not look for missing segments;
// [Checkpoints] reports both. Some manifests may be excerpts.
func ReadManifests(dir string) (owner Identity, all []*Manifest, err error) {
	defer wrap(&err, "read state directory %s", dir)
	d := volume.Disk{}
	if owner, err = readIdentity(d, dir); err != nil {
		return owner, nil, err
	}

	// If a manifest is missing, the flow has probably retired its checkpoint since the catalogue was read, so another
	// attempt reads the new catalogue. After three attempts the checkpoint counts as damaged.
	for range 3 {
		c, err := readCatalogueIn(d, dir)
		if err != nil {
			return owner, nil, err
		}

		s := Store{cfg: Config{Dir: dir, Flow: owner.Flow, disk: d}} // only for loadManifest
		all = nil
		for _, e := range c.entries {
			if m, err := s.loadManifest(e.ID); err == nil {
				all = append(all, m)
			}
		}
		if len(all) == len(c.entries) {
			break
		}
	}
	return owner, all, nil
}

// ReplicateDir sends all files of a closed state directory to a replica, and returns when they are durable there. The
// caller has verified it with [ScrubDir]. For an open directory, use [Store.AddReplica].
func ReplicateDir(dir string, to Replica) (err error) {
	defer wrap(&err, "copy state directory %s", dir)
	d := volume.Disk{Replicas: &volume.Replicas{Root: dir}}
	names, err := d.List(dir)
	if err != nil {
		return err
	}

	c, err := readCatalogueIn(d, dir)
	if err == nil {
		err = commitlog.Send(d, dir, c.logs, to)
	}
	if err != nil {
		return err
	}

	// Volumes come before the manifests that refer to them. The identity comes last, because a directory without it
	// is not a state directory yet.
	for _, prefix := range []string{volumePrefix, manifestPrefix, catalogueName, identityName} {
		for _, name := range names {
			if !strings.HasPrefix(name, prefix) {
				continue
			}
			if err := copyTree(d, filepath.Join(dir, name), to); err != nil {
				return err
			}
		}
	}
	to.Apply(volume.Change{Op: volume.Retain, Path: strings.Join(names, "\n")})
	return to.Sync()
}

// copyTree sends a file, or all files below a directory, to a replica. The files of a volume go in the order of their
// names, in which its seal follows the files that it seals.
func copyTree(d volume.Disk, root string, to Replica) error {
	return filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		return d.CopyTo(to, path)
	})
}
