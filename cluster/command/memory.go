package command

import (
	"fmt"
	"math"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/spill"
	"github.com/flyball-stream/flyball/cluster/internal/report"
)

// A size is a number of bytes, written with a unit such as 512MiB.
type size int64

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *size) UnmarshalText(text []byte) error {
	n, err := humanize.ParseBytes(string(text))
	if err != nil || n > math.MaxInt64 || 0 < n && n < memory.MinGoal {
		return fmt.Errorf("want a size with a unit, such as 512MiB, and at least %s", report.Bytes(memory.MinGoal))
	}
	*s = size(n)
	return nil
}

// String returns "" for 0.
func (s size) String() string {
	if s == 0 {
		return ""
	}
	return report.Bytes(int64(s))
}

// A diskSize is a [size] on a disk.
type diskSize int64

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *diskSize) UnmarshalText(text []byte) error {
	n, err := humanize.ParseBytes(string(text))
	if err != nil || n > math.MaxInt64 || 0 < n && n < spill.MinLimit {
		return fmt.Errorf("want a size with a unit, such as 100GiB, and at least %s", report.Bytes(spill.MinLimit))
	}
	*s = diskSize(n)
	return nil
}

// String returns "" for 0.
func (s diskSize) String() string { return size(s).String() }

// thisMachine reads the memory of the machine and the limit of the control group.
func thisMachine() memory.Machine {
	total, _ := memlimit.FromSystem()
	group, err := memlimit.FromCgroup()
	if err != nil || total > 0 && group > total {
		group = 0
	}
	return memory.Machine{Total: int64(total), GroupLimit: int64(group)}
}
