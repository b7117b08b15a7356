package draw

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// listFile stores the fixed list of seeds, because finding it takes as long as twenty runs.
const listFile = "testdata/seeds.list"

var newList = flag.Bool("new-list", false, "search the fixed list of seeds again, and write it to "+listFile)

// storedList returns the result of fixedList from its file.
func storedList(t *testing.T, draw func(seed uint64) *Script, n uint64, wanted []string) (list []uint64) {
	if *newList {
		var lines []byte
		for _, seed := range fixedList(draw, n, wanted) {
			lines = fmt.Appendln(lines, seed)
		}
		if err := os.WriteFile(listFile, lines, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(listFile)
	if err != nil {
		t.Fatalf("%v; the flag -new-list writes it", err)
	}
	for word := range strings.FieldsSeq(string(text)) {
		seed, err := strconv.ParseUint(word, 10, 64)
		if err != nil {
			t.Fatalf("%s: %v; the flag -new-list writes it again", listFile, err)
		}
		list = append(list, seed)
	}
	return list
}

// fixedList returns the first n seeds, and as many more as the wanted words need.
// A word that may have no effect is in several.
func fixedList(draw func(seed uint64) *Script, n uint64, wanted []string) (list []uint64) {
	lacking := map[string]int{}
	for _, word := range wanted {
		if !slices.Contains(effects, word) {
			lacking[word] = 1 + 9*int(bit(mayNotHappen(word)))
		}
	}
	for seed := uint64(1); seed < 10_000 && (seed <= n || len(lacking) > 0); seed++ {
		isNeeded := seed <= n
		for word := range draw(seed).words() {
			isNeeded = isNeeded || lacking[word] > 0
			lacking[word]--
			if lacking[word] <= 0 {
				delete(lacking, word)
			}
		}
		if isNeeded {
			list = append(list, seed)
		}
	}
	return list
}
