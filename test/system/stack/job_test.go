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
	"strings"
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
	release     atomic.Int32 // that the user has last deployed
	isFilling   atomic.Bool  // its latest checkpoint is in the middle of a backfill
	misfit      atomic.Pointer[misfit]

	ledger    ledger
	broker    broker
	published *published
}

// jobOf returns the job that the word job names.
func (w *world) jobOf(f words) *job { return w.jobs[f.number("job")%len(w.story.jobs)] }

func (w *world) jobNamed(name string) *job {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := slices.Concat(w.jobs, w.killers)
	return all[slices.IndexFunc(all, func(j *job) bool { return j.name == name })]
}

// submitNew adds a job to the world.
func (w *world) submitNew(lines jobLines) {
	j := w.newJob(lines)
	for _, word := range lines.words {
		w.countSetting("job", word)
	}
	w.mu.Lock()
	w.jobs = append(w.jobs, j)
	w.mu.Unlock()
	w.startWatchers(j)
	w.request(func() { w.submit(j, max(lines.number("parallelism"), 1)) })
}

func (w *world) newJob(lines jobLines) *job {
	flow, err := draw.NewFlow(w.t, lines.flow)
	if err != nil {
		w.fail("simulator", "job %s: %v", lines.name, err)
	}
	flow.Feed(w.portions)
	j := &job{jobLines: lines, flow: flow, bucket: blobtest.NewMemory(), published: newPublished()}
	j.ledger.confirmed = map[uint64]*confirmation{}
	j.broker.readers, j.broker.committed = map[*reader]bool{}, map[split]int{}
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
	if n, latest := j.flow.LatestFile(), j.durable(); n > 0 && !j.has("commits") {
		w.judge.demand(n <= latest, "confirmed files",
			"job %s shows a file of checkpoint %d, and %d is durable", j.name, n, latest)
	}
}

// flowBuilder returns the function by which a process builds jobs.
func (w *world) flowBuilder(p *process) func(*nodev1.Job, *slog.Logger) (*plan.Graph, actors.Config, error) {
	return func(record *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
		j := w.jobNamed(record.Name)
		held := w.newBallast(j, p)
		write := func(s dataflow.Stream[draw.Event], name string, to dataflow.Sink[draw.Event]) {
			if isKiller(j.name) {
				to = deadlySink{to, func() { w.dieOf(j, p) }}
			}
			s = dataflow.Map(s, name+"-step", func(e draw.Event) draw.Event {
				j.runStep(held.p)
				return e
			})
			dataflow.Write(s, name, sink{to, w.judge, &w.owners, p, j})
		}
		g, err := j.flow.Graph(draw.Program{Build: p.build, Release: releaseOf(record), Write: write})
		if err == nil && j.has("acks") {
			w.watchSources(g, j, p)
		}
		cfg := w.configure(j, p)
		cfg.Logger = log
		cfg.Parallelism = words(record.Arguments).number("tasks")
		return g, cfg, err
	}
}

const storeBytes = 16 << 20

func (w *world) configure(j *job, p *process) actors.Config {
	cfg := actors.Config{
		CheckpointInterval: cmp.Or(j.duration("interval"), time.Second), ControlPeriod: 500 * time.Millisecond,
		Linger: 50 * time.Millisecond, StoreBytes: storeBytes, CommitGap: j.duration("commits"),
		Restart: actors.RestartPolicy{Attempts: 1000}, // however long a disk is full
		Events: actors.Events{Restarting: func(_ int, _ time.Duration, err error) {
			if !p.isDead() {
				w.checkFailure(j, err)
			}
		}},
		Faults: func(point string) {
			w.count("point " + point)
			if point == env.AfterCommit || point == env.AfterRecover {
				j.commits.Add(1)
			}
			_ = w.pass(p, point, "") // the engine's points do not fail
			if point == env.BeforeCollect && j.isFilling.Load() {
				w.count("checkpoint in a backfill")
				_ = w.pass(p, midFill, "")
			}
		},
	}
	if j.has("spill") {
		cfg.Goals.Memory, cfg.Goals.Disk, cfg.EvictAt = 16<<30, 1<<30, 1
	}
	if j.has("bucket") {
		cfg.Bucket = &actors.Bucket{Store: bucket{j.bucket, w, j, p}, URL: "mem://bucket/" + j.name}
		cfg.Events.Downloading = func(uint64, int64) { w.count("job downloads") }
	}
	return cfg
}

var errDead = errors.New("the process has been killed")

// A bucket is one as a process reaches it.
type bucket struct {
	blob.Store
	w   *world
	job *job
	p   *process
}

func (b bucket) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	b.pass(bucketWrite, name)
	if b.p.isDead() {
		return errDead
	}
	err := b.Store.Put(ctx, name, body, size)
	if err == nil {
		b.job.ledger.noteUpload(name)
	}
	return err
}

func (b bucket) Get(ctx context.Context, name string, offset, n int64) (io.ReadCloser, error) {
	b.pass(bucketRead, name)
	return b.Store.Get(ctx, name, offset, n)
}

// pass lets a request for an object take its time. One for a pack of segments passes a point.
func (b bucket) pass(point, name string) {
	if strings.HasPrefix(name, "packs/") {
		if lead := b.w.judge.job(b.job.name).GetJob().GetLead(); lead != b.p.name && lead != "" && !b.p.isDead() {
			b.w.count("courier " + point)
		}
		_ = b.w.pass(b.p, point, "") // it does not fail
	}
	time.Sleep(b.job.duration("latency"))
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
	job    *job
}

func (s sink) Recover(ctx context.Context, r operator.Recovery) error {
	if s.p.isDead() {
		return errDead
	}
	s.judge.checkAttempt(s.p, attempt{s.job.name, r.Generation})
	if s.job.has("commits") {
		s.checkRecovered(r)
	}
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
	generation, checkpoint := binary.BigEndian.Uint64(token), binary.BigEndian.Uint64(token[8:])
	if s.job.has("commits") {
		s.checkPublished(generation, checkpoint)
	} else {
		s.judge.checkCommit(attempt{s.job.name, generation}, checkpoint)
	}
	if durable := s.job.durable(); s.job.has("bucket") {
		s.judge.demand(checkpoint <= durable, "uploaded output", "job %s commits checkpoint %d, and its bucket has %d",
			s.job.name, checkpoint, durable)
	}
	err := s.Sink.Commit(ctx, token[16:])
	s.judge.demand(err == nil, "kept output", "job %s has discarded output of a confirmed checkpoint: %v",
		s.job.name, err)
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
	if s := w.sink; s.job.has("commits") && !s.p.isDead() {
		if err := s.job.noteBarrier(w.at.Generation, checkpoint); err != nil {
			return nil, err
		}
	}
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
