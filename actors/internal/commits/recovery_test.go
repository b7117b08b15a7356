package commits

import (
	"errors"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

func TestLastCommon(t *testing.T) {
	const refused = 0
	for _, test := range []struct {
		name string
		ends [][2]uint64 // the last two records of each copy, after checkpoint 5
		want uint64
	}{
		{"empty", [][2]uint64{{5, 5}, {5, 5}}, 5},
		{"a copy lacks the marker", [][2]uint64{{5, 6}, {5, 5}}, 5},
		{"equal", [][2]uint64{{7, 8}, {7, 8}}, 8},
		{"a copy lacks the last record", [][2]uint64{{8, 9}, {7, 8}, {8, 9}}, 8},
		{"a copy lacks two records", [][2]uint64{{6, 7}, {8, 9}}, refused},
		{"a copy has lost all records", [][2]uint64{{6, 7}, {5, 5}}, refused},
	} {
		var copies []logCopy
		for _, end := range test.ends {
			copies = append(copies, logCopy{LogEnd: snapshot.LogEnd{Previous: end[0], Last: end[1]}})
		}
		got, err := lastCommon(copies)
		if got != test.want || errors.Is(err, ErrMissing) != (test.want == refused) {
			t.Errorf("%s: got %d, %v, want %d", test.name, got, err, test.want)
		}
	}
}
