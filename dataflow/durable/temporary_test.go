package durable_test

import (
	"testing"

	"github.com/flyball-stream/flyball/dataflow/durable"
)

func TestMarkTemporary(t *testing.T) {
	first, second := durable.MarkTemporary("a/state/"), durable.MarkTemporary("a/state")
	first()
	first()
	for path, want := range map[string]bool{
		"a/state": true, "a/state/b/c": true, "a": false, "a/state-2": false, "a/state/../out": false,
	} {
		if got := durable.IsTemporary(path); got != want {
			t.Errorf("%s: got %v, want %v", path, got, want)
		}
	}
	second()
	if durable.IsTemporary("a/state") {
		t.Error("the directory is temporary without a mark")
	}
}
