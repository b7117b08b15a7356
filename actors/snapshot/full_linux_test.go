//go:build system

package snapshot

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

const fileSizeDirEnv = "FLYBALL_SNAPSHOT_FILE_SIZE_DIR"

// TestFileSizeLimit runs exceedFileSize in another process, because the limit applies to every file that a
// process writes, and "go test" logs the files that a test opens.
func TestFileSizeLimit(t *testing.T) { writers.Each(t, testFileSizeLimit) }

func testFileSizeLimit(t *testing.T) {
	if dir := os.Getenv(fileSizeDirEnv); dir != "" {
		exceedFileSize(t, dir)
		return
	}
	cmd := exec.Command(os.Args[0], "-test.run="+t.Name(), "-test.v")
	cmd.Env = append(os.Environ(), fileSizeDirEnv+"="+t.TempDir())
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
}

// exceedFileSize limits the size of files, so that writes in the middle of a checkpoint fail as on a full disk.
func exceedFileSize(t *testing.T, dir string) {
	s := openTest(t, dir)
	o := begin(t, s)
	o.publish(t, 1, o.write(t, 1, 50<<10, groupsUpTo(10)...))

	var old syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_FSIZE, &old); err != nil {
		t.Fatal(err)
	}
	small := old
	small.Cur = 256 << 10
	if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &small); err != nil {
		t.Fatal(err)
	}
	if err := fill(s, o.g, 2); err == nil {
		t.Error("writing beyond the limit: got nil")
	}
	m := latest(t, s)
	if m.ID != 1 {
		t.Errorf("Latest: got checkpoint %d, want 1", m.ID)
	}
	checkWhole(t, s, m)

	if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &old); err != nil {
		t.Fatal(err)
	}
	o.publish(t, 3, o.write(t, 3, 50<<10, groupsUpTo(100)...))
	checkWhole(t, s, latest(t, s))
}

// fill writes 64 MB of segments, or fewer until a write fails.
func fill(s *Store, g Generation, id uint64) error {
	w, err := s.NewWriter(g, id, "t", nil)
	if err != nil {
		return err
	}
	data := make([]byte, 64<<10)
	for i := range 1000 {
		if _, err := w.Put(Segment{Step: "s", KeyGroup: uint16(i)}, data); err != nil {
			return errors.Join(err, w.Flush())
		}
	}
	return w.Flush()
}

const fullDirEnv = "FLYBALL_SNAPSHOT_FULL_DIR"

// TestDiskFull runs fillDisk in a user namespace, in which it may mount a small file system.
func TestDiskFull(t *testing.T) { writers.Each(t, testDiskFull) }

func testDiskFull(t *testing.T) {
	if dir := os.Getenv(fullDirEnv); dir != "" {
		fillDisk(t, dir)
		return
	}
	cmd := exec.Command(os.Args[0], "-test.run="+t.Name(), "-test.v")
	cmd.Env = append(os.Environ(), fullDirEnv+"="+t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}},
	}
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Skipf("no user namespaces: %v", err)
	}
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(out, []byte("--- SKIP")) {
		t.Skip("cannot mount a file system in a user namespace")
	}
}

// fillDisk fills a file system of 40 MB with segments and with another file.
func fillDisk(t *testing.T, dir string) {
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=40m"); err != nil {
		t.Skipf("cannot mount: %v", err)
	}
	s, err := Open(testConfig(t, dir))
	if err != nil {
		t.Fatal(err)
	}

	// The plain writer keeps no ballast, so the disk may fill before a volume is sealed in the background. Close then
	// reports that, and the next Open needs room for the seal.
	others, hasBallast := dir+"/others", !writers.IsPlain(t)
	if !hasBallast {
		if err := (volume.Disk{}).Reserve(others, 1<<20); err != nil {
			t.Fatal(err)
		}
	}

	o := begin(t, s)
	o.publish(t, 1, o.write(t, 1, 50<<10, groupsUpTo(10)...))
	for id := uint64(2); id < 5; id++ {
		if err := fill(s, o.g, id); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("fill the disk: got %v, want ENOSPC", err)
		}
	}

	for n := int64(1); (volume.Disk{}).Reserve(others, n<<16) == nil; n++ { // take the remaining space
	}
	if err := fill(s, o.g, 5); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("write to a full disk: got %v, want ENOSPC", err)
	}
	if m := latest(t, s); m.ID != 1 {
		t.Errorf("Latest: got checkpoint %d, want 1", m.ID)
	} else {
		checkWhole(t, s, m)
	}
	if err := s.Close(); err != nil && (hasBallast || !errors.Is(err, syscall.ENOSPC)) {
		t.Errorf("Close on a full disk: %v", err)
	}

	if err := os.Remove(others); err != nil {
		t.Fatal(err)
	}
	s = openTest(t, dir)
	checkWhole(t, s, latest(t, s))
	collect(t, s)
	o = begin(t, s)
	id := s.NextCheckpoint()
	o.publish(t, id, o.write(t, id, 50<<10, groupsUpTo(50)...))
	checkWhole(t, s, latest(t, s))
}
