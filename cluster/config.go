package cluster

import (
	"log/slog"
	"math"
	"reflect"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"github.com/flyball-stream/flyball/cluster/command"
	"github.com/flyball-stream/flyball/dataflow/blob"
)

// Config configures a flow that [Start] runs. The zero value of each field means its default.
//
// The fields from State on are the flags of the command run with the same names: DropState is -drop-state. They have
// the same defaults and pass the same checks. docs/reference/flags.md describes them in full.
type Config struct {
	// Name names the job in logs, metrics, spans and the console. Jobs that run at the same time with one Registerer
	// need different names, and so do jobs with the same parameters and tables of PostgreSQL. Default the flow's name.
	Name string `flag:"-"`
	// Logger gets the log of the job and of its processors, with the attribute job. Default none.
	Logger *slog.Logger `flag:"-"`
	// Registerer gets the job's metrics while it runs, with the label job_name. A failed job keeps them until
	// another job with its name starts. Default none.
	Registerer prometheus.Registerer `flag:"-"`
	// TracerProvider gets spans of checkpoints, of calls, and of POSTs. Default none.
	TracerProvider trace.TracerProvider `flag:"-"`
	// Blobs is as in [Options].
	Blobs map[string]blob.Opener `flag:"-"`
	// ControlGC lets the job set the garbage collector of the process while it runs, as [Main] does. Memory is then the
	// goal of the whole process.
	ControlGC bool `flag:"-"`

	// State is the directory for checkpoints. The job resumes from its last commit. Without it no state is kept,
	// except at CopiesURL.
	State string
	// Parallelism is the number of subtasks of each step that does not set its own. Default 1.
	Parallelism int
	// Interval is the time between checkpoints, or [AutoInterval]. Default 10 s; below zero there is only a final one.
	// If it is set and there is no latency goal, output is committed only at checkpoints.
	Interval time.Duration
	// Timeout is the time after which a checkpoint is aborted. Default 10 min.
	Timeout time.Duration
	// StopTimeout is the time for the final checkpoint. Default 20 s.
	StopTimeout time.Duration
	// Retain is the least number of checkpoints to keep. Default 3.
	Retain int

	// Latency, Recovery, Memory and Disk are goals, as in [dataflow.Goals]. Default the flow's goals. Memory is for
	// the job's buffers and keyed state, and the rest of the heap does not count.
	Latency, Recovery time.Duration
	Memory, Disk      int64
	// SpillDir is the directory for the state that does not fit into Memory. Default State.
	SpillDir string

	// From is the checkpoint or savepoint to start from, or a commit that an error has named. Default the latest.
	// Without FromLabel or Standby each start goes back.
	From uint64
	// FromLabel, such as "undo release 42", makes From act once for each label, in any number of replicas. With
	// Standby its default follows from From.
	FromLabel string
	// AllowRepeats lets sinks write output again after the return to From, and AllowGaps lets the flow go on without
	// input or output that is lost. Both end with that return. Without From, AllowRepeats lets each start resume from
	// a bucket that was behind, and AllowGaps is an error.
	AllowRepeats, AllowGaps bool
	// DropState discards the saved state of removed or changed steps, at each start. [dataflow.Removed] and
	// [dataflow.Reset] do that once, and can stay in the code.
	DropState bool
	// Reread names the tables that sources read again at each start, or is "all". postgres.Reread acts once.
	Reread []string
	// LowerWatermarks lowers later watermarks of the checkpoint to this time. It acts once for each time.
	LowerWatermarks time.Time

	// CopiesURL names a bucket for checkpoints, such as s3://bucket/prefix, or a database, such as
	// postgres://app@db/shop. It may be env:NAME or @FILE, the place of a URL, which may then have a password.
	CopiesURL string
	// Standby lets the replicas that have the same CopiesURL, and in a database the same Name, take turns: one runs the
	// flow, and the others take over when it stops or fails. They need no State.
	Standby bool
	// CopiesLag lets uploads run in the background, at most this far behind the output.
	CopiesLag time.Duration

	// RestartAttempts is the number of restarts in a row before the job fails. Default 10, but 3 for errors in the
	// flow's own functions; below zero none.
	RestartAttempts int
	// RestartBackoff is the wait before a restart. It doubles up to 10 s. Default 100 ms.
	RestartBackoff time.Duration

	// Token allows all requests to [Job.Handler], ViewToken only those for metrics and status, and ReadToken only
	// lookups in served tables. Each is a token, env:NAME or @FILE. Without any, the handler relies on the service's
	// login.
	Token, ViewToken, ReadToken string
	// Inspect says whether the handler shows records and state: "on" or "off". By default it shows them to clients
	// with the Token, or on the same machine.
	Inspect string
	// ReadOnly makes the handler refuse all actions, such as a stop.
	ReadOnly bool

	// Governor is "governor", the default, "pid" or "none". Balance is "auto", the default, "on" or "off".
	Governor, Balance string
	// Credits and CreditBytes are the most batches and bytes in flight on each channel. Defaults 64 and 1 MiB.
	Credits, CreditBytes int
	// Linger is the longest time that a batch waits to fill. Default 5 ms.
	Linger time.Duration
	// Batch runs the flow in micro-batches of this length.
	Batch time.Duration
	// BatchCheckpoint is the number of micro-batches for each checkpoint. Default 10; below zero there is only a final
	// checkpoint.
	BatchCheckpoint int

	// Tune is the mode of the tuner: "off", "advise" or "on". It leaves the fields alone that are set, except for the
	// flags in TuneAlso, such as "parallelism".
	Tune     string
	TuneAlso []string
	// TuneProcessors and TuneMaxParallelism limit the CPUs and the parallelism that the tuner may choose.
	TuneProcessors     float64
	TuneMaxParallelism int
}

// AutoInterval is the Interval of a [Config] with which the governor chooses the time between checkpoints.
const AutoInterval time.Duration = math.MinInt64

// takeZeros clears the fields that stand for a flag with the value 0, and returns the names of these flags.
func (c *Config) takeZeros() (flags []string) {
	if c.Interval == AutoInterval {
		c.Interval, flags = 0, append(flags, "interval")
	}
	if c.RestartAttempts < 0 {
		c.RestartAttempts, flags = 0, append(flags, "restart-attempts")
	}
	if c.BatchCheckpoint < 0 {
		c.BatchCheckpoint, flags = 0, append(flags, "batch-checkpoint")
	}
	return flags
}

// tinyDurations returns the names of the durations that are so short that they seem to lack a unit.
func (c *Config) tinyDurations() (names []string) {
	for f, v := range reflect.ValueOf(*c).Fields() {
		if d, ok := v.Interface().(time.Duration); ok && 0 < d && d < 100*time.Microsecond {
			names = append(names, f.Name)
		}
	}
	return names
}

// SetDefaults sets each zero field of a flow's parameters to the default that its flag would have. Params is a pointer
// to the struct. To set a field with a default to zero, do so afterwards.
func SetDefaults(params any) error { return command.SetDefaults(params) }
