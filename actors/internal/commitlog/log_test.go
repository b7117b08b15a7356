package commitlog

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

var first = Base{Generation: 3, Checkpoint: 10}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func record(id uint64) Record { return Record{id, bytes.Repeat([]byte{byte(id)}, int(id))} }

// started returns a log with the records from 11 up to some number.
func started(t testing.TB, upto uint64) *Log {
	l := New(volume.Disk{}, t.TempDir())
	t.Cleanup(l.Close)
	must(t, l.Start(first))
	for id := uint64(11); id <= upto; id++ {
		must(t, l.Append(first, id-1, record(id)))
	}
	return l
}

func contents(t testing.TB, l *Log) []byte {
	b, err := os.ReadFile(filepath.Join(l.dir, Name(first.Checkpoint)))
	must(t, err)
	return b
}

// readIDs returns the numbers of all records in a directory.
func readIDs(dir string) (ids []uint64, err error) {
	files, err := Read(volume.Disk{}, dir, first)
	for _, f := range files {
		for _, r := range f.Records {
			ids = append(ids, r.ID)
		}
	}
	return ids, err
}

// A crash leaves any part of the last record, with the header of the moment before.
func TestTornEnd(t *testing.T) {
	t.Parallel()
	before, after := contents(t, started(t, 13)), contents(t, started(t, 14))
	copy(after, before)
	for at := len(before); at < len(after); at++ {
		flipped := bytes.Clone(after)
		flipped[at] ^= 0xff
		for _, torn := range [][]byte{after[:at], flipped, slices.Concat(after[:at], make([]byte, 512))} {
			if f, err := Parse(torn, 10); err != nil || f.Last() != 13 || !bytes.Equal(f.Bytes, before) {
				t.Fatalf("torn at %d: got %+v, %v, want the records up to 13", at, f, err)
			} else if f.IsGarbled == (len(torn) == at) {
				t.Fatalf("torn at %d, with %d bytes: IsGarbled is %v", at, len(torn), f.IsGarbled)
			}
		}
	}
}

func TestDamageIsNoTornEnd(t *testing.T) {
	t.Parallel()
	whole, lastAt := contents(t, started(t, 14)), len(contents(t, started(t, 13)))
	for at := range whole {
		if _, err := Parse(whole[:at], 10); err == nil {
			t.Errorf("the first %d bytes pass for the whole log", at)
		}
		flipped := bytes.Clone(whole)
		flipped[at] ^= 1
		f, err := Parse(flipped, 10)
		if isNote := noteAt <= at && at < headerBytes; isNote != (err == nil) || isNote && f.Last() != 14 {
			t.Errorf("byte %d is flipped: got %+v, %v", at, f, err)
		}
		copy(flipped[noteAt:], newNote(0, 0)) // as in a replica
		if _, err := Parse(flipped, 10); err == nil && headerBytes <= at && at < lastAt {
			t.Errorf("byte %d is flipped before a valid record, and is no damage", at)
		}
	}
	if _, err := Parse(whole, 9); err == nil {
		t.Error("the file passes under another name")
	}
}

func TestRotation(t *testing.T) {
	t.Parallel()
	l, second := started(t, 12), Base{3, 12}
	must(t, l.Append(second, 12, record(13)), l.Append(second, 13, record(15)))
	if got, err := readIDs(l.dir); err != nil || !slices.Equal(got, []uint64{11, 12, 13, 15}) {
		t.Errorf("got %v, %v", got, err)
	}
	for _, err := range []error{
		l.Append(second, 13, record(16)), l.Append(first, 15, record(16)), l.Append(Base{2, 15}, 15, record(16)),
	} {
		if !errors.Is(err, ErrClosed) {
			t.Errorf("a record that does not continue the log gets %v", err)
		}
	}

	must(t, os.Remove(filepath.Join(l.dir, Name(12))))
	if err := l.Append(second, 15, record(16)); err == nil {
		t.Error("a record is acknowledged in a file that has been removed")
	}
	if got, err := readIDs(l.dir); err == nil {
		t.Errorf("got %v without the second file, and no error", got)
	}
}

// A dirReplica applies some changes to a directory, and then fails.
type dirReplica struct {
	t    *testing.T
	dir  string
	left int
}

func (r *dirReplica) Apply(c volume.Change) {
	if r.left--; r.left < 0 {
		return
	}
	f, err := os.OpenFile(filepath.Join(r.dir, c.Path), os.O_CREATE|os.O_WRONLY, 0o600)
	must(r.t, err)
	_, err = io.Copy(io.NewOffsetWriter(f, c.Offset), io.NewSectionReader(c.Body, 0, c.Length))
	must(r.t, err, f.Close())
}

func (r *dirReplica) Sync() error {
	if r.left < 0 {
		return io.ErrClosedPipe
	}
	return nil
}

// Wherever a replica fails or is removed, it has no log or all acknowledged records.
func TestNoCopyIsOutdated(t *testing.T) {
	t.Parallel()
	for changes := range 8 {
		l, base, r := started(t, 12), Base{3, 12}, &dirReplica{t, t.TempDir(), changes}
		must(t, l.Append(base, 12, record(13)), l.AddReplica(r, []Base{first}))
		last := uint64(13)
		for id := last + 1; id < 20; id++ {
			if id == 17 {
				l.RemoveReplica(r)
			}
			if l.Append(base, last, record(id)) == nil {
				last = id
			}
		}
		got, err := readIDs(r.dir)
		if want := uint64(min(max(11+changes, 13), 16)); last != want || err == nil && slices.Max(got) < last {
			t.Errorf("after %d changes the replica has %v; acknowledged up to %d, want %d", changes, got, last, want)
		}
		must(t, l.Start(Base{3, 30}), l.Append(Base{3, 30}, 30, record(31)))
	}
}

func FuzzParse(f *testing.F) {
	f.Add(contents(f, started(f, 10)))
	f.Add(contents(f, started(f, 13)))
	f.Fuzz(func(t *testing.T, b []byte) {
		file, err := Parse(b, 10)
		if err != nil {
			return
		}
		again := bytes.Clone(b[:headerBytes])
		for _, r := range file.Records {
			again = append(again, r.encode(10, int64(len(again)))...)
		}
		if !bytes.Equal(again, file.Bytes) {
			t.Errorf("the records of %x encode as %x", file.Bytes, again)
		}
	})
}
