package transfer

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// waitForSpace calls write, and calls it again while the volume is full. Meanwhile the status of the
// step names the file at path.
func (s *store) waitForSpace(ctx context.Context, path string, write func() error) error {
	return s.outage.RetryFor(ctx, write, func(err error) remote.Cause {
		if !isFull(err) {
			return remote.Cause{}
		}
		return remote.Cause{What: "space for " + path + " in " + s.dir, Remedy: "make room on that volume"}
	})
}

// move renames a file. If the new path is on another volume, it copies the file to a hidden name
// there first, so that the file still appears in one step.
func move(from, to string, modified time.Time) error {
	err := os.Rename(from, to)
	if !isOtherVolume(err) {
		return err
	}

	near := filepath.Join(filepath.Dir(to), hiddenDir+"-"+filepath.Base(from))
	if err = copyFile(from, near, modified); err == nil {
		err = durable.Rename(near, to)
	}
	if err != nil {
		_ = os.Remove(near) // the next attempt truncates it
		return err
	}
	return os.Remove(from)
}

// copyFile makes a durable copy of a file.
func copyFile(from, to string, modified time.Time) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, setModified(to, modified), out.Sync(), out.Close())
}

// manyFiles is the number of files above which syncing the whole volume first saves time.
const manyFiles = 32

// syncFiles makes the data of files in a directory durable.
func syncFiles(ctx context.Context, dir string, names map[string]bool) error {
	if len(names) > manyFiles {
		syncVolume(dir)
	}
	for name := range names {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := syncFile(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

func syncFile(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
