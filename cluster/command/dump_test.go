package command

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/codec"
)

func TestDump(t *testing.T) {
	type slot struct {
		Key   string
		Start int64
	}
	type row struct {
		N    int
		At   time.Time
		Tags map[int]float64
		Next *row
	}
	keys, _ := codec.For[slot]()
	rows, _ := codec.For[row]()
	entry := func(block []byte, key slot, value *row) []byte {
		if value == nil {
			block, _ = keys.Append(append(block, 'D'), &key)
			return block
		}
		block, _ = keys.Append(append(block, 'P'), &key)
		block, _ = rows.Append(block, value)
		return block
	}
	block := entry(entry([]byte{1}, slot{"a", 1}, &row{N: 1}), slot{"gone", 1}, &row{})
	block = entry(block, slot{"a", 1}, &row{-2, time.Unix(60, 0).UTC(), map[int]float64{3: 0.5}, nil})
	block = entry(entry(block, slot{"gone", 1}, nil), slot{"b", 2}, &row{})

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := filepath.Join(t.TempDir(), "state")
	s, err := snapshot.Open(snapshot.Config{Dir: dir, Flow: "unknown"})
	must(err)
	g, err := s.Begin(t.Context(), 0)
	must(err)
	w, err := s.NewWriter(g, 1, "a task", nil)
	must(err)
	ref, err := w.Put(snapshot.Segment{Step: "count", State: "sums", Kind: snapshot.Base, Entries: 5}, block)
	must(err)
	must(w.Flush())
	m := &snapshot.Manifest{Flow: "unknown", KeyGroups: 128, Info: snapshot.Info{ID: 1, Generation: g}}
	m.Tasks = []snapshot.TaskSnapshot{{Vertex: "count", States: []snapshot.StateSnapshot{{
		Step: "count", State: "sums", Segments: []snapshot.Ref{ref},
		KeySchema: keys.Schema().String(), ValueSchema: rows.Schema().String(),
	}}}}
	must(s.Publish(m))
	must(s.Close())

	a := `{"state":"sums","key":{"Key":"a","Start":1},` +
		`"value":{"N":-2,"At":"1970-01-01T00:01:00Z","Tags":{"3":0.5},"Next":null}}` + "\n"
	b := `{"state":"sums","key":{"Key":"b","Start":2},` +
		`"value":{"N":0,"At":"0001-01-01T00:00:00Z","Tags":null,"Next":null}}` + "\n"
	for args, want := range map[string]string{
		"latest count": a + b, `1 count -key "a"`: a, `1 count -key {"Start":2,"Key":"b"}`: b,
	} {
		if got := tryStore(t, dir, "dump "+args); got.code != ExitOK || got.stdout != want {
			t.Errorf("%s: got %q and %q, want %q", args, got.stdout, got.stderr, want)
		}
	}
	if got := tryStore(t, dir, "dump 1 other"); got.code == ExitOK || !strings.Contains(got.stderr, `["count"]`) {
		t.Errorf("an unknown step: exit code %d, stderr %q", got.code, got.stderr)
	}
}
