package volume

import (
	"os"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

var (
	// Points before the calls of a Disk: those that need room, those that sync, rename or remove, and all others.
	writePoint  = failpoint.New("volume.write")
	syncPoint   = failpoint.New("volume.sync")
	renamePoint = failpoint.New("volume.rename")
	removePoint = failpoint.New("volume.remove")
	callPoint   = failpoint.New("volume.call")
	// syncedPoint follows each sync of a file or directory that has succeeded, and nothing else: a simulator takes
	// what the path has then for durable.
	syncedPoint = failpoint.New("volume.synced")

	sealAfterCrashPoint = failpoint.New("volume.seal-after-crash")
)

// pointOf returns the point before a call.
func pointOf(call string) *failpoint.Point {
	switch call {
	case "write", "reserve", "mkdir":
		return writePoint
	case "sync", "badger sync":
		return syncPoint
	case "rename":
		return renamePoint
	case "remove":
		return removePoint
	}
	return callPoint
}

// SyncFile makes a file durable that is open for writing.
func (d Disk) SyncFile(f *os.File) error {
	return d.sync(f.Name(), func() error { return durable.SyncFile(f) })
}

// SyncDir calls [durable.SyncDir] between the points of a sync.
func (d Disk) SyncDir(dir string) error {
	return d.sync(dir, func() error { return durable.SyncDir(dir) })
}

func (d Disk) sync(path string, call func() error) error {
	if d.IsView() {
		return nil
	}
	return d.try("sync", path, func() error {
		if err := call(); err != nil {
			return err
		}
		return syncedPoint.At(path)
	})
}
