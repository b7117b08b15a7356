package parquet

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"slices"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// TestCut cuts within and between row groups, with the format of another type of records.
func TestCut(t *testing.T) {
	rows := randomRows(42_000)
	ends := []int{0, 10, 500, 41_000, 41_500, len(rows)}
	var pieces [][]byte
	for i, end := range ends[1:] {
		pieces = append(pieces, encode(t, rows[ends[i]:end]...))
	}
	file, c := join[nested](t, pieces...), formatOf[item]().Cutter

	var p container.Prefix
	for i, piece := range pieces {
		var cut bytes.Buffer
		var err error
		if p, err = c.Extend(p, section(piece)); err != nil {
			t.Fatal(err)
		}
		if err := c.Cut(&cut, section(file), text.PlainFormat, p); err != nil {
			t.Fatal(err)
		}
		got, err := decode[nested](cut.Bytes(), container.Position{})
		if want := rows[:ends[i+1]]; err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %d rows and the error %v, want the first %d", len(got), err, len(want))
		}
	}
}

func TestCutRefusesOtherRows(t *testing.T) {
	rows, c := randomRows(20), formatOf[nested]().Cutter
	p, err := c.Extend(container.Prefix{}, section(encode(t, rows[:10]...)))
	if err != nil {
		t.Fatal(err)
	}
	swapped, changed := slices.Clone(rows), slices.Clone(rows)
	swapped[3], swapped[4] = rows[4], rows[3]
	changed[9].Last += "x"
	for name, other := range map[string][]nested{"swapped": swapped, "changed": changed, "too few": rows[:9]} {
		err := c.Cut(io.Discard, section(encode(t, other...)), text.PlainFormat, p)
		if !errors.Is(err, container.ErrPrefix) {
			t.Errorf("%s: got %v, want %v", name, err, container.ErrPrefix)
		}
	}
}

// TestPrefixIsStable spells out the checksum, because checkpoints contain it.
func TestPrefixIsStable(t *testing.T) {
	type row struct{ A, B int32 }
	const rowAndLevels = "\x07\x00\x00\x00\x00\x00\x00\x00" + "\x00\x00"
	want := container.Prefix{Length: 8, Sum: xxhash.Sum64String("\x00\x00\x00\x00"+rowAndLevels+"\x05\x00\x00\x00") +
		xxhash.Sum64String("\x01\x00\x00\x00"+rowAndLevels+"\x06\x00\x00\x00")}
	got, err := formatOf[row]().Cutter.Extend(container.Prefix{Length: 7}, section(encode(t, row{5, 6})))
	if err != nil || got != want {
		t.Errorf("got %v and the error %v, want %v", got, err, want)
	}
}
