package stats

// Lately tells how a task spent the latest time that was measured, in shares of [Job.Measured]. Working, Saving,
// Blocked, Calling.Waited and the idle time add up to 1. The other shares overlap with these.
type Lately struct {
	Working       float64 // in operators
	Saving        float64 // capturing and encoding state
	Blocked       float64 // waiting for downstream credit
	Aligning      float64 // waiting for the barriers of other inputs, while it may work
	PausedByDrift float64 // sources only: waiting because it is further ahead in event time than MaxDrift allows
	Limited       float64 // sources only: waiting for its rate limit, the next micro-batch or a full sink
	// CPUs is the average number of CPUs that the task used, and Readers the number that the readers of a
	// source used. They are negative if unknown.
	CPUs, Readers   float64
	Spilling        Spilling
	Calling         Calling
	Records         int64       // received or, by a source, read
	Sent            []int64     // records, by output
	Written         int64       // records, by its sinks
	Steps           []float64   // parts of Working, by step of the chain
	BlockedByOutput [][]float64 // parts of Blocked, by output and channel
}

// Idle returns the share of the time in which the task neither worked nor waited for credit or a service.
func (l *Lately) Idle() float64 { return max(0, 1-l.Working-l.Saving-l.Blocked-l.Calling.Waited) }

// Dry returns the share of the time in which the task lacked input. It is the idle time without the time in which a
// source was held back.
func (l *Lately) Dry() float64 { return max(0, l.Idle()-l.PausedByDrift-l.Limited) }

// Process tells how the process used CPUs in the time [Job.Measured].
type Process struct {
	Used        float64 // average number of CPUs
	May         int     // highest number of CPUs at the same time
	Waited      float64 // average number of further CPUs for which it had work, as far as it can be measured
	Machine     float64 // share of the machine's CPUs that all processes used; negative if unknown
	MachineCPUs int     // number of CPUs of the machine, as far as the process sees them
	Collector   float64 // part of Used that was garbage collection
	Memory      int64   // bytes that it needs at present, without garbage beyond the needs of the collector
}

// Share returns part/all, limited to [0, 1].
func Share(part, all int64) float64 { return min(1, max(0, float64(part)/float64(all))) }
