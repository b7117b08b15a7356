package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

const fenceName = "EPOCH"

// A fence decides which senders may write a replica.
type fence struct {
	epoch uint64 // epoch of the last sender
	least uint64 // lowest epoch that is still admitted
}

// admit returns a function that admits a sender of the given epoch and refuses lower epochs from then on.
func admit(epoch uint64) func(fence) (fence, error) {
	return func(f fence) (fence, error) {
		if epoch < f.least {
			return f, fmt.Errorf("%w: the sender is of epoch %d, and %d is the least", ErrEpoch, epoch, f.least)
		}
		return fence{epoch, epoch}, nil
	}
}

// closeEpoch refuses further senders of the last sender's epoch.
func closeEpoch(f fence) (fence, error) { return fence{f.epoch, f.epoch + 1}, nil }

// keepFence changes nothing.
func keepFence(f fence) (fence, error) { return f, nil }

func readFence(dir string) (f fence, err error) {
	b, err := os.ReadFile(filepath.Join(dir, fenceName))
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err == nil {
		b, err = volume.CutChecksum(b)
	}
	if err == nil {
		_, err = fmt.Sscanf(string(b), "epoch %d\nleast %d\n", &f.epoch, &f.least)
	}
	if err != nil {
		err = fmt.Errorf("read %s: %w", filepath.Join(dir, fenceName), err)
	}
	return f, err
}

// store writes the fence durably. It overwrites the file in place, because a full disk has no space for a new one and
// must still be able to refuse senders. The text always has the same length, and it is far shorter than the unit in
// which disks write, so a power cut cannot tear it.
func (f fence) store(dir string) error {
	text := volume.AppendChecksum(fmt.Appendf(nil, "epoch %020d\nleast %020d\n", f.epoch, f.least))
	file, err := os.OpenFile(filepath.Join(dir, fenceName), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, volume.Disk{}.SyncFile(file), file.Close(), volume.Disk{}.SyncDir(dir))
}
