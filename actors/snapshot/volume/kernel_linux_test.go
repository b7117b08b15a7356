package volume

import (
	"bufio"
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"unsafe"

	"golang.org/x/sys/unix"
)

// mappedKiB returns how much of a file is in the page tables of this process.
func mappedKiB(t *testing.T, path string) (kib int) {
	t.Helper()
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		t.Fatal(err)
	}
	f, err := os.Open("/proc/self/smaps")
	if err != nil {
		t.Skip(err)
	}
	defer f.Close()

	lines, ofFile := bufio.NewScanner(f), false
	for lines.Scan() {
		switch words := strings.Fields(lines.Text()); {
		case !strings.HasSuffix(words[0], ":"):
			ofFile = strings.HasSuffix(lines.Text(), " "+path)
		case ofFile && words[0] == "Rss:":
			n, err := strconv.Atoi(words[1])
			if err != nil {
				t.Fatal(err)
			}
			kib += n
		}
	}
	if err := lines.Err(); err != nil {
		t.Fatal(err)
	}
	return kib
}

// TestRelease fills a volume and reads it. Little of the value log may stay in the page tables, the records must be as
// written, and the mapping must stay at its first address.
func TestRelease(t *testing.T) {
	const size, capacity = 100_000, 4 << 20
	dir := filepath.Join(t.TempDir(), "a directory")
	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	v, err := Create(Disk{}, dir, capacity, 1<<20, log)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := v.Remove(); err != nil {
			t.Error(err)
		}
	}()

	file, n := filepath.Join(dir, valueLog), 0
	for ; v.Fits([]Record{{[]byte{byte(n)}, content(n, size)}}); n++ {
		if _, err := v.Write([]Record{{[]byte{byte(n)}, content(n, size)}}); err != nil {
			t.Fatal(err)
		}
	}
	if now := mappedKiB(t, file); now != 0 {
		t.Errorf("%d KiB of the log are mapped after it was written", now)
	}

	if err := v.Sync(v.used); err != nil {
		t.Fatal(err)
	}
	onDisk, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for i := range n {
		want := content(i, size)
		got, err := v.Get([]byte{byte(i)}, nil)
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("record %d: got %d bytes, error %v; want the %d bytes that were written", i, len(got), err, size)
		}
		if !bytes.Contains(onDisk, want) {
			t.Errorf("record %d is not in the file", i)
		}
	}

	if now := mappedKiB(t, file); now > 2*mappedBytes>>10 { // the kernel also maps neighboring pages
		t.Errorf("%d KiB of the log are mapped after it was read", now)
	}
	if now := mappingOf(file); len(now) == 0 || !reflect.DeepEqual(now, v.writer.(*badgerWriter).mapped) {
		t.Errorf("the log is mapped at %v, and was at %v", now, v.writer.(*badgerWriter).mapped)
	}
}

// TestReadingTouchesNoForeignMemory reads a sealed volume while Badger is still closing it, and again after other
// memory was mapped at the addresses of Badger's mapping. Reading must not change that memory.
func TestReadingTouchesNoForeignMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		closing, slow := make(chan struct{}), true
		v := create(t, Disk{Fault: func(call, _ string) error {
			if call == "badger close" && slow {
				slow = false
				<-closing
			}
			return nil
		}})

		fill(t, v, 0, 300)
		if err := v.Suspend(); err != nil {
			t.Fatal(err)
		}
		checkWhole(t, v, 300)

		old := mappingOf(filepath.Join(v.dir, valueLog))
		close(closing)
		synctest.Wait() // Badger has closed

		var foreign [][]byte
		for _, m := range old {
			size := m.EndAddr - m.StartAddr
			start := *(*unsafe.Pointer)(unsafe.Pointer(&m.StartAddr)) // vet reports a direct conversion
			at, err := unix.MmapPtr(-1, 0, start, size, unix.PROT_READ|unix.PROT_WRITE,
				unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_FIXED_NOREPLACE)
			if err == unix.EEXIST {
				continue // it is still mapped
			}
			if err != nil {
				t.Fatal(err)
			}
			defer func() {
				if err := unix.MunmapPtr(at, size); err != nil {
					t.Error(err)
				}
			}()
			foreign = append(foreign, unsafe.Slice((*byte)(at), size))
		}
		if len(foreign) == 0 {
			t.Fatalf("Badger has removed none of its mappings %v", old)
		}

		for _, b := range foreign {
			copy(b, bytes.Repeat([]byte{0xaa}, len(b)))
		}
		checkWhole(t, v, 300)
		for _, b := range foreign {
			if n := len(b) - bytes.Count(b, []byte{0xaa}); n > 0 {
				t.Errorf("reading the volume has changed %d bytes of memory that is not its own", n)
			}
		}
		if err := v.Close(); err != nil {
			t.Error(err)
		}
	})
}
