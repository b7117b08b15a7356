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

func (m *mistakes) add(format string, args ...any) { *m = append(*m, fmt.Errorf(format, args...)) }

// Validate returns all mistakes in the configuration.
func (c Config) Validate() error {
	var m mistakes
	c.checkTasks(&m)
	c.checkTimes(&m)
	c.checkMemory(&m)
	c.checkDisk(&m)
	c.Tune.check(&m)
	return errors.Join(m...)
}

func (c *Config) checkTasks(m *mistakes) {
	if c.Parallelism < 0 {
		m.add("parallelism %d is negative", c.Parallelism)
	}
	if c.Parallelism > maxParallelism {
		m.add("parallelism %d is above %d", c.Parallelism, maxParallelism)
	}
	if c.Hosts > 1 && c.Fabric == nil {
		m.add("%d hosts have no Fabric that connects them", c.Hosts)
	}
	if c.Retain < 0 {
		m.add("retain %d is negative; keep at least one checkpoint", c.Retain)
	}

	b := c.MicroBatch
	if b == nil {
		return
	}
	if b.Interval <= 0 {
		m.add("the interval %v of micro-batches is not above 0", b.Interval)
	}
	if b.Every < 0 {
		m.add("the number of micro-batches between checkpoints, %d, is negative", b.Every)
	}
	if b.Policy == nil {
		m.add("micro-batches have no policy")
	}
}

func (c *Config) checkTimes(m *mistakes) {
	if c.CheckpointTimeout < 0 {
		m.add("checkpoint timeout %v is negative", c.CheckpointTimeout)
	}
	if c.StopTimeout < 0 {
		m.add("stop timeout %v is negative", c.StopTimeout)
	}
	if c.HaltTimeout < 0 {
		m.add("halt timeout %v is negative", c.HaltTimeout)
	}
	if c.Restart.Backoff < 0 {
		m.add("restart backoff %v is negative", c.Restart.Backoff)
	}
	if c.Restart.MaxBackoff < 0 {
		m.add("longest restart backoff %v is negative", c.Restart.MaxBackoff)
	}
	if c.ControlPeriod < 0 {
		m.add("control period %v is negative", c.ControlPeriod)
	}
	if c.Bucket != nil && c.Bucket.Lag < 0 {
		m.add("the lag %v of the bucket is negative", c.Bucket.Lag)
	}
	if c.Linger < 0 {
		m.add("linger %v is negative", c.Linger)
	}
	if c.Goals.Latency < 0 {
		m.add("latency goal %v is negative", c.Goals.Latency)
	}
	if c.Goals.Recovery < 0 {
		m.add("recovery goal %v is negative", c.Goals.Recovery)
	}
}

func (c *Config) checkMemory(m *mistakes) {
	if c.Window.Batches < 0 {
		m.add("a window of %d batches is negative", c.Window.Batches)
	}
	if c.Window.Batches > maxWindowBatches {
		m.add("a window of %d batches is above %d", c.Window.Batches, maxWindowBatches)
	}
	if c.Window.Bytes < 0 {
		m.add("a window of %d bytes is negative", c.Window.Bytes)
	}
	if int64(c.Window.Bytes) > maxSettingBytes {
		m.add("a window of %d bytes is above %s", c.Window.Bytes, size(maxSettingBytes))
	}
	if c.StoreBytes != 0 && (c.StoreBytes < memory.MinStore || c.StoreBytes > maxSettingBytes) {
		m.add("store memory of %d bytes is not between %s and %s",
			c.StoreBytes, size(memory.MinStore), size(maxSettingBytes))
	}
	if c.Goals.Memory < 0 {
		m.add("a memory goal of %d bytes is negative", c.Goals.Memory)
	}
	if c.Goals.Memory > 0 && c.Goals.Memory < memory.MinGoal {
		m.add("a memory goal of %d bytes is less than the %s that every process needs; set a higher goal (-memory)",
			c.Goals.Memory, size(memory.MinGoal))
	}
}

func (c *Config) checkDisk(m *mistakes) {
	if c.Goals.Disk != 0 && c.Goals.Disk < spill.MinLimit {
		m.add("a disk goal of %d bytes is less than %s; set a higher limit (-disk)", c.Goals.Disk, size(spill.MinLimit))
	}
	if c.Goals.Disk > 0 && c.Goals.Memory == 0 {
		m.add("a disk goal needs a memory goal, which says when state goes to the disk; set one (-memory)")
	}
}

func size(n int64) string { return humanize.IBytes(uint64(n)) }
