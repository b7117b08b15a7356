package draw

import (
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// openFileToken is a token of the file sink.
const openFileToken = `[{"Final":"out-0001-0000000000013-0000000.jsonl","Size":27,"Open":".out-0001.jsonl.pending"}]`

func outputWith(token string) []operator.Output {
	return []operator.Output{{Tokens: [][]byte{[]byte(token)}}}
}

// TestStandInIgnoresRestoredTokens resumes from an image of checkpoint 20. The flow finds 19 if a bucket has skipped
// the checkpoint, and 21 if a marker follows it.
func TestStandInIgnoresRestoredTokens(t *testing.T) {
	for _, restored := range []uint64{19, 20, 21} {
		m := standInMirror([]Event{{Key: 1, V: 1}})
		if err := m.CommitAll(t.Context(), restored, outputWith(openFileToken)); err != nil {
			t.Fatal(err)
		}
		if err := m.Recover(t.Context(), operator.Recovery{Restored: restored}); err != nil {
			t.Fatal(err)
		}
		if err := m.CommitAll(t.Context(), restored+1, outputWith(`[{"Key":2,"V":2}]`)); err != nil {
			t.Fatal(err)
		}
		if got, want := m.look().rows, []Event{{Key: 1, V: 1}, {Key: 2, V: 2}}; !slices.Equal(got, want) {
			t.Errorf("restored %d: got the rows %v, want %v", restored, got, want)
		}
	}
}

func TestMirrorRefusesForeignToken(t *testing.T) {
	m := new(mirror)
	if err := m.CommitAll(t.Context(), 1, outputWith(openFileToken)); err == nil {
		t.Errorf("got the rows %v, want an error", m.look().rows)
	}
}
