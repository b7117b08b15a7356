package http

import (
	"encoding/json"
	"testing"
)

// TestStoredLayouts checks that the layouts of earlier releases stay, and that those releases refuse the others.
func TestStoredLayouts(t *testing.T) {
	const released = `{"Lanes":8,"Batch":3,"IsArray":true}`
	if l, ok := parseLayout([]byte(released)); !ok || string(l.encode()) != released {
		t.Errorf("got %+v and %v", l, ok)
	}
	for _, want := range []layout{{Lanes: 8, Batch: 3, IsLines: true}, {Lanes: 1, Batch: 1, IsRouted: true}} {
		var earlier struct{ Lanes int }
		_ = json.Unmarshal(want.encode(), &earlier)
		if got, ok := parseLayout(want.encode()); !ok || got != want || earlier.Lanes != 0 {
			t.Errorf("%s: got %+v, and %+v in earlier releases", want.encode(), got, earlier)
		}
	}
}
