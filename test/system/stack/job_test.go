//go:build system

package stack

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/draw"
)

// A job has all that outlives the processes that run it.
type job struct {
	jobLines
	flow    *draw.Flow
	bucket  *blobtest.Memory
	checked int64 // commits that the player has checked

	commits     atomic.Int64
	outages     atomic.Int32 // of the bucket
	parallelism atomic.Int32 // that the user has last asked for
	isChanging  atomic.Bool  // the user is stopping it or submitting it
	savepoint   atomic.Uint64
}

// jobOf returns the job that the word job names.
func (w *world) jobOf(f words) *job { return w.jobs[f.number("job")%len(w.story.jobs)] }

// submitNew adds a job to the world.
func (w *world) submitNew(lines jobLines) {
	j := w.newJob(lines)
	for _, word := range lines.words {
		w.countSetting("job", word)
	}
	w.mu.Lock()
	w.jobs = append(w.jobs, j)
	w.mu.Unlock()
	w.request(func() { w.submit(j, max(lines.number("parallelism"), 1)) })
}

func (w *world) newJob(lines jobLines) *job {
	flow, err := draw.NewFlow(w.t, lines.flow)
	if err != nil {
		w.fail("simulator", "job %s: %v", lines.name, err)
	}
	flow.Feed(w.portions)
	j := &job{jobLines: lines, flow: flow, bucket: blobtest.NewMemory()}
	j.bucket.Before(func(context.Context, blobtest.Op, string) error {
		if j.outages.Load() == 0 {
			return nil
		}
		w.count("bucket is away")
		return operator.Unavailable(errors.New("connection refused"))
	})
	return j
}

// check checks the output of the job, if it may have changed.
func (j *job) check(w *world) {
	commits := j.commits.Load()
	if commits == j.checked {
		return
	}
	j.checked = commits
	err := j.flow.Check(false)
	w.judge.demand(err == nil, "right output", "job %s: %v", j.name, err)
	if n, latest := j.flow.LatestFile(), latestCheckpoint(w.judge.job(j.name)).GetId(); n > 0 {
		w.judge.demand(n <= latest, "confirmed files",
			"job %s shows a file of checkpoint %d, and Raft has confirmed %d", j.name, n, latest)
	}
}

// flowBuilder returns the function by which a process builds jobs.
func (w *world) flowBuilder(p *process) func(*nodev1.Job, *slog.Logger) (*plan.Graph, actors.Config, error) {
	return func(record *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
		w.mu.Lock()
		all := slices.Concat(w.jobs, w.killers)
		w.mu.Unlock()
		j := all[slices.IndexFunc(all, func(j *job) bool { return j.name == record.Name })]
		g, err := j.flow.Graph(p.build, func(s dataflow.Sink[draw.Event]) dataflow.Sink[draw.Event] {
			if isKiller(j.name) {
				s = deadlySink{s, func() { w.dieOf(j, p) }}
			}
			return sink{s, w.judge, &w.owners, p, j.name}
		})
		cfg := w.configure(j, p)
		cfg.Logger = log
		cfg.Parallelism, _ = strconv.Atoi(record.Arguments[0]) // see submit
		return g, cfg, err
	}
}

func (w *world) configure(j *job, p *process) actors.Config {
	cfg := actors.Config{
		CheckpointInterval: cmp.Or(j.duration("interval"), time.Second), ControlPeriod: 500 * time.Millisecond,
		Linger: 50 * time.Millisecond, StoreBytes: 16 << 20, ExcerptBytes: 1,
		Restart: actors.RestartPolicy{Attempts: 1000, UserAttempts: -1}, // however long a disk is full
		Events: actors.Events{Restarting: func(_ int, _ time.Duration, err error) {
			if !p.isDead() {
				w.judge.checkRestart(j.name, err)
			}
		}},
		Faults: func(point string) {
			w.count("point " + point)
			if point == env.AfterCommit || point == env.AfterRecover {
				j.commits.Add(1)
			}
			_ = w.pass(p, point, "") // the engine's points do not fail
		},
	}
	if j.has("spill") {
		cfg.Goals.Memory, cfg.Goals.Disk, cfg.EvictAt = 16<<30, 1<<30, 1
	}
	if j.has("bucket") {
		cfg.Bucket = &actors.Bucket{Store: bucket{j.bucket, p}, URL: "mem://bucket/" + j.name}
	}
	return cfg
}

var errDead = errors.New("the process has been killed")

// A bucket is one as a process reaches it.
type bucket struct {
	blob.Store
	p *process
}

func (b bucket) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	if b.p.isDead() {
		return errDead
	}
	return b.Store.Put(ctx, name, body, size)
}

func (b bucket) Delete(ctx context.Context, names []string) error {
	if b.p.isDead() {
		return errDead
	}
	return b.Store.Delete(ctx, names)
}

// A sink shows the judge what a process does to the output of a job. Its tokens begin with their generation and their
// checkpoint.
type sink struct {
	dataflow.Sink[draw.Event]
	judge  *judge
	owners *owners
	p      *process
	job    string
}

func (s sink) Recover(ctx context.Context, r operator.Recovery) error {
	if s.p.isDead() {
		return errDead
	}
	s.judge.checkAttempt(s.p, attempt{s.job, r.Generation})
	return s.Sink.Recover(ctx, r)
}

func (s sink) Open(ctx context.Context, at operator.Place) (dataflow.Writer[draw.Event], error) {
	w, err := s.Sink.Open(ctx, at)
	return writer{w, s, at}, err
}

func (s sink) Commit(ctx context.Context, token []byte) error {
	if s.p.isDead() {
		return errDead
	}
	s.judge.checkCommit(attempt{s.job, binary.BigEndian.Uint64(token)}, binary.BigEndian.Uint64(token[8:]))
	err := s.Sink.Commit(ctx, token[16:])
	s.judge.demand(err == nil, "kept output", "job %s has discarded output of a confirmed checkpoint: %v", s.job, err)
	return err
}

type writer struct {
	dataflow.Writer[draw.Event]
	sink sink
	at   operator.Place
}

func (w writer) Write(ctx context.Context, b *operator.Records[draw.Event]) error {
	if p := w.sink.p; w.at.Step == keyedSink && !p.isDead() {
		w.sink.owners.add(p.machine, b.Values)
	}
	return w.Writer.Write(ctx, b)
}

func (w writer) Prepare(checkpoint uint64) (operator.Prepared, error) {
	p, err := w.Writer.Prepare(checkpoint)
	if p == nil {
		return nil, err
	}
	head := binary.BigEndian.AppendUint64(nil, w.at.Generation)
	return transaction{p, binary.BigEndian.AppendUint64(head, checkpoint)}, err
}

type transaction struct {
	operator.Prepared
	head []byte
}

func (t transaction) Persist(ctx context.Context) ([]byte, error) {
	token, err := t.Prepared.Persist(ctx)
	return slices.Concat(t.head, token), err
}
