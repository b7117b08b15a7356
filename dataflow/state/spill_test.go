package state_test

import (
	"reflect"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/state/statetest"
)

// TestLimitHoldsWithoutTrim reads all entries of two tables in turns, as a step does that publishes a load at a
// barrier. Each large value uses up the credit, and the table of small values is the next to look at it.
func TestLimitHoldsWithoutTrim(t *testing.T) {
	const limit, keys, largeSize = 256 << 10, 500, 8 << 10
	var disk statetest.Disk
	b := state.NewBackend(state.Config{
		Groups: 1, Owned: []int{0}, Disk: &disk, Limit: func(int64) int64 { return limit },
	})
	hash, _ := codec.HashFor[int]()
	values := []string{"small", strings.Repeat("x", largeSize)}
	var tables []*state.Table
	for _, value := range values {
		table, err := state.OpenTable(b, state.TableSpec{
			Name: value[:5], Key: reflect.TypeFor[int](), Value: reflect.TypeFor[string](),
		})
		if err != nil {
			t.Fatal(err)
		}
		for k := range keys {
			table.Put(unsafe.Pointer(&k), hash(k), unsafe.Pointer(&value))
		}
		tables = append(tables, table)
	}

	for k := range keys {
		added := keys + k
		tables[0].Put(unsafe.Pointer(&added), hash(added), unsafe.Pointer(&values[0]))
		if got := (*string)(tables[1].Get(unsafe.Pointer(&k), hash(k))); got == nil || *got != values[1] {
			t.Fatalf("key %d has lost its value", k)
		}
		if has := b.Memory(); has > limit+4*largeSize {
			t.Fatalf("after %d keys the tables take %d bytes, with a limit of %d", k+1, has, limit)
		}
	}
}
