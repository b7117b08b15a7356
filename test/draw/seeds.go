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

// listFile stores the fixed list of seeds, because finding it takes as long as dozens of runs.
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
	words := []map[string]bool{nil} // by seed
	for seed := uint64(1); seed <= n || len(lacking) > 0 && seed <= candidates; seed++ {
		words = append(words, draw(seed).words())
	}
	for {
		seed := uint64(len(list)) + 1
		if seed > n {
			seed = richest(words, lacking)
		}
		if seed == 0 {
			slices.Sort(list)
			return list
		}
		for word := range words[seed] {
			lacking[word]--
		}
		list, words[seed] = append(list, seed), nil
	}
}

// candidates is the number of seeds from which the list is chosen.
const candidates = 3000

// richest returns the seed with the most words that are lacking, or 0 if none has any.
func richest(words []map[string]bool, lacking map[string]int) (best uint64) {
	var most int64
	for seed := range words {
		var n int64
		for word := range words[seed] {
			n += bit(lacking[word] > 0)
		}
		if n > most {
			best, most = uint64(seed), n
		}
	}
	return best
}
