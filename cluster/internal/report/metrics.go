package report

import (
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	"github.com/flyball-stream/flyball/dataflow/operator"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// JobCollector returns a collector of the metrics in the status of a running job.
func JobCollector(m *nodev1.Status) prometheus.Collector {
	return &collector{status.Stats(m), status.Bound(m), m.Time.AsTime()}
}

type collector struct {
	stats stats.Job
	bound actors.Bound
	now   time.Time
}

// Describe sends no descriptions, which makes the collector unchecked: the metrics depend on the flow.
func (c *collector) Describe(chan<- *prometheus.Desc) {}

// A metricSet sends metrics that have a prefix and labels in common.
type metricSet struct {
	ch     chan<- prometheus.Metric
	prefix string
	labels prometheus.Labels
}

// send sends one metric. Durations are sent in seconds. By Prometheus's naming convention, a metric is a counter if its
// name ends in "_total", and a gauge otherwise.
func send[N int | int64 | uint64 | float64 | time.Duration](m metricSet, name, help string, value N) {
	kind, number := prometheus.GaugeValue, float64(value)
	if strings.HasSuffix(name, "_total") {
		kind = prometheus.CounterValue
	}
	if d, ok := any(value).(time.Duration); ok {
		number = d.Seconds()
	}
	m.ch <- prometheus.MustNewConstMetric(prometheus.NewDesc(m.prefix+name, help, nil, m.labels), kind, number)
}

// Collect sends the current metrics.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	s := c.stats
	m := metricSet{ch, "flyball_", prometheus.Labels{"flow": s.Flow}}
	c.sendJob(m, &s)
	c.sendCheckpoints(m, &s.Checkpoints)
	sendCommits(m, &s.Commits)
	sendTuning(m, s.Tuning)

	for k, n := range s.Counters {
		m.labels = prometheus.Labels{"flow": s.Flow, "step": k.Step, "event": k.Name}
		send(m, "step_events_total", "Events counted by steps, such as late records.", n)
	}
	for k, v := range s.Gauges {
		m.labels = prometheus.Labels{"flow": s.Flow, "step": k.Step, "measure": k.Name}
		send(m, "step_measure", "What sources and sinks measure, such as how far they are behind.", v)
	}
	for _, p := range []stats.Phase{stats.Starting, stats.Running, stats.Restarting, stats.Stopping, stats.Ended} {
		m.labels = prometheus.Labels{"flow": s.Flow, "phase": string(p)}
		send(m, "job_phase", "1 for the phase the job is in.", oneIf(p == s.Phase))
	}

	sendSteps(m, &s)
	sendStates(m, &s)
	for vertex, h := range s.Latencies() {
		m.labels = prometheus.Labels{"flow": s.Flow, "step": vertex}
		sendLatencies(m, "arrival_latency_seconds",
			"Time from the arrival of input at its source until a sink has written a result.", h)
	}

	m.prefix = "flyball_task_"
	for i := range s.Tasks {
		t := &s.Tasks[i]
		m.labels = prometheus.Labels{"flow": s.Flow, "step": t.Vertex, "subtask": strconv.Itoa(t.Subtask)}
		c.sendTask(m, t)
		sendGoverned(m, &t.Governed)
	}
}

func (c *collector) sendJob(m metricSet, s *stats.Job) {
	send(m, "memory_bound_bytes", "Memory the job may use in addition to its state.", c.bound.Total)
	send(m, "memory_allowed_bytes", "Memory the process may use with the state that there is.",
		c.bound.Allowed(s.Total().StateBytes))
	send(m, "spill_file_bytes", "Size of the files for state that does not fit into memory.", s.Spill.Size)
	send(m, "spill_used_bytes", "The part of these files that is in use.", s.Spill.Used)
	send(m, "spill_limit_bytes", "Size that the file of each host may have; 0 without a disk goal.", c.bound.Disk)
	send(m, "in_flight_bytes", "Memory of all batches covered by credits.", s.InFlight)
	send(m, "checkpoint_interval_seconds", "Time between checkpoints, where a governor decides; 0 otherwise.",
		s.Schedule.Interval)
	send(m, "key_groups_moving", "Key groups that are still to move to other tasks.", s.Moving)
	send(m, "restarts_total", "Attempts after the first.", s.Restarts())
	send(m, "processing_latency_seconds", "Time from reading a record to its last result; an estimate.", s.Transit())
	c.sendWatermark(m, s.Total().Watermark)
}

func sendBucket(m metricSet, b *stats.Bucket) {
	send(m, "bucket_checkpoint", "Number of the latest checkpoint in the checkpoint store.", int64(b.Checkpoint))
	send(m, "bucket_bytes", "State in the checkpoint store, of all checkpoints that it keeps.", b.Size)
	send(m, "bucket_behind_seconds", "Age of that checkpoint if later ones may be committed; 0 otherwise.", b.Behind)
	send(m, "bucket_wait_seconds", "Time for which output has been waiting for the checkpoint store.", b.Waiting)
	send(m, "bucket_requests_total", "Requests to the checkpoint store.", b.Requests)
	send(m, "bucket_requests_failed_total", "Requests to the checkpoint store that have failed or stalled.", b.Failed)
	send(m, "bucket_uploaded_bytes_total", "Bytes written to the checkpoint store.", b.Uploaded)
	send(m, "bucket_downloaded_bytes_total", "Bytes read from the checkpoint store.", b.Downloaded)
}

func (c *collector) sendCheckpoints(m metricSet, s *stats.Checkpoints) {
	if s.Bucket.Address != "" {
		sendBucket(m, &s.Bucket)
	}
	last := &s.Last
	var age time.Duration
	if last.ID != 0 {
		age = c.now.Sub(last.At)
	}

	send(m, "checkpoints_total", "Checkpoints completed.", s.Completed)
	send(m, "checkpoints_failed_total", "Checkpoints aborted.", s.Failed)
	send(m, "checkpoint_in_progress", "1 while a checkpoint is being taken.", min(s.InProgress, 1))
	send(m, "checkpoint_last_id", "Number of the latest checkpoint, 0 if none.", last.ID)
	send(m, "checkpoint_last_duration_seconds", "From its trigger to its publication.", last.Duration)
	send(m, "checkpoint_last_alignment_seconds", "Longest wait between first and last barrier.", last.Alignment)
	send(m, "checkpoint_last_bytes", "Bytes written by it.", last.Bytes)
	send(m, "checkpoint_last_entries", "State entries written by it.", last.Entries)
	send(m, "checkpoint_age_seconds", "Time since the latest checkpoint completed, 0 if none has.", age)
	send(m, "checkpoint_pending_seconds", "Time since the checkpoint in progress began, 0 if there is none.", s.Pending)
	sendDurations(m, s.Durations)
}

func sendCommits(m metricSet, c *stats.Commits) {
	send(m, "commits_total", "Commits completed through the commit log.", c.Completed)
	send(m, "commit_gap_seconds", "Time between commits that the governor has chosen; 0 if only checkpoints commit.",
		c.CurrentGap())
	send(m, "commit_log_bytes", "Length of the longest commit log of a host.", c.LogBytes)
	if c.Latency.Records() > 0 {
		sendLatencies(m, "commit_latency_seconds",
			"Time from the arrival of input at its source until a result has been committed.", c.Latency)
	}
}

func sendDurations(m metricSet, d stats.Durations) {
	var total uint64
	buckets := map[float64]uint64{}
	for i := range stats.DurationBounds + 1 {
		if i < len(d.Counts) {
			total += uint64(d.Counts[i])
		}
		if i < stats.DurationBounds {
			buckets[float64(stats.DurationBound(i).Milliseconds())/1000] = total
		}
	}
	desc := prometheus.NewDesc("flyball_checkpoint_duration_seconds",
		"Time from the trigger of a checkpoint to its publication.", nil, m.labels)
	m.ch <- prometheus.MustNewConstHistogram(desc, total, d.Sum.Seconds(), buckets)
}

// latencyBuckets is the number of buckets of the latency's histogram. Their bounds double, up to 37 hours.
const latencyBuckets = 31

func sendLatencies(m metricSet, name, help string, h stats.Latencies) {
	buckets := map[float64]uint64{}
	for octave := range latencyBuckets {
		last := octave * stats.LatencyOctave
		below := stats.Latencies{Counts: h.Counts[:min(len(h.Counts), last+1)]}
		buckets[stats.LatencyBound(last)] = uint64(below.Records())
	}
	desc := prometheus.NewDesc(m.prefix+name, help, nil, m.labels)
	m.ch <- prometheus.MustNewConstHistogram(desc, uint64(h.Records()), h.Seconds, buckets)
}

func (c *collector) sendTask(m metricSet, t *stats.Task) {
	send(m, "records_in_total", "Records received or, by a source, read.", t.RecordsIn)
	send(m, "records_out_total", "Records sent or, by a sink, written.", t.RecordsOut)
	send(m, "bytes_in_total", "Memory of the records received.", t.BytesIn)
	send(m, "bytes_out_total", "Memory of the records sent.", t.BytesOut)
	send(m, "busy_seconds_total", "Time spent in operators.", t.Busy)
	send(m, "blocked_seconds_total", "Time spent waiting for downstream credit.", t.Blocked)
	send(m, "idle_seconds_total", "Time spent waiting for input.", t.Idle)
	send(m, "credits_held", "Batches the task may still send.", t.CreditsHeld)
	send(m, "credits", "Batches the task may send when nothing is in flight.", t.Credits)
	send(m, "queued_batches", "Batches received and not yet processed.", t.Queued)
	send(m, "state_entries", "Keyed state entries.", t.Entries)
	send(m, "state_memory_bytes", "Memory of the keyed state; an estimate.", t.StateBytes)
	c.sendWatermark(m, t.Watermark)
}

// sendSteps says which vertex runs each step. The metrics of tasks have the vertex as their label "step".
func sendSteps(m metricSet, s *stats.Job) {
	sent := map[string]bool{}
	for i := range s.Tasks {
		for _, step := range s.Tasks[i].Steps {
			if !sent[step] {
				sent[step] = true
				m.labels = prometheus.Labels{"flow": s.Flow, "step": step, "vertex": s.Tasks[i].Vertex}
				send(m, "step_info", "1 for each step, with the vertex whose tasks run it.", 1)
			}
		}
	}
}

// sendStates sends the metrics of each state, summed over the subtasks of its step.
func sendStates(m metricSet, s *stats.Job) {
	m.prefix = "flyball_state_"
	for _, step := range s.StateBySteps() {
		m.labels = prometheus.Labels{"flow": s.Flow, "step": step.Step}
		send(m, "derived_bytes", "Memory of what a step derives from its state, such as queues.", step.Derived)
		for _, st := range step.States {
			m.labels = prometheus.Labels{"flow": s.Flow, "step": step.Step, "state": st.Name}
			send(m, "entries", "Entries in memory and on disk.", st.Entries)
			send(m, "evicted_entries", "Entries on disk.", st.Evicted)
			send(m, "memory_bytes", "Memory of the entries that are not on disk; an estimate.", st.Memory)
			send(m, "index_bytes", "Memory that finds the entries on disk.", st.Index)
			send(m, "disk_bytes", "Space in the spill file.", st.Disk)
			send(m, "misses_total", "Look-ups that found their entry on disk.", st.Misses)
			send(m, "evictions_total", "Entries that have gone to the disk.", st.Evictions)
			send(m, "disk_reads_total", "Pages that look-ups have read.", st.Reads)
			send(m, "disk_written_bytes_total", "Bytes written to the spill file.", st.Written)
			send(m, "disk_wait_seconds_total", "Time for evictions and misses.", st.Waited)
		}
	}
}

// sendWatermark sends the watermark of a job or task, if event time has begun and has not ended.
func (c *collector) sendWatermark(m metricSet, at operator.Timestamp) {
	if at != operator.MinTimestamp && at != operator.MaxTimestamp {
		send(m, "watermark_seconds", "Watermark, in seconds since 1970.", float64(at)/1e9)
		send(m, "watermark_lag_seconds", "Age of the watermark.", c.now.Sub(at.Time()))
	}
}

// sendGoverned sends the measurements and decisions of the task's governor.
func sendGoverned(m metricSet, g *stats.Governed) {
	send(m, "rate_limit", "Records a second that the task can take in, as its policy sees it; 0 if unknown.",
		g.Reason.Limit)
	send(m, "source_rate", "Records a second that a source may read; 0 if unlimited.", g.Rate)
	send(m, "service_rate", "Records processed in a second of work, lately.", g.Service)
	send(m, "state_dirty_bytes", "State changed since the last checkpoint, when encoded; an estimate.", g.Dirty)
	send(m, "state_bytes", "State when encoded; an estimate.", g.State)
	send(m, "checkpoint_predicted_seconds", "What the next checkpoint is predicted to take of the task's time.",
		g.Next.Own())
	send(m, "checkpoint_foreseen_seconds", "What the last checkpoint was predicted to take.", g.Predicted.Own())
	send(m, "checkpoint_taken_seconds", "What the last checkpoint took.", g.Last.Capture+g.Last.Encode)
	send(m, "checkpoint_persist_seconds", "From the last capture until all was durable.", g.Last.Persist)
}
