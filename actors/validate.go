package actors

import (
	"errors"
	"fmt"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/spill"
)

// The largest settings that make sense. With larger ones, sums of sizes would overflow.
const (
	maxParallelism   = 1 << 12
	maxWindowBatches = 1 << 20
	maxSettingBytes  = 1 << 32
)

// mistakes collects the errors of a configuration.
type mistakes []error

// addIf adds a mistake if a setting is wrong.
func (m *mistakes) addIf(isWrong bool, format string, args ...any) {
	if isWrong {
		*m = append(*m, fmt.Errorf(format, args...))
	}
}

// Validate returns all mistakes in the configuration.
func (c Config) Validate() error {
	var m mistakes
	m.addIf(c.Parallelism < 0, "parallelism %d is negative", c.Parallelism)
	m.addIf(c.Parallelism > maxParallelism, "parallelism %d is above %d", c.Parallelism, maxParallelism)
	m.addIf(c.Hosts > 1 && c.Fabric == nil, "%d hosts have no Fabric that connects them", c.Hosts)
	m.addIf(c.Retain < 0, "retain %d is negative; keep at least one checkpoint", c.Retain)
	if b := c.MicroBatch; b != nil {
		m.addIf(b.Interval <= 0, "the interval %v of micro-batches is not above 0", b.Interval)
		m.addIf(b.Every < 0, "the number of micro-batches between checkpoints, %d, is negative", b.Every)
		m.addIf(b.Policy == nil, "micro-batches have no policy")
	}

	m.addIf(c.CheckpointTimeout < 0, "checkpoint timeout %v is negative", c.CheckpointTimeout)
	m.addIf(c.StopTimeout < 0, "stop timeout %v is negative", c.StopTimeout)
	m.addIf(c.HaltTimeout < 0, "halt timeout %v is negative", c.HaltTimeout)
	m.addIf(c.Restart.Backoff < 0, "restart backoff %v is negative", c.Restart.Backoff)
	m.addIf(c.Restart.MaxBackoff < 0, "longest restart backoff %v is negative", c.Restart.MaxBackoff)
	m.addIf(c.ControlPeriod < 0, "control period %v is negative", c.ControlPeriod)
	if c.Bucket != nil {
		m.addIf(c.Bucket.Lag < 0, "the lag %v of uploads is negative", c.Bucket.Lag)
	}
	m.addIf(c.Linger < 0, "linger %v is negative", c.Linger)
	m.addIf(c.Goals.Latency < 0, "latency goal %v is negative", c.Goals.Latency)
	m.addIf(c.Goals.Recovery < 0, "recovery goal %v is negative", c.Goals.Recovery)

	m.addIf(c.Window.Batches < 0, "a window of %d batches is negative", c.Window.Batches)
	m.addIf(c.Window.Batches > maxWindowBatches,
		"a window of %d batches is above %d", c.Window.Batches, maxWindowBatches)
	m.addIf(c.Window.Bytes < 0, "a window of %d bytes is negative", c.Window.Bytes)
	m.addIf(int64(c.Window.Bytes) > maxSettingBytes,
		"a window of %d bytes is above %s", c.Window.Bytes, size(maxSettingBytes))
	m.addIf(c.StoreBytes != 0 && (c.StoreBytes < memory.MinStore || c.StoreBytes > maxSettingBytes),
		"store memory of %d bytes is not between %s and %s",
		c.StoreBytes, size(memory.MinStore), size(maxSettingBytes))
	m.addIf(c.Goals.Memory < 0, "a memory goal of %d bytes is negative", c.Goals.Memory)
	m.addIf(c.Goals.Memory > 0 && c.Goals.Memory < memory.MinGoal,
		"a memory goal of %d bytes is less than the %s that every process needs; set a higher goal (-memory)",
		c.Goals.Memory, size(memory.MinGoal))

	m.addIf(c.Goals.Disk != 0 && c.Goals.Disk < spill.MinLimit,
		"a disk goal of %d bytes is less than %s; set a higher limit (-disk)", c.Goals.Disk, size(spill.MinLimit))
	m.addIf(c.Goals.Disk > 0 && c.Goals.Memory == 0,
		"a disk goal needs a memory goal, which says when state goes to the disk; set one (-memory)")

	c.Tune.check(&m)
	return errors.Join(m...)
}

func size(n int64) string { return humanize.IBytes(uint64(n)) }
