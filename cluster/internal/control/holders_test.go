package control

import (
	"slices"
	"testing"
)

func TestFirstHolderKeepsID(t *testing.T) {
	original, clone, other := Node{ID: "1", Name: "z"}, Node{ID: "1", Name: "a"}, Node{ID: "2", Name: "b"}
	before := []Node{original, other}
	holders, clones := firstHolders([]Node{clone, other, original}, before)
	if !slices.Equal(holders, before) || !slices.Equal(clones, []string{"a"}) {
		t.Errorf("beside the original: got %v and %v", holders, clones)
	}
	holders, clones = firstHolders([]Node{other, clone}, before)
	if !slices.Equal(holders, []Node{clone, other}) || clones != nil {
		t.Errorf("in its place: got %v and %v", holders, clones)
	}
}
