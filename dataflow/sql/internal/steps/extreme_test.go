package steps

import (
	"slices"
	"testing"
)

func TestShortKeys(t *testing.T) {
	var numbers []int64
	for shift := range 64 {
		n := int64(1) << shift
		numbers = append(numbers, n-1, n, -n, -n-1)
	}
	slices.Sort(numbers)
	previous := ""
	for _, n := range slices.Compact(numbers) {
		key := string(appendShortKey(nil, n))
		if key <= previous || parseShortKey(key) != n {
			t.Errorf("%d has the key %x, which reads as %d and follows %x", n, key, parseShortKey(key), previous)
		}
		previous = key
	}
}
