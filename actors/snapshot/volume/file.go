package volume

import (
	"fmt"
	"io/fs"
	"os"
)

// A File is a file of a [Disk] that stays open for writing. Replicas do not get its changes.
type File struct {
	disk Disk
	file *os.File
	info fs.FileInfo
}

// OpenFile opens an existing file.
func (d Disk) OpenFile(path string) (*File, error) {
	f := &File{disk: d}
	err := d.try("open", path, func() (err error) {
		if f.file, err = d.open(path, os.O_WRONLY); err != nil {
			return err
		}
		if f.info, err = f.file.Stat(); err != nil {
			_ = f.file.Close() // nothing is written
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

// WriteAt writes b at an offset.
func (f *File) WriteAt(b []byte, offset int64) error {
	return f.disk.try("write", f.file.Name(), func() error {
		_, err := f.file.WriteAt(b, offset)
		return err
	})
}

// Sync makes the contents durable.
func (f *File) Sync() error { return f.disk.SyncFile(f.file) }

// CheckName returns an error if the file has been removed or replaced. Writes would still succeed.
func (f *File) CheckName() error {
	found, err := os.Stat(f.file.Name())
	if err == nil && !os.SameFile(found, f.info) {
		err = fmt.Errorf("another file has taken the place of %s", f.file.Name())
	}
	return err
}

// Close closes the file.
func (f *File) Close() error { return f.file.Close() }
