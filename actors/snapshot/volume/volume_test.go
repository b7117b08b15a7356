package volume

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

// content returns n pseudorandom bytes that depend on i.
func content(i, n int) []byte {
	r := rand.New(rand.NewPCG(1, uint64(i)))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

// TestFailedCallsAreReported checks that the owner of a disk hears of an error, and can tell a broken device.
func TestFailedCallsAreReported(t *testing.T) {
	var got error
	d := Disk{Fault: func(string, string) error { return syscall.EIO }, Failed: func(err error) { got = err }}
	if err := d.SyncDir(t.TempDir()); got != err || !FailedDevice(got) || FailedDevice(syscall.ENOSPC) {
		t.Errorf("got %v, want %v", got, err)
	}
}

func testLog(t testing.TB) *slog.Logger { return slog.New(slog.NewTextHandler(t.Output(), nil)) }

func create(t testing.TB, d Disk) *Volume {
	t.Helper()
	d.Fault = writers.Fault(t, d.Fault)
	v, err := Create(d, filepath.Join(t.TempDir(), "volume"), 4<<20, 1<<20, testLog(t))
	if err != nil {
		t.Fatal(err)
	}
	if _, isPlain := v.writer.(*plainWriter); writers.IsPlain(t) && !isPlain {
		t.Fatalf("the volume has a %T, want the plain writer", v.writer)
	}
	return v
}

// key returns the key of record i, which contains the checksum of its value.
func key(i int, value []byte) []byte {
	return fmt.Appendf(nil, "%04d %08x", i, crc32.ChecksumIEEE(value))
}

// fill writes the records in [from, to), long and short ones, and syncs them.
func fill(t testing.TB, v *Volume, from, to int) {
	t.Helper()
	var at int64
	for i := from; i < to; i++ {
		value := content(i, i%3*5000+10)
		var err error
		if at, err = v.Write([]Record{{key(i, value), value}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := v.Sync(at); err != nil {
		t.Fatal(err)
	}
}

var errWrong = errors.New("a value is not as written")

// countWhole returns the number of records whose value is as written.
func countWhole(v *Volume) (n int, err error) {
	var keys [][]byte
	err = v.EachKey(func(k []byte) { keys = append(keys, bytes.Clone(k)) })
	for _, k := range keys {
		value, readErr := v.Get(k, nil)
		i := 0
		if readErr != nil {
			err = errors.Join(err, readErr)
		} else if _, e := fmt.Sscanf(string(k), "%d", &i); e != nil || !bytes.Equal(k, key(i, value)) {
			err = errors.Join(err, errWrong)
		} else {
			n++
		}
	}
	return n, err
}

func checkWhole(t testing.TB, v *Volume, want int) {
	t.Helper()
	if n, err := countWhole(v); n != want || err != nil {
		t.Errorf("%d records are whole, error %v; want %d", n, err, want)
	}
}

// crashed copies the directory of an open volume, as a crash would leave it.
func crashed(t testing.TB, v *Volume) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "crashed")
	if err := os.CopyFS(dir, os.DirFS(v.dir)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestLife reads a volume while it is written, sealed, opened again, and recovered from a crash.
func TestLife(t *testing.T) { writers.Each(t, testLife) }

func testLife(t *testing.T) {
	v := create(t, Disk{})
	fill(t, v, 0, 50)
	checkWhole(t, v, 50)
	left := crashed(t, v)
	fill(t, v, 10, 60) // some keys exist already
	for range 2 {
		if err := v.Suspend(); err != nil {
			t.Fatal(err)
		}
		checkWhole(t, v, 60)
	}
	if _, err := v.Write([]Record{{[]byte("k"), nil}}); err == nil || v.Fits(nil) {
		t.Errorf("a sealed volume takes records: %v", err)
	}
	size := v.Size()
	if size > 600_000 {
		t.Errorf("the volume takes %d bytes, want at most 600,000", size)
	}
	if err := v.Close(); err != nil {
		t.Fatal(err)
	}

	for dir, want := range map[string]int{v.dir: 60, left: 50} {
		again, err := Open(Disk{}, dir, testLog(t))
		if err != nil {
			t.Fatal(err)
		}
		checkWhole(t, again, want)
		if again.Size() > size {
			t.Errorf("after reopening the volume takes %d bytes, want at most %d", again.Size(), size)
		}
		if err := again.Remove(); err != nil {
			t.Error(err)
		}
		if files, err := os.ReadDir(filepath.Dir(dir)); err != nil || len(files) > 0 {
			t.Errorf("Remove has left the files %v, error %v", files, err)
		}
	}
}

// TestFull writes records until no more fit, few long ones and many short ones. Each record that fits must be written.
func TestFull(t *testing.T) { writers.Each(t, testFull) }

func testFull(t *testing.T) {
	for _, size := range []int{0, 255, 256, 60_000} {
		v := create(t, Disk{})
		n := 0
		for ; ; n++ {
			recs := []Record{{content(n, MaxKey), content(n, size)}}
			if !v.Fits(recs) {
				break
			}
			if _, err := v.Write(recs); err != nil {
				t.Fatalf("%d bytes: record %d: %v", size, n, err)
			}
		}
		if n < 50 {
			t.Errorf("%d bytes: %d records fit, want more", size, n)
		}
		if err := v.Remove(); err != nil {
			t.Error(err)
		}
	}
}

// TestLostValues truncates the value log, as a power cut does if keys have reached the disk before their values. The
// synced records must be there, and the others must be reported as damaged.
func TestLostValues(t *testing.T) { writers.Each(t, testLostValues) }

func testLostValues(t *testing.T) {
	v := create(t, Disk{})
	fill(t, v, 0, 20)
	durable := v.used
	fill(t, v, 20, 40)
	dir := crashed(t, v)
	if err := os.Truncate(filepath.Join(dir, valueLog), durable); err != nil {
		t.Fatal(err)
	}

	left, err := Open(Disk{}, dir, testLog(t))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 20 {
		value := content(i, i%3*5000+10)
		if got, err := left.Get(key(i, value), nil); err != nil || !bytes.Equal(got, value) {
			t.Errorf("record %d: %d bytes, error %v", i, len(got), err)
		}
	}
	if n, err := countWhole(left); n >= 40 || !errors.Is(err, ErrChecksum) || errors.Is(err, errWrong) {
		t.Errorf("%d records are whole, error %v; want fewer than 40 and ErrChecksum", n, err)
	}
	if err := errors.Join(left.Remove(), v.Remove()); err != nil {
		t.Error(err)
	}
}

// TestDamagedLength damages the length of a value. Reading it must fail, and Close must return.
func TestDamagedLength(t *testing.T) { writers.Each(t, testDamagedLength) }

func testDamagedLength(t *testing.T) {
	v := create(t, Disk{})
	value := content(1, 300)
	if _, err := v.Write([]Record{{key(1, value), value}}); err != nil {
		t.Fatal(err)
	}
	if err := v.Suspend(); err != nil {
		t.Fatal(err)
	}

	f, err := os.OpenFile(filepath.Join(v.dir, valueLog), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte{0xff, 0x7f}, logHeader+3); err != nil { // the varint 300 has two bytes
		t.Fatal(err)
	}
	if _, err := v.Get(key(1, value), nil); !errors.Is(err, ErrChecksum) {
		t.Errorf("Get: %v", err)
	}
	if err := errors.Join(f.Close(), v.Close()); err != nil {
		t.Error(err)
	}
}

// TestDamage flips a bit in a random file, truncates it or removes it, in a sealed volume and in one that is not.
// Badger must neither end the process nor hang, and a read must return the value that was written or an error.
func TestDamage(t *testing.T) { writers.Each(t, testDamage) }

func testDamage(t *testing.T) {
	rounds := long.Cases(20, 60, 200)

	v := create(t, Disk{})
	fill(t, v, 0, 30)
	dirs := []string{crashed(t, v), v.dir}
	if err := v.Close(); err != nil {
		t.Fatal(err)
	}

	rng := rand.New(rand.NewPCG(1, 2))
	outcomes := map[string]int{}
	for round := range rounds {
		dir := filepath.Join(t.TempDir(), "volume")
		if err := os.CopyFS(dir, os.DirFS(dirs[round%2])); err != nil {
			t.Fatal(err)
		}

		damage := damageFile(t, dir, rng)
		again, err := Open(Disk{}, dir, slog.New(slog.DiscardHandler))
		if err != nil {
			outcomes["refused"]++
			continue
		}

		n, err := countWhole(again)
		switch {
		case n == 30 && err == nil:
			outcomes["whole"]++
		case errors.Is(err, errWrong) || FailedIO(err):
			t.Errorf("%s: %v", damage, err)
		default:
			outcomes["damaged"]++
		}
		if err := again.Remove(); err != nil {
			t.Errorf("%s: %v", damage, err)
		}
	}
	t.Log(outcomes)
}

// damageFile damages a random file below dir and returns a description of the damage.
func damageFile(t testing.TB, dir string, rng *rand.Rand) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	more, err2 := filepath.Glob(filepath.Join(dir, "*", "*"))
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	files = append(files, more...)
	path := files[rng.IntN(len(files))]
	b, err := os.ReadFile(path)
	if err != nil { // a directory
		return damageFile(t, dir, rng)
	}

	at, how := rng.IntN(len(bytes.TrimRight(b, "\x00"))+1), "flip a bit of"
	switch kind := rng.IntN(10); {
	case kind == 0:
		how, err = "cut", os.Truncate(path, int64(at))
	case kind == 1:
		how, err = "remove", os.Remove(path)
	case at < len(b):
		b[at] ^= 1 << rng.IntN(8)
		err = os.WriteFile(path, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%s %s at byte %d", how, strings.TrimPrefix(path, dir), at)
}

// TestBadgerDoesNotClose moves Badger's directory away, so that Badger retries without end to write its memtable. Close
// must give up. The volume must be sealed, so that Open does not need Badger.
func TestBadgerDoesNotClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var away string
		v := create(t, Disk{Fault: func(call, path string) error {
			if call == "badger close" && away == "" {
				away = filepath.Join(path, workDir)
				return os.Rename(away, away+".away")
			}
			return nil
		}})
		fill(t, v, 0, 10)
		began := time.Now()
		if err := v.Close(); err != nil {
			t.Error(err)
		}
		synctest.Wait() // makes the write to away visible here
		if took := time.Since(began); away == "" || took > 2*closeTimeout {
			t.Errorf("Close took %v, want at most %v; the moved directory is %q", took, 2*closeTimeout, away)
		}

		if err := os.Rename(away+".away", away); err != nil { // lets Badger's goroutine end
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		again, err := Open(Disk{}, v.dir, testLog(t))
		if err != nil {
			t.Fatal(err)
		}
		checkWhole(t, again, 10)
		if err := again.Close(); err != nil {
			t.Error(err)
		}
	})
}

// TestBadgerDoesNotOpen adds a file to a new volume with which Badger does not open it. Create must fail and remove the
// volume, and the next attempt must succeed.
func TestBadgerDoesNotOpen(t *testing.T) {
	platform.NeedUnix(t, "the writer")
	dir, fails := filepath.Join(t.TempDir(), "volume"), true
	d := Disk{Fault: func(call, path string) error {
		if call != "badger open" || !fails {
			return nil
		}
		fails = false
		return os.WriteFile(filepath.Join(path, "stray.vlog"), nil, 0o600) // Badger notices it late
	}}
	if _, err := Create(d, dir, 4<<20, 1<<20, testLog(t)); err == nil || fails {
		t.Fatalf("with a stray file: got error %v", err)
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the directory of the volume: got error %v, want that it does not exist", err)
	}

	v, err := Create(d, dir, 4<<20, 1<<20, testLog(t))
	if err != nil {
		t.Fatal(err)
	}
	fill(t, v, 0, 10)
	checkWhole(t, v, 10)
	if err := v.Close(); err != nil {
		t.Error(err)
	}
}

// TestReadAgain moves the value log of a sealed volume away for a while. Reading must fail, but not with ErrChecksum,
// and succeed once the file is back.
func TestReadAgain(t *testing.T) { writers.Each(t, testReadAgain) }

func testReadAgain(t *testing.T) {
	v := create(t, Disk{})
	fill(t, v, 0, 10)
	if err := v.Suspend(); err != nil {
		t.Fatal(err)
	}

	file := filepath.Join(v.dir, valueLog)
	if err := os.Rename(file, file+".away"); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := v.Get([]byte("k"), nil); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("Get without the value log: got error %v, want ErrNotExist", err)
		}
	}
	if err := os.Rename(file+".away", file); err != nil {
		t.Fatal(err)
	}
	checkWhole(t, v, 10)
	if err := v.Close(); err != nil {
		t.Error(err)
	}
}

// TestReserveByWriting reserves space in a file that has contents, which must stay.
func TestReserveByWriting(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	want := append(content(1, 70<<10), make([]byte, 80<<10)...)
	if err := os.WriteFile(path, want[:70<<10], 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	const first = 66 << 10
	err = errors.Join(reserveByWriting(f, 0, first), reserveByWriting(f, first, int64(len(want)-first)))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the file has %d bytes, error %v; want the old %d bytes and then zeros", len(got), err, 70<<10)
	}
}

// TestReserveInterrupted interrupts every other call by a signal. Reserve must repeat only the interrupted calls.
func TestReserveInterrupted(t *testing.T) {
	calls := 0
	d := Disk{Fault: func(call, _ string) error {
		if call != "reserve" {
			return nil
		}
		calls++
		if calls%2 == 1 {
			return syscall.EINTR
		}
		return nil
	}}
	path, want := filepath.Join(t.TempDir(), "file"), int64(2*reserveStep+5)
	if err := d.Reserve(path, want); err != nil {
		t.Fatal(err)
	}
	if fi, err := os.Stat(path); err != nil || fi.Size() != want || calls != 6 {
		t.Errorf("after %d calls the file is %v, error %v; want %d bytes after 6 calls", calls, fi, err, want)
	}
}

func FuzzParseLog(f *testing.F) {
	v := create(f, Disk{})
	fill(f, v, 0, 3)
	b, err := os.ReadFile(v.workPath(keyLogName))
	if err := errors.Join(err, v.Close()); err != nil {
		f.Fatal(err)
	}
	f.Add(b[:min(len(b), 4096)])
	f.Fuzz(func(t *testing.T, b []byte) {
		entries, _, end := parseLog(b)
		if end < logHeader {
			t.Errorf("the value log ends at %d", end)
		}
		buildTable(entries)
	})
}
