package actors

import (
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestMain runs more tests at a time than there are CPUs, because checkpoints may wait for a disk.
func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	snapshot.UseSmallVolumes()
	virtual.Main(m, 4)
}

// fewerIfRaced returns a number of records. Under the race detector a tenth of them lasts as long.
func fewerIfRaced(n int) int {
	if virtual.Race {
		return n / 10
	}
	return n
}
