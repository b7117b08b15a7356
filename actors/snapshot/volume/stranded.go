package volume

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// A volume is stranded if it is closed and cannot be sealed, as on a full disk. Badger must stay open, because it
// empties the log of keys when it closes. Its files would then keep their space until the process ends, even after
// their removal. So the process remembers such a volume until the log is no longer needed: until [Open] has sealed the
// directory, or it is about to be removed.
type strandedVolume struct {
	*Volume
	work fs.FileInfo // of Badger's directory
}

var stranded struct {
	sync.Mutex
	volumes []strandedVolume
}

// strand remembers a volume whose Badger stays open.
func (v *Volume) strand() {
	work, err := os.Stat(v.workPath(""))
	if err != nil { // Badger does not close without its directory
		return
	}
	stranded.Lock()
	defer stranded.Unlock()
	stranded.volumes = append(stranded.volumes, strandedVolume{v, work})
}

// isIn reports whether the volume is still where it was, and that is a directory or lies below it.
func (v strandedVolume) isIn(dir string) bool {
	if below, err := filepath.Rel(dir, v.dir); err != nil || !filepath.IsLocal(below) {
		return false
	}
	now, err := os.Stat(v.workPath(""))
	return err == nil && os.SameFile(now, v.work)
}

// Release closes the files that volumes in a directory have kept open because they could not be sealed. It reports
// whether there were any. Their records are lost unless they have been sealed since, so call it only to remove the
// directory.
func Release(dir string) bool {
	var found []*Volume
	stranded.Lock()
	stranded.volumes = slices.DeleteFunc(stranded.volumes, func(v strandedVolume) bool {
		if !v.isIn(dir) {
			return false
		}
		found = append(found, v.Volume)
		return true
	})
	stranded.Unlock()

	for _, v := range found {
		v.mu.Lock()
		v.dropWriter()
		v.mu.Unlock()
	}
	return len(found) > 0
}

// dropWriter closes Badger without a seal, if it is open. The caller holds mu.
func (v *Volume) dropWriter() {
	if v.writer == nil {
		return
	}
	w := v.writer
	v.writer, v.sealed, v.closed = nil, true, true
	v.closeWriter(w)
}
